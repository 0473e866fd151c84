// Tests with unusual brokers: ones that respond differently from Apache Kafka, that freeze, or that fail to store the group.
import type { Cluster } from '../../kafka/cluster'
import { errors } from '../../kafka/protocol'
import { below, longestWait, quick, range, sleep } from '../helpers'
import type { Script, Scripts } from '../script'

const invalidRequest = 42

/**
 * To learn whether all members are cooperative, the package sends a JoinGroup with an unknown member id and reads the error code.
 * This builds a test with a broker that reacts to that request as `unknownJoin` says (undefined: as Apache Kafka does). No record
 * may be lost or repeated. If the broker differs from Apache Kafka, the member `first` must warn once that it is not cooperative.
 */
const treatsProbe = (unknownJoin: Cluster['unknownJoin']): Script => ({
  cluster: { partitions: 6 },
  ...(unknownJoin && { difference: 'rebalance' }),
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
      crashes: sim.crashes,
      members: sim.group.all.length,
      warnings: first.lines.filter(({ event }) => event === 'not-cooperative').length,
    }
  },
  expect: { missing: 0, duplicates: 0, crashes: 0, members: 2, warnings: unknownJoin ? 1 : 0 },
})

/**
 * Builds a test that freezes the broker with the id `broker`; broker 1 is also the group coordinator. Other brokers take over
 * after 9 s, and records that are produced from then on must be handled within 3 s.
 */
const freezes = (broker: number): Script => ({
  cluster: { brokers: 3, partitions: 36 },
  difference: 'broker failures',
  async run(sim) {
    // Whether a member sends its Metadata request to the frozen broker depends on timing. The twelve members get different values
    // of maxWaitTimeInMs, so that one run covers many timings.
    await Promise.all(range(12).map(i => sim.start({}, { heartbeatInterval: 1000, maxWaitTimeInMs: 500 + 130 * i })))
    await sleep(10_000)
    sim.cluster.stop(broker, { frozen: true, failOverMs: 9000 })
    // Produce records during the freeze, so that the members commit. If the coordinator is frozen, these commits get no response,
    // and the members have to look up the new coordinator at the same time as the new partition leaders.
    const end = sim.stream(20)
    await sleep(9000)
    const endsAtFailover = sim.cluster.partitions.map(partition => partition.end)
    await sleep(26_000)
    end()
    sim.cluster.start(broker)
    await sim.until(() => sim.handled.length >= sim.sent)
    const sinceFailover = sim.handled.filter(({ partition, offset }) => offset >= endsAtFailover[partition]!)
    return { waitMs: longestWait(sinceFailover), missing: sim.sent - sim.handled.length }
  },
  expect: { waitMs: below(3000), missing: 0 },
})

export default {
  'with Apache Kafka a member is cooperative': treatsProbe(undefined),
  'a member is safe with a broker that checks ids before protocols': treatsProbe(errors.unknownMemberId),
  'a member is safe with a broker that responds to unknown ids with INCONSISTENT_GROUP_PROTOCOL': treatsProbe(
    errors.inconsistentProtocol,
  ),
  'a member is safe with a broker that responds to unknown ids with INVALID_REQUEST': treatsProbe(invalidRequest),
  'a member is safe with a broker that closes the connection at unknown ids': treatsProbe('closes'),
  'a member is safe with a broker that ignores unknown ids': treatsProbe('ignores'),
  'a member is safe with a broker that accepts unknown ids': treatsProbe('accepts'),

  'a partition is read from its new leader soon after the old leader has frozen': freezes(2),
  'a partition is read from its new leader soon after the broker of the coordinator has frozen': freezes(1),

  'if the coordinator cannot store the group, a log line names max.message.bytes': {
    difference: 'broker failures',
    async run(sim) {
      sim.group.sync = (_, reply) => reply({ error: -1, assignment: Buffer.alloc(0) })
      const service = sim.service()
      service.start()
      await sleep(10_000)
      return { isLogged: service.hasLogged(/max\.message\.bytes/) }
    },
    expect: { isLogged: true },
  },
} satisfies Scripts
