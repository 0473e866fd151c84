// The ways in which the package may differ from stock kafkajs. Any other difference fails a differential test.
import type { Admitted } from './services/causes'
import { has, readsFromBeginning, type Spec } from './services/choices'

/** The deliberate differences. A script names one as its `difference`, and its `expect` is then the ceiling. */
export const deliberate = {
  rebalance: 'kept partitions continue at their position, and a partition that moves waits for a second round',
  'lowest partitions': 'a member keeps its lowest partition numbers, in every topic',
  prefetch: 'records are fetched while handlers work, so batches end elsewhere',
  turns: 'eachMessage switches to a waiting partition after 100 ms',
  'handler errors': 'only the failing partition backs off, and only consecutive errors count',
  heartbeats: 'heartbeats are sent in the background, and maxPollIntervalMs limits a handler',
  'early return': 'a batch that its handler has left early is not resolved',
  'no skipped records': 'a consumer never jumps to the end of the log, except where it starts a group',
  seek: 'a seek takes effect at once, and commits a real offset or none',
  commits: 'commitOffsets() works during a stop, and waits for the end of a rebalance',
  pause: 'pause() also holds back the batches that are fetched already',
  'hand-over': 'a member of a new version gets its partitions when an old one stops',
  restarts: 'a process that restarts after a crash takes its partitions back at once',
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
 * `offset` is a partition's committed offset. `toEnd` is 0 if no record follows it, else its distance from the end.
 * `unread` is the same, but without a committed offset it counts from where a new group would have started.
 */
export interface OtherCommit extends Measured<{ offset: number; toEnd: number; unread: number; moved: number }> {
  /** The first offset of its log, and what the group had committed before the run. */
  partition: { start: number; committed: number }
}

export const otherCommits: Allowance<OtherCommit>[] = [
  {
    name: 'no skipped records',
    reason: 'the package commits the end of the log where it has started there, or has found no record before it',
    when: ({ spec, stock, partition }) =>
      stock.offset < 0 && spec.commits === 'auto' && (!readsFromBeginning(spec) || partition.committed >= 0),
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
    when: ({ spec, stock }) => stock.unread === 0 && (spec.commits === 'uncommitted' || spec.commits === 'auto'),
    // With autoCommit that holds only for stock. The package commits such a position at once.
    ceiling: ({ spec }) => (spec.commits === 'auto' ? { toEnd: 0 } : { unread: 0 }),
  },
]

export const otherBatchCounts: Allowance<Measured<{ batches: number; handlerMs: number; produced: number }>>[] = [
  {
    name: 'prefetch',
    reason: 'a Fetch that is sent earlier may return each produced batch by itself',
    when: () => true,
    ceiling: ({ stock }) => ({ batches: stock.batches + stock.produced }),
  },
  {
    name: 'turns',
    reason: 'each turn of 100 ms has its own batch events',
    when: ({ spec }) => spec.handler === 'eachMessage',
    ceiling: ({ stock, ours }) => ({ batches: stock.batches + stock.produced + ours.handlerMs / 100 }),
  },
]

/** `events` counts the REBALANCING and GROUP_JOIN events of one service, and `rounds` the group's rounds. */
export const otherRebalanceEvents: Allowance<Measured<{ events: number; rounds: number }>>[] = [
  {
    name: 'rebalance',
    reason: 'adding a member takes a second round',
    when: ({ spec }) => has(spec, 'join', 'deploy'),
    ceiling: ({ stock }) => ({ events: stock.events + 2 }),
  },
  {
    name: 'rebalance',
    reason: 'moving partitions do not wait for a slow handler of another, so each may have a round of its own',
    when: ({ spec }) => has(spec, 'join', 'deploy') && spec.assigner === 'cooperative',
    ceiling: ({ spec, stock, ours }) => ({
      events: stock.events + 2 * (ours.rounds - stock.rounds),
      rounds: stock.rounds + Math.floor((spec.partitions * spec.topics) / 2),
    }),
  },
]

/** The ceilings of the known costs that no random service has. `scripts/costs.ts` plays them. */
export const costs = {
  /** Times stock's fetched bytes. The loop fetches at once after `resume()`, where stock waits for its long poll. */
  delayTopicBytes: 9,
  /** Times stock's fetched bytes. A paused partition gives its prefetched records up if a backlog needs the room. */
  pausedQueueBytes: 1.5,
  /**
   * For twenty records in a row that a handler gives up at their third failure. Stock takes 39 to 152 s. This is an
   * exception to the floor: at a quicker pace, such a handler gives up more good records in an outage.
   */
  deadLettersMs: 220_000,
  /**
   * The least share of stock's records if each fifth commit takes 2 s, with a `heartbeatInterval` of 3 s and of 15 s.
   * This is an exception too: no record starts while a commit is overdue, so that a pod that is cut off repeats few.
   */
  slowCommitsShare: 0.9,
  slowCommitsShareAt15s: 0.75,
  /**
   * How many batches a stop may repeat if a pool does not resolve each record, and so seems to have left some behind.
   * This is an exception too: a pool that really has would otherwise lose them.
   */
  poolBatches: 1,
}

/** The services whose figures are admitted to be worse than with stock kafkajs. A ceiling is `[times stock's, plus]`. */
export const worseThanStock: Admitted[] = [
  { name: 'a seek drops prefetched records', ceilings: { fetchedKb: [1.5, 300] }, needs: { seeksBack: 'any' } },
  { name: "a handler's error drops prefetched records", ceilings: { fetchedKb: [1.6, 300] }, needs: { fails: 'any' } },
  {
    name: 'uncommitted records repeat for a listener',
    ceilings: { repeated: [1.3, 120] },
    needs: { listens: 'any', commits: 'any' },
  },
  {
    name: "a listener repeats all that a pod has read, if only onPartitionsAssigned seeks to the service's own offsets",
    ceilings: { repeated: [1.3, 250] },
    needs: { listens: 'any', commits: ['store'], usesCallbacks: 'any' },
  },
  {
    name: 'the records in a buffer or a queue repeat for a listener',
    ceilings: { repeated: [1.3, 600] },
    needs: { listens: 'any', defers: 'any' },
  },
  {
    name: 'a restarted pod reads at once, so one more owner repeats what is never committed',
    ceilings: { repeated: [2, 8] },
    needs: { commits: ['never'], event: ['kill'] },
  },
  {
    name: 'quiet partitions overtake a backlog',
    ceilings: { drainMs: [1.5, 300], meanDrainMs: [1.7, 300], longestWaitMs: [1.5, 1000] },
    needs: { backlogIn: 'any' },
  },
  {
    name: 'a move waits for the flush in onPartitionsRevoked',
    ceilings: { startMs: [1.3, 15_000], shareMs: [1.3, 15_000] },
    needs: { usesCallbacks: 'any', defers: 'any' },
  },
  {
    name: 'new records wait longer behind a backlog that a buffer gets in tiny fetches',
    ceilings: { meanWaitMs: [1.5, 100], othersWaitMs: [1.5, 100] },
    needs: { defers: ['buffer'], maxBytesPerPartition: 'any' },
  },
  {
    name: "a backlog's last records stay in a buffer that is rarely flushed, which stock's repeats would have filled",
    ceilings: { drainMs: [1.7, 300] },
    needs: { defers: ['buffer'], flushMs: [60_000], event: ['deploy'] },
  },
  {
    name: 'a hand-over makes both pods wait',
    ceilings: { startMs: [1.3, 5000], stopMs: [1, 8500] },
    needs: { handsOver: 'any' },
  },
  {
    name: "a stop waits for a batch that stock's rebalance would have ended",
    ceilings: { stopMs: [2, 2000] },
    needs: { handler: 'any', event: ['deploy'] },
  },
  {
    name: "a stop waits for a batch that the rebalance after a stock pod's CRASH would have ended",
    ceilings: { stopMs: [1.3, 45_000] },
    needs: { handler: 'any', fails: 'any', event: ['leave'] },
  },
]

/** Those that are worse off than with the last release, on purpose. A release empties this list. */
export const worseThanRelease: Admitted[] = [
  {
    name: 'a round that changes nothing brings no GROUP_JOIN to empty a paused queue, so a stop has more of it to write',
    ceilings: { stopMs: [2.4, 1000] },
    needs: { defers: ['queue'], commits: ['store'] },
  },
  {
    name: 'a pod that its listener used to leave paused now retries a failing partition, and so fetches it again',
    ceilings: { fetchedKb: [1.45, 300] },
    needs: { listens: ['commits and pauses'], fails: ['one partition'] },
  },
]
