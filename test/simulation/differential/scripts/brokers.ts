// Tests with unusual brokers: they respond differently from Apache Kafka, freeze, or fail to store the group.
import type { Cluster } from '../../kafka/cluster'
import { errors } from '../../kafka/protocol'
import { atLeast, below, quick, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

/**
 * Builds a test that freezes the broker with the id `broker`; broker 1 is also the group coordinator. Other brokers
 * take over after 9 s, and records that are produced from then on must be handled within 3 s. Handlers also wait for a
 * commit at the new coordinator, which takes up to a second more.
 */
function freezes(broker: number): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, partitions: 36, difference: 'broker failures' })
    // Whether a member sends its Metadata request to the frozen broker depends on timing. The twelve members get
    // different values of maxWaitTimeInMs, so that one run covers many timings.
    await Promise.all(range(12).map(i => sim.start({}, { heartbeatInterval: 1000, maxWaitTimeInMs: 500 + 130 * i })))
    await sleep(5000)
    sim.cluster.stop(broker, { frozen: true, failOverMs: 9000 })
    // Produce records during the freeze, so that the members commit. If the coordinator is frozen, these commits get no
    // response, and the members have to look up the new coordinator at the same time as the new partition leaders.
    const end = sim.stream(50)
    await sleep(9000)
    const endsAtFailover = sim.cluster.partitions.map(partition => partition.end)
    await sleep(10_000)
    end()
    sim.cluster.start(broker)
    await sim.until(() => sim.unhandled === 0)
    const waitMs = sim.longestWait(({ partition, offset }) => offset >= endsAtFailover[partition]!)
    sim.check('waitMs', waitMs, below(broker === 1 ? 4000 : 3000))
    sim.expect({ unhandled: 0, duplicates: 0 })
  }
}

/**
 * Builds a test in which the broker delays each response by `delayOf()` ms for 150 s, while records keep arriving. The
 * consumer must handle nearly as many records as stock kafkajs, without duplicates and without rejoining.
 */
function respondsLate(delayOf: () => number): Script {
  return async testbed => {
    const sim = testbed({ partitions: 4 })
    const service = await sim.start()
    sim.stream(250)
    await sleep(5000)
    service.onRequest = (_, link) => sim.delayResponse(link, delayOf())
    await sleep(150_000)
    sim.expect({ handled: atLeast(0.95), duplicates: 0, joins: 1 })
  }
}

/**
 * Builds a test in which both brokers change their Fetch responses by `distort`. The consumer must not fetch in a busy
 * loop. Either it handles the three records, or `status()` gives the `reason`, and it handles them once that is over.
 */
function respondsOddly(distort: Cluster['distortFetch'], reason?: RegExp): Script {
  return async testbed => {
    const sim = testbed({ brokers: 2, records: 3, stockFails: true })
    Object.assign(sim.cluster, { distortFetch: distort, ignoresMaxWait: true })
    // In a fetch session, leaving a partition out is the way to say that it has no news.
    sim.cluster.sessionRules.slots = 0
    const service = await sim.start({}, quick)
    // Stock kafkajs fetches as fast as it can, which takes long to simulate.
    const seconds = service.status ? 9 : 1
    await sleep(seconds * 1000)
    sim.check('fetchesPerSecond', service.sent('Fetch').length / seconds, below(10))
    if (reason) sim.check('hasReason', reason.test(service.status?.reason ?? ''), true)
    else sim.check('handledMeanwhile', sim.handled.length, 3)
    Object.assign(sim.cluster, { distortFetch: undefined, ignoresMaxWait: false })
    sim.send()
    await sleep(2000)
    sim.expect({ offsets: range(4), crashes: 0 })
  }
}
const noRecords = { records: Buffer.alloc(0) }
/** Returns a distortion that sends a partition's last records again instead of none. */
function repeating(): Cluster['distortFetch'] {
  let last: { records: Buffer } = noRecords
  return p => ({ ...p, records: (last = p.records.length > 0 ? { records: p.records } : last).records })
}

/** Builds a test in which the coordinator refuses all requests of one kind for 9 s, which `status()` has to show. */
function refuses(kind: 'join' | 'commit', error: keyof typeof errors, reason: RegExp) {
  return withoutStock(async testbed => {
    const sim = testbed({ records: 3, latency: 5 })
    sim.cluster.refusals[kind] = errors[error]
    const service = sim.service(quick)
    void service.start({})
    await sleep(9000)
    sim.check('joinGroups', service.sent('JoinGroup').length, below(60))
    sim.check('hasReason', reason.test(service.status!.reason), true)
    sim.cluster.refusals[kind] = 0
    await sleep(3000)
    sim.check('reason', service.status!.reason, 'consuming')
    sim.expect({ offsets: range(3), committed: [3], crashes: 0 })
  })
}

const eightSecondsOrNone = () => (Math.random() < 0.5 ? 8000 : 0)

export default {
  'a partition is read from its new leader soon after the old leader has frozen': freezes(2),
  'a partition is read from its new leader soon after the broker of the coordinator has frozen': freezes(1),

  'a broker that takes 7 s for every response is still consumed': respondsLate(() => 7000),
  'a broker that takes 8 s for half of its responses is still consumed': respondsLate(eightSecondsOrNone),

  'a refused join backs off: UNKNOWN_MEMBER_ID': refuses('join', 'unknownMemberId', /join.*not aware/),
  'a refused join backs off: REBALANCE_IN_PROGRESS': refuses('join', 'rebalanceInProgress', /join.*rebalancing/),
  'a refused join backs off: MEMBER_ID_REQUIRED': refuses('join', 'memberIdRequired', /join.*member id/),
  'a refused join backs off: COORDINATOR_LOAD_IN_PROGRESS': refuses('join', 'loadInProgress', /join.*loading/),
  'a member whose heartbeats are all refused does not join in a busy loop': withoutStock(async testbed => {
    const sim = testbed()
    const service = await sim.start({}, quick)
    sim.cluster.refusals.heartbeat = errors.illegalGeneration
    await sleep(9000)
    sim.check('joinGroups', service.sent('JoinGroup').length, below(60))
  }),
  'a refused commit shows in the status': refuses('commit', 'rebalanceInProgress', /commits.*rebalancing/),

  'a broker that does not wait for records is not fetched from in a busy loop': respondsOddly(undefined),
  'records are read from a broker that names itself as the replica': respondsOddly((p, { id }) => ({
    ...p,
    readReplica: id,
  })),
  'records are read from a broker that names another replica': respondsOddly((p, { id }) =>
    p.records.length > 0 ? { ...p, readReplica: 3 - id } : p,
  ),
  'no record is skipped at a broker that repeats its last batch': testbed => respondsOddly(repeating())(testbed),
  'status() shows brokers that refer to each other': respondsOddly(
    (p, { id }) => ({ ...p, ...noRecords, readReplica: 3 - id }),
    /refers to broker/,
  ),
  'status() shows a replica that does not exist': respondsOddly(
    p => ({ ...p, ...noRecords, readReplica: 9 }),
    /not in the metadata/,
  ),
  'status() shows a partition that responses leave out': respondsOddly(() => null, /leaves the partition out/),
  'status() shows a broker that sends only a part of a batch': respondsOddly(
    p => ({ ...p, records: p.records.subarray(0, 20) }),
    /No records come from offset 0/,
  ),

  'if the coordinator cannot store the group, a log line names max.message.bytes': async testbed => {
    const sim = testbed({ difference: 'broker failures' })
    sim.group.sync = (_, reply) => reply({ error: -1, assignment: Buffer.alloc(0) })
    sim.start()
    await sleep(10_000)
    sim.check('isLogged', sim.services[0]!.hasLogged(/max\.message\.bytes/), true)
  },
} satisfies Scripts
