// What `status()` and the log say about a group must be true, and must answer why nothing is read.
import type { PartitionAssigner } from 'kafkajs'
import type { Assignor, AssignorOptions, RebalanceReport } from '../../../../src'
import { encodeSubscription } from '../../../../src/protocol'
import { maxWithheldMs } from '../../../../src/report/withheld-watch'
import type { Service, ServiceOptions } from '../../driver/service'
import { quick, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const logged = (sim: Testbed, event: string) =>
  sim.services.flatMap(({ lines }) => lines).filter(line => line.event === event)

/** Kills the pod `victim`, and starts another on its host. The first of the three pods is the leader. */
const heir =
  (victim: number, clientId: string, moved: number, pods = 3): Script =>
  async testbed => {
    const sim = testbed({ partitions: 24 })
    const reports: RebalanceReport[] = []
    const assignor: AssignorOptions = { onRebalance: report => reports.push(report) }
    for (const _ of range(pods)) await sim.spawn(sim.service({ assignor })).then(() => sleep(3000))
    const before = sim.services[victim]!.status!.assigned
    reports.length = 0
    for (const { lines } of sim.services) lines.length = 0
    sim.kill(sim.services[victim]!)
    const next = sim.service({ assignor, client: { clientId } })
    sim.check('start', await sim.time(sim.spawn(next)), ms => ms < 3000)
    await sleep(3000)
    sim.check('assigned', [next.status!.assigned], [before])
    sim.check('log', sum(logged(sim, 'rebalance').map(line => Number(line.moved))), moved)
    sim.check('metric', sum(reports.map(({ countedMoves }) => countedMoves)), moved)
  }

const bug = { eachMessage: () => Promise.reject(new TypeError('bug')) }

function onLoop(loop: 'package' | 'kafkajs'): Scripts {
  const options: AssignorOptions = { keepKafkaJSLoop: loop === 'kafkajs' }

  /** Two consumers with one assignor, of which the first has crashed for good. */
  async function afterCrash(testbed: Parameters<Script>[0]) {
    const sim = testbed({ records: 1 })
    const assignor: Assignor = sim.modules.plugin.cooperativeStickyAssignor(options)
    const create = (more?: ServiceOptions) => sim.service({ ...quick, partitionAssigners: [assignor], ...more })
    const [crashing, other] = [create(), create()]
    await crashing.start(bug)
    await sim.until(() => sim.crashes > 0)
    await other.start()
    const check = (when: string, expected: boolean) => sim.check(when, assignor.status().healthy, expected)
    return { sim, assignor, create, crashing, other, check }
  }

  const endsWith =
    (end: (crashing: Service) => Promise<unknown>): Script =>
    async testbed => {
      const { sim, assignor, crashing, check } = await afterCrash(testbed)
      check('after the crash', false)
      sim.check('saysWhy', /bug/.test(assignor.status().reason), true)
      await end(crashing)
      check('after the end', true)
    }

  const surplus =
    (assigner: 'cooperative' | 'sticky' | 'range'): Script =>
    async testbed => {
      const sim = testbed({ assigner, partitions: 4 })
      const said = new Set<string>()
      const note = () => sim.services.map(each => said.add(each.status!.reason))
      const start = () => sim.start({}, { ...quick, assignor: { ...options, onRebalance: note } })
      const tooMany = (reasons: Iterable<string>) => [...reasons].filter(each => /more members than part/.test(each))
      for (const _ of range(4)) await start().then(() => sleep(10_000))
      sim.check('with four members', tooMany(said), [])
      await start().then(() => sleep(10_000))
      const statuses = () => sim.services.map(({ status }) => status!)
      const idle = statuses().filter(({ partitions }) => partitions === 0)
      sim.check('idle', tooMany(idle.map(({ reason }) => reason)).length, 1)
      sim.check('consuming', statuses().filter(({ reason }) => reason === 'consuming').length, 4)
      sim.check('probes', [idle[0]!.healthy, idle[0]!.ready, idle[0]!.loop], [true, true, loop])
      const assigned = statuses().flatMap(({ assigned }) => assigned[topic] ?? [])
      sim.check('assigned', assigned.sort(), range(4))
      await sim.services.find(({ assigned }) => assigned.length > 0)!.consumer.disconnect()
      await sleep(10_000)
      sim.check('after a stop', tooMany(statuses().map(({ reason }) => reason)), [])
    }

  /** A member of another client claims all partitions in every round, and joins only when it has to. */
  const greedy =
    (waitMs: number, joiners: number): Script =>
    async testbed => {
      const sim = testbed({ partitions: 12 })
      const start = () => sim.start({}, { ...quick, assignor: options })
      await start()
      const claims = { topics: [topic], ownedPartitions: [{ topic, partitions: range(12) }], generationId: 1000 }
      const name = 'cooperative-sticky'
      const assigner: PartitionAssigner = config => ({
        ...sim.modules.kafkajs.PartitionAssigners.roundRobin(config),
        name,
        protocol: () => ({ name, metadata: Buffer.from(encodeSubscription(claims)) }),
      })
      await sim.start({}, { ...quick, partitionAssigners: [assigner] })
      for (const _ of range(joiners)) await start()
      await sleep(waitMs)
      const named = () => logged(sim, 'partitions-withheld').map(({ label, memberId }) => [label, memberId])
      const expected = [['WARN', sim.group.all[1]!.id]]
      sim.check('named', named(), expected)
      await start().then(() => sleep(3 * maxWithheldMs))
      sim.check('named later', named(), expected)
      sim.check('saysWhy', /give them up/.test(sim.services.at(-1)!.status!.reason), true)
    }

  return {
    'a shared assignor is unhealthy until the service stops the consumer that has crashed': endsWith(({ consumer }) =>
      consumer.stop(),
    ),
    'a shared assignor is unhealthy until the service disconnects that consumer': endsWith(({ consumer }) =>
      consumer.disconnect(),
    ),
    'a shared assignor is unhealthy until the service runs that consumer again': endsWith(crashing => crashing.start()),
    'a shared assignor is unhealthy until a consumer of the same group replaces that one': async testbed => {
      const { create, check } = await afterCrash(testbed)
      create({ groupId: 'another' })
      check('beside another group', false)
      await create().start()
      check('replaced', true)
    },
    'an assignor stays unhealthy if the service stops all its consumers after a crash of the newest': async testbed => {
      const sim = testbed({ records: 1 })
      const service = await sim.start(bug, { assignor: options })
      await sim.until(() => sim.crashes > 0)
      await service.consumer.disconnect()
      sim.check('healthy', service.status!.healthy, false)
    },
    'the fifth cooperative member for four partitions says why it has none': surplus('cooperative'),
    'the fifth sticky member for four partitions says why it has none': surplus('sticky'),
    'the fifth range member for four partitions says why it has none': surplus('range'),
    'the leader names a member that claims every partition, although no round follows': greedy(2 * maxWithheldMs, 0),
    'the leader names a member that claims every partition in round after round': greedy(0, 3),
    'a member that gives its partitions up is not named': async testbed => {
      const sim = testbed({ partitions: 12 })
      await sim.start({}, { ...quick, assignor: options })
      for (const _ of range(5)) await sim.start({}, quick)
      await sleep(3 * maxWithheldMs)
      sim.check('named', logged(sim, 'partitions-withheld'), [])
    },
  }
}

const scripts: Scripts = {
  'the partitions of a killed follower move if another client id takes them': heir(1, 'm3', 8),
  'the partitions of a killed leader move if another client id takes them': heir(0, 'm3', 8),
  'the partitions of a killed only member move if another client id takes them': heir(0, 'm1', 24, 1),
  'a restart of a killed follower under its client id moves nothing': heir(1, 'm1', 0),
  'a restart of a killed leader under its client id moves nothing': heir(0, 'm0', 0),

  'a shared assignor shows the stall of an older consumer': async testbed => {
    const sim = testbed({ records: 1 })
    const assignor = sim.modules.plugin.cooperativeStickyAssignor()
    await sim.start({ eachMessage: () => sleep(30_000) }, { partitionAssigners: [assignor] })
    await sim.start({}, { partitionAssigners: [assignor] })
    await sleep(20_000)
    sim.check('stalledMs', assignor.status().stalledMs, ms => ms >= 15_000)
    await sleep(20_000)
  },
}
for (const loop of ['package', 'kafkajs'] as const)
  for (const [name, script] of Object.entries(onLoop(loop))) scripts[`${name} (loop: ${loop})`] = script

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`diagnosis: ${name}`, withoutStock(script)]),
)
