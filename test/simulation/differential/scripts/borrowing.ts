// Tests of all that a member does in its life, for each way in which its new connections can fail.
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { Link } from '../../runtime/network'
import { after, at, below, range, sasl, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'
import { spread } from './open-connections'

const faults = ['fail to authenticate', 'are refused', 'hang'] as const
type Fault = (typeof faults)[number]

/** Starts a member that reads from three brokers for two minutes. From then on its new connections have the fault. */
async function lockedOut(sim: Testbed, fault: Fault, options?: ServiceOptions, run?: RunOptions) {
  await spread(sim)
  let hangs = false
  const socketFactory = ({ host, port, onConnect }: { host: string; port: number; onConnect: () => void }) => {
    const link = new Link(sim.network, service.process, sim.network.servers.get(`${host}:${port}`), onConnect)
    link.isBlackholed = hangs
    return link.socket as never
  }
  const service: Service = sim.service({ client: { sasl, socketFactory, connectionTimeout: 10_000 }, ...options })
  await service.start(run)
  const endTraffic = sim.stream(500)
  await sleep(120_000)
  hangs = fault === 'hang'
  if (fault === 'are refused') sim.network.refusals.set(service.name, Number.POSITIVE_INFINITY)
  if (fault === 'fail to authenticate') sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
  return { service, endTraffic }
}

/** Builds a test in which the member goes through `events`, and then disconnects with all records committed. */
const survives =
  (events: (sim: Testbed, service: Service) => Promise<unknown>, options?: ServiceOptions) =>
  (fault: Fault): Script =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 3, partitions: 6 })
      const { service, endTraffic } = await lockedOut(sim, fault, options)
      await events(sim, service)
      await sleep(15_000)
      endTraffic()
      await sleep(1000)
      sim.expect({ unhandled: 0, crashes: 0 })
      const others = sim.members - 1
      await service.consumer.disconnect()
      await sleep(1000)
      sim.expect({ members: others, committed: sim.cluster.partitions.map(({ end }) => end) })
      const open = [...sim.network.links].filter(({ process, socket }) => process === service.process && !socket.ended)
      sim.check('openSockets', open.length, 0)
      sim.check('isLost', service.hasLogged(/partitions-lost/), false)
    })

/** Stops the coordinator. The member's only socket to the next one is that for fetching. */
async function failOver(sim: Testbed) {
  sim.cluster.stop(1, { clean: true })
  await sleep(20_000)
}

async function visit(sim: Testbed, ms: number) {
  const visitors = await Promise.all(range(5).map(() => sim.start()))
  await sleep(ms)
  for (const { consumer } of visitors) await consumer.disconnect()
}

/** The next round waits for this member's session to end. */
async function addDeadMember(sim: Testbed) {
  const dead = sim.service()
  void dead.start()
  await sleep(10_000)
  dead.process.kill()
  sim.recorder.killed(dead)
}

async function handOver(sim: Testbed, service: Service) {
  await sim.start({}, { assignor: { version: '2' } })
  sim.check('outcome', (await service.assignor!.handOver()).outcome, 'complete')
}

const cases: Record<string, (fault: Fault) => Script> = {
  'resumes after a pause of minutes': survives(async (_, { consumer }) => {
    consumer.pause([{ topic }])
    await sleep(400_000)
    consumer.resume([{ topic }])
  }),
  'runs again after stop()': survives(async (sim, service) => {
    await sleep(400_000)
    // The brokers have closed kafkajs' own sockets by now, which are idle (`connections.max.idle.ms`).
    const used = new Set(
      service.requests.filter(({ api }) => ['Fetch', 'Heartbeat'].includes(api)).map(({ link }) => link),
    )
    for (const link of sim.network.links) if (!used.has(link)) link.reset(true)
    for (const ms of [0, 100_000]) {
      await service.consumer.stop()
      await sleep(ms)
      sim.check(`runMs after ${ms}`, await sim.time(service.run()), below(15_000))
      await sleep(10_000)
    }
  }),
  'gains partitions on brokers that it has not fetched from for minutes': survives(sim => visit(sim, 130_000)),
  'seeks to the start of a partition': survives(async (sim, { consumer }) => {
    consumer.seek(at(-2, 1))
    sim.check('repeatsAfterMs', await sim.timeUntil(() => sim.duplicates > 0), below(6000))
  }),
  'hands its partitions over': survives(handOver, { assignor: { version: '1' } }),
  'hands over on a single socket': survives((sim, service) => failOver(sim).then(() => handOver(sim, service)), {
    assignor: { version: '1' },
  }),
  'rebalances on a single socket': survives(sim => failOver(sim).then(() => visit(sim, 10_000))),
  'stays static on a single socket': survives(sim => failOver(sim).then(() => visit(sim, 10_000)), {
    assignor: { groupInstanceId: 'pod', onStop: 'leave' },
  }),
  'keeps its session on a single socket, although a Fetch may wait longer': fault =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 3, partitions: 6 })
      const { service, endTraffic } = await lockedOut(sim, fault, { maxWaitTimeInMs: 40_000 })
      await failOver(sim)
      endTraffic()
      await sleep(90_000)
      sim.check('isLost', service.hasLogged(/partitions-lost/), false)
      sim.expect({ members: 1, unhandled: 0, crashes: 0 })
    }),
  'reads on in a long round, with one of its sockets to the coordinator broken': survives(async (sim, service) => {
    await addDeadMember(sim)
    const kept = service.assigned
    service.sent('JoinGroup').at(-1)!.link.reset(true)
    const joining = sim.start()
    await sleep(25_000)
    sim.check('silenceMs', sim.now - service.events.findLast(({ type }) => type === 'HEARTBEAT')!.at, below(5000))
    await joining
    // Records wait for a commit, which waits for a socket until it borrows one.
    sim.check(
      'longestWait',
      sim.longestWait(({ partition }) => kept.includes(partition)),
      below(2500),
    )
  }),
  'waits out a long round on a single socket': survives(async sim => {
    await failOver(sim)
    await addDeadMember(sim)
    await sim.start()
  }),
  'commits and leaves during a round whose JoinGroup has borrowed the socket for commits': fault =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 3, partitions: 6 })
      const { service } = await lockedOut(sim, fault, undefined, { autoCommitInterval: 60_000 })
      await addDeadMember(sim)
      service.sent('JoinGroup').at(-1)!.link.reset(true)
      void sim.start()
      await sleep(15_000)
      await service.consumer.disconnect()
      sim.check('leaveGroups', service.sent('LeaveGroup').length, 1)
      await sleep(30_000)
      sim.expect({ members: 1, duplicates: 0 })
    }),
  'follows its coordinator while it is paused': survives(async (sim, { consumer }) => {
    consumer.pause([{ topic }])
    await sleep(100_000)
    await failOver(sim)
    consumer.resume([{ topic }])
  }),
  'joins again each time that it is removed from its group': fault =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 3, partitions: 6 })
      const { service, endTraffic } = await lockedOut(sim, fault)
      for (const _ of range(4)) {
        sim.cluster.refusals.heartbeat = errors.unknownMemberId
        await sleep(3000)
        sim.cluster.refusals.heartbeat = 0
        await sleep(60_000)
      }
      endTraffic()
      await sleep(1000)
      sim.check('isLost', service.hasLogged(/partitions-lost/), true)
      sim.expect({ members: 1, unhandled: 0, crashes: 0 })
    }),
  'finds a new leader among many brokers to which it has no socket': fault =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 20, partitions: 3 })
      for (const { replicas } of sim.cluster.partitions) replicas.splice(0, replicas.length, 1, 2, 3)
      await lockedOut(sim, fault, { maxWaitTimeInMs: 500 })
      sim.cluster.stop(2, { clean: true })
      await sleep(60_000)
      sim.check('longestWait', sim.longestWait(), below(fault === 'hang' ? 10_000 : 3000))
      sim.expect({ unhandled: below(2), crashes: 0 })
    }),
  'follows an election on a broker that hangs up at OffsetForLeaderEpoch': survives(async (sim, service) => {
    service.process.lossOf = api => (api === 'OffsetForLeaderEpoch' ? { what: 'request' } : undefined)
    sim.cluster.moveLeader(sim.partition(1), 3)
  }),

  'commits in order and at full speed on a single socket': fault =>
    withoutStock(async testbed => {
      const sim = testbed({ brokers: 3, partitions: 6 })
      const { endTraffic } = await lockedOut(sim, fault, undefined, {
        autoCommit: false,
        eachMessage: each => sim.services[0]!.consumer.commitOffsets([after(each)]),
      })
      await failOver(sim)
      endTraffic()
      sim.fill(50)
      sim.check('drainedAfterMs', await sim.timeUntil(() => sim.unhandled === 0), below(2000))
      sim.expect({ duplicates: 0, committed: sim.cluster.partitions.map(({ end }) => end) })
    }),
}

/** Builds a test in which the password is rotated, and then all sockets to broker `id` break. */
const endsWithout =
  (id: number): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, partitions: 6 })
    await lockedOut(sim, 'fail to authenticate')
    for (const link of sim.network.links) if (link.server?.id === id) link.reset(true)
    await sleep(60_000)
    sim.check('restarts', sim.emitted('CRASH').at(-1)?.restart, false)
  }

export default {
  ...Object.fromEntries(
    Object.entries(cases).flatMap(([does, script]) =>
      faults.map(fault => [`a member whose new connections ${fault} ${does}`, script(fault)]),
    ),
  ),
  'a member whose new connections fail to authenticate ends without a socket to its coordinator': endsWithout(1),
  'a member whose new connections fail to authenticate ends without a socket to a leader': endsWithout(2),
  'a member whose new connections fail to authenticate warns once, and connects again when it can': survives(
    async (sim, service) => {
      await failOver(sim)
      await sleep(200_000)
      sim.check('warnings', service.lines.filter(({ event }) => event === 'authentication-failed').length, 1)
      sim.check('hasLoggedAttempts', service.hasLogged(/"ERROR".*(SASL|Sasl)/), false)
      sim.cluster.refusals.authentication = 0
      await sleep(60_000)
      sim.check('isShared', service.sent('OffsetCommit').at(-1)!.link.apis.has('Fetch'), false)
    },
  )('fail to authenticate'),
} satisfies Scripts
