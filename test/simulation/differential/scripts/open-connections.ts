// Tests of a running member that can open no new connection: those that it has are enough.
import type { Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { atMost, below, sasl, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** Partition n is led by broker n % 3 + 1. Broker 1 is the coordinator. */
export async function spread(sim: Testbed) {
  for (const each of sim.cluster.partitions) sim.cluster.moveLeader(each, (each.id % 3) + 1)
  await sleep(500)
}

/** Authentication fails from `from` for `ms`, as after a rotated password. No connection breaks, and nothing else happens. */
const authenticationFails =
  (from: number, ms: number): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, partitions: 6 })
    await spread(sim)
    await sim.start({}, { client: { sasl } })
    const end = sim.stream(1000)
    await sleep(from - sim.now)
    sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
    await sleep(ms)
    sim.cluster.refusals.authentication = 0
    await sleep(60_000)
    end()
    await sleep(6000)
    sim.check(
      'restartsAfterCrash',
      sim.emitted('CRASH').map(({ restart }) => restart),
      [],
    )
    sim.expect({ members: 1, unhandled: 0 })
  }

/** Broker `id` stops cleanly while a member that reads from all three brokers can open no connection for two minutes. */
const brokerStopsWhileRefused =
  (id: number, refusedMs = 120_000): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, partitions: 6 })
    await spread(sim)
    const service = await sim.start()
    sim.stream(500)
    await sleep(120_000)
    sim.network.refusals.set(service.name, sim.now + refusedMs)
    sim.cluster.stop(id, { clean: true })
    await sleep(170_000)
    sim.check('longestWait', sim.longestWait(), atMost(1, 5000))
  }

/** No broker fails: a preferred leader election moves one partition, while new connections are refused. */
const electionWhileRefused: Script = async testbed => {
  const sim = testbed({ brokers: 3, partitions: 6 })
  await spread(sim)
  const service = await sim.start()
  sim.stream(500)
  await sleep(120_000)
  sim.network.refusals.set(service.name, sim.now + 120_000)
  sim.cluster.moveLeader(sim.partition(1), 3)
  await sleep(150_000)
  sim.check('longestWait', sim.longestWait(), atMost(1, 5000))
}

/** On kafkajs' loop a third member joins, after `disturb` has hit the leader's new connections. */
const kafkajsLoopRound =
  (disturb: (sim: Testbed, leader: Service) => unknown): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    // With kafkajs' default, members notice a round up to 3 s apart, by chance.
    const options = { assignor: { keepKafkaJSLoop: true }, maxWaitTimeInMs: 500, heartbeatInterval: 500 }
    const leader = await sim.start({}, { ...options, client: { sasl } })
    await sim.start({}, options)
    await sleep(10_000)
    sim.stream(500)
    await sleep(10_000)
    disturb(sim, leader)
    void sim.start({}, options)
    await sleep(150_000)
    sim.check('longestWait', sim.longestWait(), atMost(1, 2000))
    sim.expect({ crashes: 0, members: 3 })
  }

/** All connections break, and for a minute each authentication is refused for its rate. */
const throttledAuthentication: Script = async testbed => {
  const sim = testbed({ brokers: 3, partitions: 6 })
  await spread(sim)
  const service = await sim.start({}, { client: { sasl } })
  sim.stream(200)
  await sleep(10_000)
  sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
  sim.cluster.authenticationMessage = 'Too many connects'
  for (const link of sim.network.links) link.reset(true)
  await sleep(30_000)
  const before = service.sent('SaslAuthenticate').length
  await sleep(30_000)
  // One attempt a second for each broker, as Java's client makes with its default reconnect.backoff.max.ms.
  sim.check('attemptsPerSecond', (service.sent('SaslAuthenticate').length - before) / 30, below(3.5))
}

export default {
  'a consumer reads on after its password is rotated': authenticationFails(100_000, 600_000),
  'a consumer reads on when authentication fails for 20 s as the metadata expire': authenticationFails(298_000, 20_000),
  'a consumer reads on when authentication fails for 20 s at another time': authenticationFails(200_000, 20_000),
  'records do not wait after an election while connections are refused': electionWhileRefused,
  'records do not wait after a leader stops': brokerStopsWhileRefused(2, 0),
  'records do not wait after the coordinator stops while connections are refused': brokerStopsWhileRefused(1),
  "a round on kafkajs' loop": kafkajsLoopRound(() => {}),
  "a round on kafkajs' loop while connections are refused": kafkajsLoopRound((sim, { name }) =>
    sim.network.refusals.set(name, sim.now + 120_000),
  ),
  "a round on kafkajs' loop while authentication fails for 5 s": kafkajsLoopRound(sim => {
    sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
    setTimeout(() => (sim.cluster.refusals.authentication = 0), 5000)
  }),
  "a round on kafkajs' loop with slow authentication": kafkajsLoopRound((sim, leader) => {
    leader.onRequest = (api, link) => api === 'SaslAuthenticate' && sim.delayResponse(link, 2200)
  }),
  'a member whose authentication is throttled backs off': withoutStock(throttledAuthentication),
} satisfies Scripts
