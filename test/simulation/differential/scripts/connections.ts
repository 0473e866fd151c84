// Tests of a member's connections: a rebalance needs no new one, and one that leads nowhere is replaced.
import type { Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { Link } from '../../runtime/network'
import { after, atMost, below, fail, quick, range, sasl, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** The distinct connections on which a service has sent any of these requests. */
const linksOf = (service: Service, ...apis: string[]) =>
  new Set(apis.flatMap(api => service.sent(api)).map(({ link }) => link))

/** Starts a service, and collects how many partitions each call of its `onPartitionsRevoked` is about. */
async function startCountingRevocations(sim: Testbed) {
  const revoked: number[] = []
  const assignor = { onPartitionsRevoked: ({ partitions }: Revocation) => void revoked.push(partitions[topic]!.length) }
  return { service: await sim.start({}, { assignor }), revoked }
}
type Revocation = { partitions: Readonly<Record<string, readonly number[]>> }

/** Starts a service for which each of two brokers' names leads to the other broker while `isSwapped` says so. */
function startWithSwaps(sim: Testbed, isSwapped: (id: number) => boolean) {
  const socketFactory = ({ host, port, onConnect }: { host: string; port: number; onConnect: () => void }) => {
    const named = sim.network.servers.get(`${host}:${port}`)!
    const server = isSwapped(named.id) ? sim.cluster.broker(3 - named.id) : named
    return new Link(sim.network, service.process, server, onConnect).socket as never
  }
  const service: Service = sim.service({ maxWaitTimeInMs: 500, client: { socketFactory } })
  return service.start()
}

/** Builds a test in which the name of broker `id` leads to the other broker while a member reconnects. */
function swapsAddress(id: 1 | 2): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ brokers: 2 })
    sim.cluster.moveLeader(sim.partition(), 2)
    // Broker 1 is the coordinator. It has no replica, and so cannot serve a Fetch.
    sim.partition().replicas.splice(0, 2, 2)
    await sleep(500)
    let isSwapped = false
    await startWithSwaps(sim, named => isSwapped && named === id)
    isSwapped = true
    for (const link of sim.network.links) link.reset(true)
    await sleep(3000)
    isSwapped = false
    sim.send()
    sim.check('committedAfterMs', await sim.timeUntil(() => sim.committed[0] === 1), below(10_000))
    sim.expect({ crashes: 0 })
  })
}

/** Builds a test in which `disturb` hits the leader of a stable group, which then has `rounds` further rounds. */
function causesRounds(rounds: number, disturb: (sim: Testbed, leader: Service) => unknown): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ partitions: 4, brokers: 2 })
    const leader = await sim.start()
    await sim.start()
    await sleep(10_000)
    const { generation } = sim.group
    await disturb(sim, leader)
    await sleep(20_000)
    sim.check('rounds', sim.group.generation - generation, rounds)
    sim.assigner = 'stock'
    await sim.start()
    sim.expect({ members: 3, crashes: 0 })
  })
}

/** Builds a test of a rebalance in which the leader has lost its connection for `api`, and can open no new one. */
function rebalancesWithout(api: string): Script {
  return async testbed => {
    const sim = testbed({ partitions: 4 })
    const leader = await sim.start()
    await sim.start()
    await sleep(10_000)
    sim.stream(200)
    await sleep(2000)
    sim.network.refusals.set(leader.name, sim.now + 70_000)
    leader.sent(api).at(-1)!.link.reset(true)
    await sleep(2000)
    const third = sim.service()
    void third.start()
    sim.check('joinedAfterMs', await sim.until(() => third.assigned.length > 0), atMost(1))
    await sleep(70_000)
    sim.check('longestWait', sim.longestWait(), atMost(1))
    sim.check('duplicates', sim.duplicates, atMost(1))
  }
}

/** Runs `action`, and returns the keys with `prefix` that it has put into any Map, and that are still there. */
async function keysLeftBy(prefix: string, action: () => Promise<void>): Promise<string[]> {
  const { set } = Map.prototype
  const matches = (key: unknown) => typeof key === 'string' && key.startsWith(prefix)
  const maps = new Set<Map<string, unknown>>()
  Map.prototype.set = function (key, value) {
    if (matches(key)) maps.add(this)
    return set.call(this, key, value)
  }
  await action().finally(() => (Map.prototype.set = set))
  return [...maps].flatMap(map => [...map.keys()].filter(matches))
}

export default {
  'the former addresses of a broker do not stay in memory': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2, partitions: 2 })
    const broker = sim.cluster.broker(2)
    await sim.start({}, { metadataMaxAge: 10_000 })
    const left = await keysLeftBy('early', async () => {
      for (const host of ['early-1', 'early-2', 'late-1', 'late-2', 'late-3']) {
        sim.cluster.kill(broker)
        sim.network.servers.delete(`${broker.host}:${broker.port}`)
        sim.network.servers.set(`${host}:${broker.port}`, Object.assign(broker, { host }))
        sim.cluster.start(broker.id)
        sim.fill(1)
        await sleep(120_000)
      }
    })
    sim.check('formerAddresses', left, [])
    sim.expect({ unhandled: 0 })
  }),

  'a rebalance is cooperative while new connections are refused': withoutStock(async testbed => {
    const sim = testbed({ partitions: 12 })
    const { service, revoked } = await startCountingRevocations(sim)
    await sleep(100_000)
    sim.network.refusals.set(service.name, sim.now + 60_000)
    const second = await sim.start()
    sim.check('joinedAfterMs', await sim.timeUntil(() => second.assigned.length === 6), below(3000))
    await sleep(120_000)
    await sim.start()
    await sleep(20_000)
    sim.check('revoked', revoked, [6, 2])
    sim.check('connections', linksOf(service, 'JoinGroup', 'SyncGroup', 'Heartbeat', 'OffsetCommit').size, 2)
  }),

  ...Object.fromEntries(
    range(2).map(which => [
      `a member keeps its session on one connection while connection ${which + 1} cannot be opened again`,
      withoutStock(async testbed => {
        const sim = testbed()
        const service = await sim.start({}, quick)
        sim.stream(20)
        await sleep(5000)
        sim.network.refusals.set(service.name, sim.now + 30_000)
        ;[...linksOf(service, 'Heartbeat')][which]!.reset(true)
        await sleep(40_000)
        sim.check('longestWait', sim.longestWait(), below(1000))
        sim.expect({ joins: 1, duplicates: 0 })
      }),
    ]),
  ),

  'the group does not wait for a member whose connection for rounds cannot be opened again':
    rebalancesWithout('JoinGroup'),
  'the group does not wait for a member whose connection for commits cannot be opened again':
    rebalancesWithout('OffsetCommit'),

  'gained partitions are read while new connections are refused': async testbed => {
    const sim = testbed({ partitions: 4 })
    const service = await sim.start()
    const other = await sim.start()
    await sleep(10_000)
    sim.stream(5000)
    // By then the second connection for fetching has been closed as idle.
    await sleep(130_000)
    sim.network.refusals.set(service.name, sim.now + 60_000)
    await other.consumer.disconnect()
    await sleep(70_000)
    sim.check('longestWait', sim.longestWait(), below(6000))
  },

  'a long round survives while new connections are refused': withoutStock(async testbed => {
    const sim = testbed({ partitions: 6 })
    const { service, revoked } = await startCountingRevocations(sim)
    const dead = await sim.start()
    await sleep(10_000)
    sim.network.refusals.set(service.name, sim.now + 100_000)
    dead.process.kill()
    sim.recorder.killed(dead)
    const third = await sim.start()
    await sleep(60_000)
    sim.check('shares', [service.assigned.length, third.assigned.length], [3, 3])
    sim.check('revoked', revoked, [3])
    sim.check('isLost', service.hasLogged(/partitions-lost/), false)
  }),

  'a short session survives a connection that dies during a commit': withoutStock(async testbed => {
    const sim = testbed()
    const service = sim.service(quick)
    await service.start({ autoCommit: false, eachMessage: each => service.consumer.commitOffsets([after(each)]) })
    await sleep(5000)
    service.atNext('OffsetCommit', link => link.lose({ what: 'response', silently: true }))
    sim.send()
    await sleep(20_000)
    sim.expect({ joins: 1, offsets: [0], committed: [1] })
  }),

  'a first JoinGroup that is lost is repeated': withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    await sim.start()
    await sleep(10_000)
    const late = sim.service()
    late.process.lossOf = api => {
      if (api !== 'JoinGroup') return undefined
      delete late.process.lossOf
      return { what: 'request', silently: true }
    }
    void late.start()
    sim.check('joinedAfterMs', await sim.timeUntil(() => late.assigned.length > 0, 900_000), below(20_000))
  }),

  'throttled authentication ends no running member': withoutStock(async testbed => {
    const sim = testbed()
    await sim.start({}, { client: { sasl } })
    sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
    sim.cluster.authenticationMessage = '[7b1f]: Too many connects'
    for (const link of sim.network.links) link.reset(true)
    sim.send()
    await sleep(60_000)
    sim.cluster.refusals.authentication = 0
    await sleep(5000)
    sim.expect({ crashes: 0, offsets: [0], committed: [1] })
  }),

  'throttled authentication does not end the restart after a CRASH': async testbed => {
    const sim = testbed({ stockFails: true })
    const eachMessage = () => sim.crashes === 0 && fail('the database is away')
    const service = await sim.start({ eachMessage }, { ...quick, client: { sasl }, retry: { retries: 1 } })
    sim.cluster.authenticationMessage = 'Too many connects'
    service.on(
      'CRASH',
      () => sim.crashes === 1 && (sim.cluster.refusals.authentication = errors.saslAuthenticationFailed),
    )
    sim.send()
    await sleep(8000)
    sim.cluster.refusals.authentication = 0
    await sleep(10_000)
    sim.expect({ offsets: [0] })
  },

  "a member commits again after the coordinator's name has led to another broker": swapsAddress(1),
  "a member reads again after a leader's name has led to another broker": swapsAddress(2),

  'a coordinator that restarts between two heartbeats causes one round': causesRounds(1, async sim => {
    sim.cluster.kill(sim.cluster.broker(1))
    sim.group.failOver(10)
    await sleep(20)
    sim.cluster.start(1)
  }),
  'commits that fail for lack of replicas cause one round, not one after another': causesRounds(1, async sim => {
    sim.cluster.refusals.commit = errors.coordinatorNotAvailable
    sim.fill(1)
    await sleep(20_000)
    sim.cluster.refusals.commit = 0
  }),
  'a connection that leads to another broker for long causes one round, not one after another': withoutStock(
    async testbed => {
      const sim = testbed({ brokers: 2 })
      let isSwapped = false
      const leader = await startWithSwaps(sim, () => isSwapped)
      await sleep(10_000)
      const { generation } = sim.group
      isSwapped = true
      leader.sent('OffsetFetch').at(-1)!.link.reset(true)
      await sleep(20_000)
      isSwapped = false
      await sleep(40_000)
      sim.check('rounds', sim.group.generation - generation, 1)
    },
  ),
  'one broken connection to the coordinator causes no round': causesRounds(0, async (_, leader) => {
    for (const link of linksOf(leader, 'Heartbeat')) {
      link.reset(true)
      await sleep(5000)
    }
  }),
  'a leader that was cut off causes no round': causesRounds(0, (sim, { name }) =>
    sim.network.cuts.set(name, sim.now + 12_000),
  ),
} satisfies Scripts
