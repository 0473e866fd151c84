// Tests of connections that break or time out, and of authentication and authorization errors.

import type { ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { atLeast, below, outcome, quick, range, sleep } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

const withPassword = (): ServiceOptions => ({
  ...quick,
  client: { sasl: { mechanism: 'plain', username: 'alice', password: 'secret' } },
})

function resetConnections({ network }: Testbed) {
  for (const link of [...network.links]) link.reset(true)
}

/** Produces one record, and resolves to the ms until the consumer has committed it (Infinity if it does not within a minute). */
function timeToCommit(sim: Testbed) {
  sim.send()
  return sim.until(() => sim.committed[0] === sim.sent)
}

const blackholes = (api: string): Script => ({
  difference: 'broker failures',
  async run(sim) {
    const service = await sim.start({}, { maxWaitTimeInMs: 1000, client: { requestTimeout: 3000 } })
    await timeToCommit(sim)
    await sleep(5000)
    service.sent(api).at(-1)!.link.isBlackholed = true
    await sleep(1000)
    const ms = await timeToCommit(sim)
    await sleep(40_000)
    return { ms, offsets: sim.offsets, crashes: sim.crashes, members: sim.group.all.length }
  },
  expect: { ms: below(15_000), offsets: [0, 1], crashes: 0, members: 1 },
})

type Refused = keyof Testbed['cluster']['refusals']

async function startAndRefuse(sim: Testbed, what: Refused, error: number) {
  await sim.start({}, withPassword())
  await timeToCommit(sim)
  sim.cluster.refusals[what] = error
  if (what === 'authentication') resetConnections(sim)
  sim.send()
}

/**
 * Builds two tests in which the brokers reject requests of the kind `what` with the code `error`. If they never stop, the
 * consumer must emit CRASH with a message that matches `reason`. If they stop after 3 s, the consumer must recover.
 */
const refuses = (subject: string, what: Refused, error: number, reason: RegExp): Scripts => ({
  [`${subject} that stays refused ends in a CRASH with the reason`]: {
    async run(sim) {
      await startAndRefuse(sim, what, error)
      const ms = await sim.until(() => sim.crashes > 0)
      const [crash] = sim.emitted('CRASH')
      const hasReason = reason.test(crash?.error.message ?? '')
      return { ms, name: crash?.error.name, restart: crash?.restart, hasReason }
    },
    expect: { ms: below(30_000), hasReason: true },
  },
  [`${subject} that is refused for 3 s causes no CRASH and no lost record`]: {
    difference: 'broker failures',
    async run(sim) {
      await startAndRefuse(sim, what, error)
      await sleep(3000)
      sim.cluster.refusals[what] = 0
      return { ms: await timeToCommit(sim), offsets: sim.offsets, crashes: sim.crashes }
    },
    expect: { ms: below(5000), offsets: [0, 1, 2], crashes: 0 },
  },
})

/**
 * Builds a test in which the broker delays each response by `delayOf()` ms for five minutes, while records keep arriving. The
 * consumer must handle nearly as many records as stock kafkajs, without duplicates and without rejoining.
 */
const respondsLate = (delayOf: () => number): Script => ({
  cluster: { partitions: 4 },
  async run(sim) {
    const service = await sim.start()
    sim.stream(100)
    await sleep(5000)
    service.onRequest = (_, link) => sim.delayResponse(link, delayOf())
    await sleep(300_000)
    return { handled: sim.handled.length, duplicates: sim.duplicates, joins: sim.emitted('GROUP_JOIN').length }
  },
  expect: { handled: atLeast(0.95), duplicates: 0, joins: 1 },
})

export default {
  'a firewall silently drops the connection for fetches': blackholes('Fetch'),
  'a firewall silently drops the connection for heartbeats': blackholes('Heartbeat'),
  'a firewall silently drops the connection for commits': blackholes('OffsetCommit'),

  'a broker that takes 7 s for every response is still consumed': respondsLate(() => 7000),
  'a broker that takes 8 s for half of its responses is still consumed': respondsLate(() =>
    Math.random() < 0.5 ? 8000 : 0,
  ),

  'a dropped connection is replaced in time although the event loop was blocked a minute ago': {
    difference: 'broker failures',
    async run(sim) {
      const service = await sim.start()
      service.atNext('OffsetCommit', () => (sim.clock.now += 12_000))
      sim.send()
      await sleep(60_000)
      service.atNext('OffsetCommit', link => (link.isBlackholed = true))
      sim.send()
      await sleep(1000)
      return { ms: await timeToCommit(sim) }
    },
    expect: { ms: below(8000) },
  },

  'a member whose JoinGroup response is lost is back within one session timeout': {
    difference: 'broker failures',
    cluster: { partitions: 2 },
    async run(sim) {
      const first = await sim.start({}, quick)
      await sleep(5000)
      const { generation } = sim.group
      // Lose the JoinGroup response: the connection drops all packets once the coordinator has started the next generation.
      const isComplete = () => sim.group.generation > generation
      first.onRequest = (api, link) => {
        if (api === 'JoinGroup' && !isComplete()) Object.defineProperty(link, 'isBlackholed', { get: isComplete })
      }
      await sim.start({}, quick)
      return { ms: await sim.until(() => sim.services.every(({ assigned }) => assigned.length === 1)) }
    },
    expect: { ms: below(quick.sessionTimeout) },
  },

  ...refuses('a permission for the topic', 'fetch', errors.topicAuthorizationFailed, /Topic authorization failed/),
  ...refuses('a permission for the group', 'group', errors.groupAuthorizationFailed, /Group authorization failed/),
  ...refuses('a password', 'authentication', errors.saslAuthenticationFailed, /Invalid username or password/),

  'a consumer recovers when a connection closes during authentication': {
    difference: 'broker failures',
    async run(sim) {
      const service = await sim.start({}, withPassword())
      let ms = await timeToCommit(sim)
      for (let left of range(3, 1)) {
        service.onRequest = (api, link) => api === 'SaslAuthenticate' && --left === 0 && link.reset(false)
        resetConnections(sim)
        await sleep(3000)
        ms = Math.max(ms, await timeToCommit(sim))
      }
      return { ms, crashes: sim.crashes }
    },
    expect: { ms: below(1000), crashes: 0 },
  },

  'a token provider that fails for a moment causes no CRASH': {
    stockFails: true,
    async run(sim) {
      const oauthBearerProvider = async () => {
        if (sim.now > 5000 && sim.now < 8000) throw new TypeError('fetch failed')
        return { value: 'token' }
      }
      // kafkajs renews a SASL session 10 s before it ends. So with 11 s, it calls the token provider about every second.
      sim.cluster.saslLifetime = 11_000
      await sim.start({}, { ...quick, client: { sasl: { mechanism: 'oauthbearer', oauthBearerProvider } } })
      await sleep(8000)
      return { ms: await timeToCommit(sim), crashes: sim.crashes }
    },
    expect: { ms: below(3000), crashes: 0 },
  },

  'a consumer returns to the leader when its read replica is down': {
    cluster: { brokers: 2, racks: 2 },
    async run(sim) {
      const [leader, follower] = sim.cluster.brokers
      sim.cluster.moveLeader(sim.partition(), leader!.id)
      await sleep(500)
      await sim.start({}, { ...quick, rackId: follower!.rack! })
      await timeToCommit(sim)
      sim.cluster.kill(follower!)
      sim.send()
      return { ms: await sim.until(() => sim.handled.length === 2, 5000) }
    },
    expect: { ms: below(3000) },
  },

  'disconnect() ends the connection attempts of a consumer that starts during an outage': {
    stockFails: true,
    async run(sim) {
      const service = sim.service()
      await service.subscribe()
      sim.cluster.kill(sim.cluster.brokers[0]!)
      await sleep(100)
      service.run()
      await sleep(1000)
      await service.consumer.disconnect()
      await sleep(3000)
      const { length } = service.requests
      sim.cluster.start(1)
      await sleep(60_000)
      return { requests: service.requests.length - length, open: sim.openSockets }
    },
    expect: { requests: 0, open: 0 },
  },

  'a describeGroup() that is pending at disconnect() leaves no connection open': {
    stockFails: true,
    cluster: { brokers: 3 },
    async run(sim) {
      const service = await sim.start({}, quick)
      // Each describeGroup() call sends a request to a random broker, so after 20 calls there are connections to all three brokers.
      for (const _ of range(20)) await service.consumer.describeGroup()
      // kafkajs emits STOP just before it closes its connections, so this describeGroup() is pending when they close.
      service.on('STOP', () => outcome(service.consumer.describeGroup()))
      await service.consumer.disconnect()
      await sleep(10_000)
      return { open: sim.openSockets }
    },
    expect: { open: 0 },
  },

  // The next three tests never call run(), so that describeGroup() uses kafkajs' own connections instead of the package's. Only
  // kafkajs' connections reopen their socket after a failure, and that reconnect is what these tests exercise.
  'describeGroup() works again after a response was cut off': {
    stockFails: true,
    async run(sim) {
      const service = sim.service()
      await service.subscribe()
      service.atNext('DescribeGroups', link => {
        link.respond = bytes => {
          link.toClient(() => link.socket.receive(bytes.subarray(0, 10)))
          link.reset(false)
        }
      })
      await outcome(service.consumer.describeGroup())
      await sleep(1000)
      return { next: await outcome(service.consumer.describeGroup()) }
    },
    expect: { next: 'resolves' },
  },

  'describeGroup() works when a connection that has timed out opens after all': {
    stockFails: true,
    cluster: { latency: 100 },
    async run(sim) {
      const service = sim.service()
      await service.subscribe()
      resetConnections(sim)
      await sleep(1000)
      sim.network.cuts.set('m0', sim.now + 2000)
      outcome(service.consumer.describeGroup())
      // kafkajs gives up connecting during the 2 s outage, but the socket opens all the same, from 2200 to 2400 ms. The test is
      // about a call made in that window.
      await sleep(2300)
      return { next: await outcome(service.consumer.describeGroup()) }
    },
    expect: { next: 'resolves' },
  },

  'describeGroup() calls that are retried together leave no connection open': {
    stockFails: true,
    cluster: { latency: 100 },
    async run(sim) {
      const service = sim.service()
      await service.subscribe()
      service.atNext('DescribeGroups', link => link.reset(false))
      const outcomes = await Promise.all(range(3).map(() => outcome(service.consumer.describeGroup())))
      await sleep(2000)
      await service.consumer.disconnect()
      return { outcomes, open: sim.openSockets, hasTimedOut: service.hasLogged(/Connection timeout/) }
    },
    expect: { outcomes: ['resolves', 'resolves', 'resolves'], open: 0, hasTimedOut: false },
  },

  'a member that is cut off for longer than its session stops within seconds, since its work will be repeated': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.fill(10, { batches: 300 })
      const run = { eachMessage: () => sleep(20), autoCommitInterval: 1000 }
      for (const _ of range(2)) await sim.start(run)
      await sleep(10_000)
      sim.network.cuts.set('m0', sim.now + 45_000)
      await sleep(120_000)
      return { duplicates: sim.duplicates }
    },
    expect: { duplicates: below(300) },
  },

  'a broker that is down for minutes causes no CRASH': {
    difference: 'broker failures',
    async run(sim) {
      await sim.start()
      await timeToCommit(sim)
      await sim.outage(180_000)
      return { ms: await timeToCommit(sim), offsets: sim.offsets, crashes: sim.crashes }
    },
    expect: { ms: below(15_000), offsets: [0, 1], crashes: 0 },
  },
} satisfies Scripts
