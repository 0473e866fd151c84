// Brokers that are not Apache Kafka, that freeze, or that cannot store the group.
import { errors } from '../../kafka/protocol.mjs'
import { below, longestWait, quick, range, sleep } from '../helpers.mjs'

const invalidRequest = 42

/** Members join and leave, one of them stock. `unknownJoin` is the broker's reaction to a JoinGroup with unknown ids. */
const treatsProbe = unknownJoin => ({
  cluster: { partitions: 6 },
  row: 'rebalance',
  async run(sim) {
    sim.cluster.unknownJoin = unknownJoin
    const end = sim.stream(50)
    const first = await sim.start({}, quick)
    await sim.start({}, quick)
    await sleep(20_000)
    sim.assigner = 'stock'
    await sim.start({}, quick)
    await sleep(20_000)
    await first.consumer.disconnect()
    await sleep(20_000)
    end()
    await sleep(2000)
    return {
      missing: sim.sent - sim.handled.length,
      duplicates: sim.duplicates,
      crashes: sim.emitted('CRASH').length,
      members: sim.group.all.length,
      warnings: first.lines.filter(({ event }) => event === 'not-cooperative').length,
    }
  },
  expect: { missing: 0, duplicates: 0, crashes: 0, members: 2, warnings: unknownJoin ? 1 : 0 },
})

/** Freezes a broker, and measures how long records wait after the failover. Broker 1 is the coordinator. */
const freezes = broker => ({
  cluster: { brokers: 3, partitions: 36 },
  row: 'broker failures',
  async run(sim) {
    // Which brokers a member asks for metadata depends on timing, so each member gets a different maxWaitTimeInMs.
    await Promise.all(range(12).map(i => sim.start({}, { heartbeatInterval: 1000, maxWaitTimeInMs: 500 + 130 * i })))
    await sleep(10_000)
    sim.cluster.stop(broker, { frozen: true, failOverMs: 9000 })
    // Unanswered commits make the members look up the coordinator while they also refresh the metadata.
    const end = sim.stream(20)
    await sleep(9000)
    const endsAtFailover = sim.cluster.partitions.map(partition => partition.end)
    await sleep(26_000)
    end()
    sim.cluster.start(broker)
    await sim.until(() => sim.handled.length >= sim.sent)
    const sinceFailover = sim.handled.filter(({ partition, offset }) => offset >= endsAtFailover[partition])
    return { waitMs: longestWait(sinceFailover), missing: sim.sent - sim.handled.length }
  },
  expect: { waitMs: below(3000), missing: 0 },
})

export default {
  'with Apache Kafka a member is cooperative': treatsProbe(undefined),
  'a member is safe with a broker that checks ids before protocols': treatsProbe(errors.unknownMemberId),
  'a member is safe with a broker that blames the protocol for unknown ids': treatsProbe(errors.inconsistentProtocol),
  'a member is safe with a broker that calls unknown ids invalid': treatsProbe(invalidRequest),
  'a member is safe with a broker that closes the connection at unknown ids': treatsProbe('closes'),
  'a member is safe with a broker that ignores unknown ids': treatsProbe('ignores'),
  'a member is safe with a broker that accepts unknown ids': treatsProbe('accepts'),

  'records of a new leader do not wait for the frozen one': freezes(2),
  'records of a new leader do not wait for a frozen coordinator': freezes(1),

  'a group that is too large to be stored gets a log line with the setting': {
    row: 'broker failures',
    async run(sim) {
      sim.group.sync = (_, reply) => reply({ error: -1, assignment: Buffer.alloc(0) })
      const service = sim.service()
      service.start()
      await sleep(10_000)
      return { isLogged: service.hasLogged(/max\.message\.bytes/) }
    },
    expect: { isLogged: true },
  },
}
