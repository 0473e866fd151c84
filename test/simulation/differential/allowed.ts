// The ways in which the package may differ from stock kafkajs. Any other difference fails a differential test.
import type { PartitionSpec, Spec } from './generate'
import { sum } from './helpers'

/** The deliberate differences. A script names one as its `difference`, and its `expect` is then the ceiling. */
export const deliberate = {
  start: 'the package opens connections of its own, and looks up the start offsets before run() resolves',
  rebalance: 'kept partitions continue at their position, and a partition that moves waits for a second round',
  assignment: 'the package has other assignment strategies than kafkajs',
  prefetch: 'records are fetched while handlers work, so batches end elsewhere',
  turns: 'eachMessage switches to a waiting partition after 100 ms',
  'handler errors': 'only the failing partition backs off, and only consecutive errors count',
  heartbeats: 'heartbeats are sent in the background, and maxPollIntervalMs limits a handler',
  'early return': 'a batch that its handler has left early is not resolved',
  'no skipped records': 'a consumer never jumps to the end of the log, except where it starts a group',
  seek: 'a seek takes effect at once, and commits a real offset or none',
  commits: 'commitOffsets() works during a stop, and waits for the end of a rebalance',
  'broker failures': 'requests are retried without a limit, and sooner',
}
export type Deliberate = keyof typeof deliberate

/** A difference between the two runs of a random service: what each has measured. */
export interface Measured<Figures> {
  spec: Spec
  stock: Figures
  ours: Figures
}

export interface Allowance<Difference extends Measured<object>> {
  name: Deliberate
  reason: string
  when(difference: Difference): unknown
  /** The highest values that the package may have measured. */
  ceiling(difference: Difference): { [Figure in keyof Difference['ours']]?: number }
}

/**
 * The longest duration that still counts as equal to `ms`. It allows 10% more, four network round trips (`latency` is
 * one-way), and 30 ms for three commits, each of which the simulated broker delays by up to 10 ms.
 */
export const withNoise = ({ cluster }: Spec, ms: number) => 1.1 * ms + 8 * cluster.latency + 30

export type Phase = 'start' | 'backlog' | 'traffic' | 'rewind' | 'wait' | 'stop'
/**
 * `idleMs` is the part of `ms` in which records waited although a worker was free.
 * `drainMs` is the part of `idleMs` in which the group was rebalancing, and a handler was still running.
 * `calls` counts the handler's successful calls, `rounds` the group's rounds, and `restarts` the seeks, resumes
 * and retries, except for those of an outage.
 */
export type Duration = { ms: number; idleMs: number; drainMs: number; calls: number; rounds: number; restarts: number }

export interface Delay extends Measured<Duration> {
  phase: Phase
  hasOtherAssignment: boolean
}

const isReading = (phase: Phase) => ['backlog', 'traffic', 'rewind'].includes(phase)
const idleFor = (moreMs: number, { spec, stock }: Delay) => ({ idleMs: withNoise(spec, stock.idleMs + moreMs) })

export const delays: Allowance<Delay>[] = [
  {
    name: 'start',
    reason: 'three connections take six round trips, and without fromBeginning the end offsets take four more',
    when: ({ phase }) => phase === 'start',
    ceiling: ({ spec, stock }) => {
      const roundTrips = spec.consumer.fromBeginning ? 6 : 10
      return { ms: stock.ms + 1.1 * 2 * roundTrips * spec.cluster.latency + 5 }
    },
  },
  {
    name: 'turns',
    reason: 'eachMessage takes the partitions in another order, but its workers are idle no longer',
    when: ({ spec, phase }) => isReading(phase) && spec.handler === 'message',
    ceiling: delay => idleFor(0, delay),
  },
  {
    name: 'prefetch',
    reason: 'eachBatch gets other batches in another order, but its workers are idle no longer',
    when: ({ spec, phase }) => isReading(phase) && spec.handler !== 'message',
    ceiling: delay => idleFor(0, delay),
  },
  {
    name: 'prefetch',
    reason: 'with minBytes the broker holds a Fetch, and a record may arrive early or late in that time',
    when: ({ spec, phase }) => spec.consumer.minBytes && phase === 'wait',
    ceiling: ({ spec }) => ({ ms: withNoise(spec, spec.consumer.maxWaitTimeInMs + spec.handlerMs) }),
  },
  {
    name: 'prefetch',
    reason: 'with minBytes, the last records of a phase may need one Fetch more, which the broker holds',
    when: ({ spec, phase }) => spec.consumer.minBytes && isReading(phase) && (phase !== 'backlog' || spec.second),
    ceiling: delay => idleFor(delay.spec.consumer.maxWaitTimeInMs, delay),
  },
  {
    name: 'prefetch',
    reason: 'a partition that starts again waits for a pending short poll, or for minBytes. Stock does so by chance',
    when: ({ ours }) => ours.restarts > 0,
    ceiling: delay => {
      const { minBytes, maxWaitTimeInMs } = delay.spec.consumer
      return idleFor((minBytes ? maxWaitTimeInMs : 200) * delay.ours.restarts, delay)
    },
  },
  {
    name: 'rebalance',
    reason: 'a moving partition waits for a second round, and may have less than minBytes left for its new owner',
    when: ({ spec, phase }) => phase === 'backlog' && spec.second,
    ceiling: delay => {
      const { assigner, consumer, cluster, callbacks, listeners, run } = delay.spec
      // Members learn of a round from a heartbeat, after a quarter of the time since the last one. Stock learns of it
      // seconds later, so it may finish the backlog first, and its time then lacks a round that the package's includes.
      const hasMoreRounds = assigner === 'cooperative' || delay.ours.rounds > delay.stock.rounds
      // The time between two rounds includes onPartitionsRevoked, which the measured durations leave out.
      const heartbeatMs = hasMoreRounds ? Math.min(1000, (delay.ours.ms + (callbacks.revoked ?? 0)) / 4) : 0
      const fetchMs = consumer.minBytes ? consumer.maxWaitTimeInMs : 0
      // An eager round, or the event of a listener, gives all running handlers 3 s. Stock interrupts them at its next
      // heartbeat, which may be due at once.
      const hasListeners = Object.keys(listeners).length > 0
      const graceMs = assigner !== 'cooperative' || hasListeners ? Math.min(3000, delay.ours.drainMs) : 0
      // A listener has 300 ms to commit a position that no handler has committed, such as one after a marker.
      const listenerMs = hasListeners && !run.autoCommit ? 300 : 0
      return idleFor(heartbeatMs + fetchMs + graceMs + listenerMs + 25 + 16 * cluster.latency, delay)
    },
  },
  {
    name: 'handler errors',
    reason:
      "an attempt may just miss the end of an outage, and kafkajs' back-off has grown to the outage's length by then",
    when: ({ spec, phase }) => spec.outage && (phase === 'backlog' || phase === 'traffic'),
    ceiling: delay => {
      const { outage, consumer } = delay.spec
      // The outage begins at another record than with stock, so it may leave less than minBytes of a partition.
      const fetchMs = consumer.minBytes ? consumer.maxWaitTimeInMs : 0
      return idleFor((outage ? outage.ms : 0) + consumer.retry.initialRetryTime + fetchMs, delay)
    },
  },
  {
    name: 'assignment',
    reason: 'one member may handle two batches in sequence that two stock members handle in parallel',
    when: ({ phase, hasOtherAssignment }) => phase === 'traffic' && hasOtherAssignment,
    ceiling: ({ spec, stock }) => ({ ms: withNoise(spec, stock.ms + spec.handlerMs) }),
  },
]

/**
 * `offset` is a partition's committed offset. `toEnd` is 0 if no record follows it, else its distance from the end.
 * `unread` is the same, but without a committed offset it counts from where a new group would have started.
 */
export interface OtherCommit extends Measured<{ offset: number; toEnd: number; unread: number; moved: number }> {
  partition: PartitionSpec
}

export const otherCommits: Allowance<OtherCommit>[] = [
  {
    name: 'no skipped records',
    reason: 'the package commits the end of the log where it has started there, or has found no record before it',
    when: ({ spec, stock, partition }) =>
      stock.offset < 0 && spec.run.autoCommit && (!spec.consumer.fromBeginning || partition.committed >= 0),
    ceiling: () => ({ toEnd: 0 }),
  },
  {
    name: 'no skipped records',
    reason: 'if retention has deleted the committed offset, stock overwrites it with -1 or -2 even without autoCommit',
    when: ({ stock, partition }) =>
      stock.offset < 0 && partition.committed >= 0 && partition.committed < partition.start,
    ceiling: () => ({ moved: 0 }),
  },
  {
    name: 'prefetch',
    reason: 'whether a commit of all records also covers a transaction marker depends on where a fetched batch ends',
    when: ({ stock }) => stock.toEnd === 0,
    ceiling: () => ({ toEnd: 0 }),
  },
  {
    name: 'prefetch',
    reason: "a position that has passed no record is committed only if another partition's handler commits afterwards",
    when: ({ spec, stock }) => stock.unread === 0 && (spec.commits === 'uncommitted' || spec.run.autoCommit),
    // With autoCommit that holds only for stock. The package commits such a position at once.
    ceiling: ({ spec }) => (spec.run.autoCommit ? { toEnd: 0 } : { unread: 0 }),
  },
]

export const otherBatchCounts: Allowance<Measured<{ batches: number; handlerMs: number }>>[] = [
  {
    name: 'prefetch',
    reason: 'a Fetch that is sent earlier may return each produced batch by itself',
    when: () => true,
    ceiling: ({ spec, stock }) => ({ batches: stock.batches + producedBatches(spec) }),
  },
  {
    name: 'turns',
    reason: 'each turn of 100 ms has its own batch events',
    when: ({ spec }) => spec.handler === 'message',
    ceiling: ({ spec, stock, ours }) => ({ batches: stock.batches + producedBatches(spec) + ours.handlerMs / 100 }),
  },
]

const producedBatches = ({ partitions }: Spec) => sum(partitions.map(p => p.backlog.length + p.traffic.length))

/** `events` counts the REBALANCING and GROUP_JOIN events of one service, and `rounds` the group's rounds. */
export const otherRebalanceEvents: Allowance<Measured<{ events: number; rounds: number }>>[] = [
  {
    name: 'rebalance',
    reason: 'adding a member takes a second round',
    when: ({ spec }) => spec.second,
    ceiling: ({ stock }) => ({ events: stock.events + 2 }),
  },
  {
    name: 'rebalance',
    reason: 'moving partitions do not wait for a slow handler of another, so each may have a round of its own',
    when: ({ spec }) => spec.second && spec.assigner === 'cooperative',
    ceiling: ({ spec, stock, ours }) => ({
      events: stock.events + 2 * (ours.rounds - stock.rounds),
      rounds: stock.rounds + Math.floor(spec.partitions.length / 2),
    }),
  },
]
