// The numbers in the log, in the reports and in the metrics must be true, or else be left out.
import type { RebalanceReport } from '../../../../src'
import type { Service, ServiceOptions } from '../../driver/service'
import { fail, quick, range, sleep, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

interface Kind extends ServiceOptions {
  assigner: 'sticky' | 'cooperative'
}

const cooperative: Kind = { assigner: 'cooperative' }
const plain: Kind = { assigner: 'sticky', defaultLoop: true }
const eagerKinds: Record<string, Kind> = {
  'the plain assigner': plain,
  "stickyAssignor with the package's loop": { assigner: 'sticky' },
  "cooperativeStickyAssignor on kafkajs' loop": { ...cooperative, assignor: { keepKafkaJSLoop: true } },
  'cooperativeStickyAssignor beside an eager assignor': { ...cooperative, alsoLists: ['sticky'] },
}

const slowMs = 12_000

/** A group under traffic. Its `reports` and the members' logs begin when the first `size` members have settled. */
async function settledGroup(testbed: Parameters<Script>[0], size: number, { assigner, ...options }: Kind) {
  const sim = testbed({ assigner, partitions: 12 })
  const reports: RebalanceReport[] = []
  /** What a member's handler does for its next record. */
  const nextCall = new Map<Service, () => unknown>()
  function add() {
    const service = sim.service({
      ...options,
      assignor: { ...options.assignor, onRebalance: each => reports.push(each) },
    })
    const eachMessage = () => {
      const call = nextCall.get(service)
      nextCall.delete(service)
      return call?.()
    }
    return sim.spawn(service, { eachMessage }, service.name)
  }
  const endTraffic = sim.stream(50)
  for (const _ of range(size)) await add().then(() => sleep(5000))
  reports.length = 0
  for (const { lines } of sim.services) lines.length = 0
  return { sim, reports, nextCall, add, endTraffic, first: sim.services[0]!, last: sim.services.at(-1)! }
}
type Group = Awaited<ReturnType<typeof settledGroup>>

const logged = (sim: Testbed, event: string) =>
  sim.services.flatMap(({ lines }) => lines).filter(line => line.event === event)

/** There must have been one rebalance, for which neither the log nor the report has a time. */
function checkNoTime({ sim, reports }: Group): void {
  const hasTime = logged(sim, 'rebalance').map(line => 'durationMs' in line || line.message.includes('took'))
  sim.check('lines with a time', hasTime, [false])
  const durations = reports.flatMap(({ finished }) => (finished ? [finished.durationMs] : []))
  sim.check('finished.durationMs', durations, [null])
}

const slowLeader =
  (kind: Kind): Script =>
  async testbed => {
    const group = await settledGroup(testbed, 2, kind)
    const { sim, reports, nextCall, first } = group
    nextCall.set(first, () => sleep(slowMs))
    await sim.until(() => nextCall.size === 0)
    const { lines } = await group.add()
    await sleep(5000)
    checkNoTime(group)
    // docs/troubleshooting.md sends eager groups to the new pod's log instead. The reports show the wait too.
    const isWholeWait = (ms: number) => Math.abs(ms - slowMs) < 500
    sim.check(
      'logged duration',
      lines.find(({ message }) => message.includes('has joined the group'))?.duration,
      isWholeWait,
    )
    sim.check('longest join phase', Math.max(...reports.map(({ phasesMs }) => phasesMs.join)), isWholeWait)
  }

const expelledLeader: Script = async testbed => {
  const group = await settledGroup(testbed, 1, { ...cooperative, ...quick })
  group.first.process.freeze(slowMs)
  await sleep(slowMs + 5000)
  checkNoTime(group)
}

/** The group has been waiting for a killed leader when its next leader arrives. */
const newLeader: Script = async testbed => {
  const group = await settledGroup(testbed, 1, { ...cooperative, ...quick })
  group.sim.kill(group.first)
  await group.add()
  checkNoTime(group)
}

/** The group waits for a frozen member. Near the end, the leader's connection breaks, and it repeats its JoinGroup. */
const brokenRound: Script = async testbed => {
  const { sim, first, last, add } = await settledGroup(testbed, 2, cooperative)
  last.process.freeze(slowMs)
  first.atNext('JoinGroup', link => setTimeout(() => link.reset(true), slowMs - 2000))
  await add()
  await sleep(5000)
  sim.check('durationMs', logged(sim, 'rebalance').at(-1)?.durationMs, ms => Math.abs(ms - slowMs) < 1500)
}

const absences: Record<string, (group: Group) => unknown> = {
  "a handler's crash": ({ nextCall, last }) => nextCall.set(last, () => fail('the database is away')),
  'an expulsion': async ({ endTraffic, last }) => {
    // After the freeze, kafkajs' loop would still handle the records that it has fetched.
    endTraffic()
    await sleep(1000)
    last.process.freeze(slowMs)
  },
  'stop() and run()': async ({ last }) => {
    await last.consumer.stop()
    await sleep(5000)
    await last.run()
  },
}

const returningMember =
  (kind: Kind, absence: (group: Group) => unknown): Script =>
  async testbed => {
    const group = await settledGroup(testbed, 2, { ...kind, ...quick, retry: { retries: 0, initialRetryTime: 5000 } })
    const { sim, reports } = group
    await absence(group)
    await sleep(30_000)
    sim.check('log', sum(logged(sim, 'rebalance').map(({ moved }) => Number(moved))), 12)
    sim.check('metric', sum(reports.map(({ countedMoves }) => countedMoves)), 12)
  }

const storm: Script = async testbed => {
  const assignor = { stormWatch: { rebalances: 2 } }
  const { sim, nextCall, first } = await settledGroup(testbed, 1, { ...plain, ...quick, assignor })
  for (const _ of range(3)) {
    nextCall.set(first, () => sleep(slowMs))
    await sleep(2 * slowMs)
  }
  const blamed = logged(sim, 'rebalance-storm').map(({ message }) => message.match(/sessionTimeout|maxPollIntervalMs/g))
  sim.check('blamed', blamed, [['sessionTimeout']])
}

const churns: Record<string, (group: Group) => Promise<unknown>> = {
  async 'a crash loop'({ nextCall, last }) {
    nextCall.set(last, () => fail('the database is away'))
    await sleep(10_000)
  },
  async 'a restless autoscaler'({ add }) {
    const added = await Promise.all([add(), add()])
    await sleep(5000)
    await Promise.all(added.map(({ consumer }) => consumer.disconnect()))
    await sleep(5000)
  },
}

/** The followers warn too, because their partitions move often, but only the leader sees who joins and leaves. */
const stormOfChanges =
  (kind: Kind, churn: (group: Group) => Promise<unknown>): Script =>
  async testbed => {
    const group = await settledGroup(testbed, 3, { ...kind, ...quick, retry: { retries: 0, initialRetryTime: 2000 } })
    for (const _ of range(30)) await churn(group)
    const causesOf = ({ lines }: Service) =>
      lines.filter(({ event }) => event === 'rebalance-storm').map(({ cause }) => String(cause).split(/[:;]/)[0])
    group.sim.check('the leader says', causesOf(group.first), ['the membership keeps changing'])
    group.sim.check('a follower says', causesOf(group.last), ['not known to this member'])
  }

/** The pods take turns as the leader, and a new leader does not know the previous members. */
const allPodsCrash: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', partitions: 12, records: 1, initialDelay: 3000 })
  const options = { defaultLoop: true, assignor: { stormWatch: { rebalances: 8, moves: 1000 } }, retry: { retries: 1 } }
  for (const _ of range(4)) void sim.start({ eachMessage: () => fail('the database is away') }, options)
  await sleep(300_000)
  const causes = logged(sim, 'rebalance-storm').map(({ cause }) => String(cause))
  sim.check('warnings', causes.length, count => count > 1)
  sim.check(
    'other causes',
    causes.filter(cause => !/membership keeps changing|who joined and left/.test(cause)),
    [],
  )
}

const scripts: Scripts = {
  'a leader that was expelled logs no time': expelledLeader,
  'a leader that has just joined logs no time': newLeader,
  'a long cooperative rebalance is not logged as short because a request was repeated': brokenRound,
  'the storm warning of the plain assigner blames sessionTimeout': storm,
  'the storm warning of the plain assigner names no rethrown commit if all pods keep crashing': allPodsCrash,
}
for (const [name, kind] of Object.entries(eagerKinds))
  scripts[`a rebalance that waits 12 s for its leader is not logged as 0.0 s, with ${name}`] = slowLeader(kind)
for (const [name, kind] of Object.entries({ ...eagerKinds, cooperativeStickyAssignor: cooperative }))
  for (const [cause, absence] of Object.entries(absences))
    scripts[`the metric has all moves when a member returns after ${cause}, with ${name}`] = returningMember(
      kind,
      absence,
    )
for (const [name, kind] of Object.entries({ 'the plain assigner': plain, cooperativeStickyAssignor: cooperative }))
  for (const [cause, churn] of Object.entries(churns))
    scripts[`the storm warning blames the membership for ${cause}, with ${name}`] = stormOfChanges(kind, churn)

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`reports: ${name}`, withoutStock(script)]),
)
