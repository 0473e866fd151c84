// Tests of connections that break or time out, and of authentication and authorization errors.
import type { Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { asStock, below, outcome, quick, range, sasl, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

type Disturb = (sim: Testbed, service: Service) => unknown

const withPassword = { ...quick, client: { sasl } }

function resetConnections({ network }: Testbed) {
  for (const link of [...network.links]) link.reset(true)
}

/** Produces one record and resolves to the ms until the consumer commits it (Infinity if not within a minute). */
function timeToCommit(sim: Testbed) {
  sim.send()
  return sim.timeUntil(() => sim.committed[0] === sim.sent)
}

/** Builds a test in which the first record after `disturb` must be committed within `limitMs`, without a CRASH. */
function recovers(limitMs: number, options: ServiceOptions, disturb: Disturb): Script {
  return async testbed => {
    const sim = testbed({ difference: 'broker failures' })
    const service = await sim.start({}, options)
    await timeToCommit(sim)
    await disturb(sim, service)
    sim.check('ms', await timeToCommit(sim), below(limitMs))
    await sleep(40_000)
    sim.expect({ offsets: range(sim.sent), crashes: 0, members: 1 })
  }
}

const blackholes = (api: string) =>
  recovers(15_000, { maxWaitTimeInMs: 1000, client: { requestTimeout: 3000 } }, async (_, service) => {
    await sleep(5000)
    service.sent(api).at(-1)!.link.isBlackholed = true
    await sleep(1000)
  })

/**
 * Builds two tests in which the brokers reject requests of the kind `what` with the code `error`. If they never stop,
 * the consumer must emit CRASH with a message that matches `reason`. If they stop after 3 s, the consumer must recover.
 */
function refuses(subject: string, what: keyof Testbed['cluster']['refusals'], error: number, reason: RegExp): Scripts {
  const refuse = (sim: Testbed) => {
    sim.cluster.refusals[what] = error
    if (what === 'authentication') resetConnections(sim)
    sim.send()
  }
  return {
    [`${subject} that stays refused ends in a CRASH with the reason`]: async testbed => {
      const sim = testbed()
      await sim.start({}, withPassword)
      await timeToCommit(sim)
      refuse(sim)
      sim.check('ms', await sim.timeUntil(() => sim.crashes > 0), below(30_000))
      const [crash] = sim.emitted('CRASH')
      sim.check('crash', [crash?.error.name, crash?.restart], asStock)
      sim.check('hasReason', reason.test(crash?.error.message ?? ''), true)
    },
    [`${subject} that is refused for 3 s causes no CRASH and no lost record`]: recovers(5000, withPassword, sim => {
      refuse(sim)
      return sleep(3000).then(() => (sim.cluster.refusals[what] = 0))
    }),
  }
}

/**
 * Builds a test in which `count` calls of describeGroup() must succeed after `disturb`, and leave no connection open.
 * It never calls run(), so that describeGroup() cannot use the member's connection to the coordinator.
 */
function describes(count: number, disturb: Disturb): Script {
  return async testbed => {
    const sim = testbed({ latency: 100, stockFails: true })
    const service = sim.service()
    await service.subscribe()
    await disturb(sim, service)
    service.lines.length = 0
    const outcomes = await Promise.all(range(count).map(() => outcome(service.consumer.describeGroup())))
    sim.check('outcomes', outcomes, Array(count).fill('resolves'))
    await sleep(2000)
    await service.consumer.disconnect()
    sim.check('hasTimedOut', service.hasLogged(/Connection timeout/), false)
    sim.expect({ openSockets: 0 })
  }
}

export default {
  'a firewall silently drops the connection for fetches': blackholes('Fetch'),
  'a firewall silently drops the connection for heartbeats': blackholes('Heartbeat'),
  'a firewall silently drops the connection for commits': blackholes('OffsetCommit'),
  'a broker that is down for minutes causes no CRASH': recovers(15_000, {}, sim => sim.outage(180_000)),

  'a dropped connection is replaced in time after a blocked event loop': recovers(8000, {}, async (sim, service) => {
    service.atNext('OffsetCommit', () => (sim.clock.now += 12_000))
    sim.send()
    await sleep(60_000)
    service.atNext('OffsetCommit', link => (link.isBlackholed = true))
    sim.send()
    await sleep(1000)
  }),

  ...refuses('a permission for the topic', 'fetch', errors.topicAuthorizationFailed, /Topic authorization failed/),
  ...refuses('a permission for the group', 'group', errors.groupAuthorizationFailed, /Group authorization failed/),
  ...refuses('a password', 'authentication', errors.saslAuthenticationFailed, /Invalid username or password/),

  'a password that is refused for 3 s as a rebalance begins causes no CRASH': withoutStock(async testbed => {
    const sim = testbed({ partitions: 6, latency: 20 })
    const first = await sim.start({}, withPassword)
    for (const _ of range(5)) {
      await sleep(5000)
      first.atNext('JoinGroup', async () => {
        sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
        for (const { link } of first.requests) link.reset(true)
        await sleep(3000)
        sim.cluster.refusals.authentication = 0
      })
      await sim.start({}, quick)
    }
    await sleep(5000)
    sim.expect({ crashes: 0, members: 6 })
  }),

  'a consumer recovers when a connection closes during authentication': recovers(
    1000,
    withPassword,
    async (sim, service) => {
      for (const nth of range(3, 1)) {
        let authentications = 0
        service.onRequest = (api, link) => api === 'SaslAuthenticate' && ++authentications === nth && link.reset(false)
        resetConnections(sim)
        await sleep(3000)
        sim.check(`ms${nth}`, await timeToCommit(sim), below(1000))
      }
    },
  ),

  'a token provider that fails for a moment causes no CRASH': async testbed => {
    const sim = testbed({ stockFails: true })
    const oauthBearerProvider = async () => {
      if (sim.now > 5000 && sim.now < 8000) throw new TypeError('fetch failed')
      return { value: 'token' }
    }
    // kafkajs renews a SASL session 10 s before it ends. So with 11 s, it calls the token provider about every second.
    sim.cluster.saslLifetime = 11_000
    await sim.start({}, { ...quick, client: { sasl: { mechanism: 'oauthbearer', oauthBearerProvider } } })
    await sleep(8000)
    sim.check('ms', await timeToCommit(sim), below(3000))
    sim.expect({ crashes: 0 })
  },

  'a member whose JoinGroup response is lost is back within one session timeout': async testbed => {
    const sim = testbed({ partitions: 2, difference: 'broker failures' })
    const first = await sim.start({}, quick)
    await sleep(5000)
    const { generation } = sim.group
    // Lose the JoinGroup response: the connection drops all packets once the coordinator starts the next generation.
    const isComplete = () => sim.group.generation > generation
    first.onRequest = (api, link) => {
      if (api === 'JoinGroup' && !isComplete()) Object.defineProperty(link, 'isBlackholed', { get: isComplete })
    }
    await sim.start({}, quick)
    const ms = await sim.timeUntil(() => sim.services.every(({ assigned }) => assigned.length === 1))
    sim.check('ms', ms, below(quick.sessionTimeout))
  },

  'a consumer returns to the leader when its read replica is down': async testbed => {
    const sim = testbed({ brokers: 2, racks: 2 })
    const [leader, follower] = sim.cluster.brokers
    sim.cluster.moveLeader(sim.partition(), leader!.id)
    await sleep(500)
    await sim.start({}, { ...quick, rackId: follower!.rack! })
    await timeToCommit(sim)
    sim.cluster.kill(follower!)
    sim.send()
    sim.check('ms', await sim.timeUntil(() => sim.handled.length === 2, 5000), below(3000))
  },

  'a member that is cut off for longer than its session stops within seconds, so little is repeated': async testbed => {
    const sim = testbed({ partitions: 2 })
    sim.fill(10, { batches: 60 })
    for (const _ of range(2)) await sim.start({ eachMessage: () => sleep(100), autoCommitInterval: 1000 })
    await sleep(10_000)
    sim.network.cuts.set('m0', sim.now + 45_000)
    await sleep(120_000)
    sim.expect({ duplicates: below(60) })
  },

  'describeGroup() works again after a response was cut off': describes(1, async (_, service) => {
    service.atNext('DescribeGroups', link => {
      link.respond = bytes => {
        link.toClient(() => link.socket.receive(bytes.subarray(0, 10)))
        link.reset(false)
      }
    })
    await outcome(service.consumer.describeGroup())
    await sleep(1000)
  }),

  'describeGroup() works when a connection that has timed out opens after all': describes(1, async (sim, service) => {
    resetConnections(sim)
    await sleep(1000)
    sim.network.cuts.set('m0', sim.now + 2000)
    outcome(service.consumer.describeGroup())
    // kafkajs gives up connecting during the 2 s outage, but the socket opens all the same, from 2200 to 2400 ms. The
    // test is about a call made in that window.
    await sleep(2300)
  }),

  'describeGroup() calls that are retried together leave no connection open': describes(3, (_, service) =>
    service.atNext('DescribeGroups', link => link.reset(false)),
  ),
} satisfies Scripts
