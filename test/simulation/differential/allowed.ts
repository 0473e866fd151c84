// The ways in which the package may differ from stock kafkajs. Any other difference fails a differential test.
import type { Cause } from './services/causes'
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

/** The services whose figures are admitted to be worse than with stock kafkajs. */
export const worseThanStock: Cause[] = [
  { name: 'a seek drops prefetched records', figures: ['fetchedKb'], needs: { seeksBack: 'any' } },
  { name: "a handler's error drops prefetched records", figures: ['fetchedKb'], needs: { fails: 'any' } },
  {
    name: 'uncommitted records repeat for a listener',
    figures: ['repeated'],
    needs: { listens: 'any', commits: 'any' },
  },
  {
    name: 'quiet partitions overtake a backlog',
    figures: ['drainMs', 'meanDrainMs', 'longestWaitMs'],
    needs: { backlogIn: 'any' },
  },
  {
    name: 'a move waits for the flush in onPartitionsRevoked',
    figures: ['startMs', 'shareMs'],
    needs: { usesCallbacks: 'any', defers: 'any' },
  },
  {
    name: 'new records wait longer behind a backlog that a buffer gets in tiny fetches',
    figures: ['meanWaitMs', 'othersWaitMs'],
    needs: { defers: ['buffer'], maxBytesPerPartition: 'any' },
  },
  { name: 'a hand-over makes both pods wait', figures: ['startMs', 'stopMs'], needs: { handsOver: 'any' } },
  {
    name: "a stop waits for a batch that stock's rebalance would have ended",
    figures: ['stopMs'],
    needs: { handler: 'any', event: ['deploy'] },
  },
]

/** Those that are worse off than with the last release, on purpose. A release empties this list. */
export const worseThanRelease: Cause[] = [
  {
    name: 'without commits, a move repeats an added partition',
    figures: ['repeated'],
    needs: { commits: ['never', 'store'], event: ['grow'] },
  },
  {
    name: "a backlog keeps its buffer through a pause, and so goes before other partitions' newer records",
    figures: ['meanWaitMs', 'othersWaitMs'],
    needs: { defers: ['queue'], maxBytes: 'any' },
  },
  {
    name: 'the retry after a slow failure goes last, as with kafkajs',
    figures: ['drainMs', 'meanDrainMs', 'longestWaitMs'],
    needs: { failsAfterMs: 'any' },
  },
  {
    name: 'a service that pauses gets GROUP_JOIN after each round, and seeks there',
    figures: ['fetchedKb'],
    needs: { defers: ['queue'], commits: ['store'] },
  },
  {
    name: 'a service that pauses gets the events after each round, which repeat its uncommitted records',
    figures: ['repeated', 'drainMs', 'meanDrainMs', 'longestWaitMs', 'meanWaitMs', 'othersWaitMs', 'stopMs'],
    needs: { defers: ['queue'], listens: 'any' },
  },
  {
    name: 'a service that pauses gets the events after each round, and goes back to its own store there',
    figures: ['repeated'],
    needs: { pauses: 'any', listens: 'any', commits: ['store'] },
  },
  {
    name: 'a backlog that keeps its buffer through a pause is refilled in more requests',
    figures: ['requests', 'events'],
    needs: { pauses: 'any', maxBytes: 'any' },
  },
  {
    name: "workers at a threshold have kafkajs' pace, and no longer commit in a busy loop",
    figures: ['drainMs', 'meanDrainMs', 'longestWaitMs', 'meanWaitMs', 'othersWaitMs'],
    needs: { autoCommitThreshold: 'any', concurrency: 'any' },
  },
  {
    name: 'retries wait longer after a record that has failed twice',
    figures: ['drainMs', 'meanDrainMs', 'longestWaitMs', 'meanWaitMs', 'othersWaitMs'],
    needs: { fails: 'any', handler: ['all at once', '20 at once'] },
  },
  {
    name: 'a pod gets partitions from chunked batches sooner, and so is within a batch at the next event',
    figures: ['shareMs', 'stopMs'],
    needs: { handler: ['20 at once'], resolves: ['each step'], secondEvent: 'any' },
  },
  {
    name: 'records wait while the coordinator takes no commits',
    figures: ['drainMs', 'meanDrainMs', 'longestWaitMs', 'meanWaitMs', 'othersWaitMs'],
    needs: { event: ['broker crash', 'broker restart', 'coordinator', 'cut'] },
  },
]
