import { now } from '../../../support/timing'
import type { Partition } from '../../group/partitions'
import type { Commits } from '../commits/commits'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { Seeks } from './seeks'

/**
 * How long the handlers wait for an async listener to commit or seek. In kafkajs, the rebalance itself gives the
 * listener that time.
 */
export const listenerMs = 300
export const pollMs = 10
/**
 * How long a rewind waits for the coordinator to show an offset that the service has sent in a transaction. Kafka shows
 * the offset only when it has written the transaction's markers, which is a moment after `commit()` has resolved.
 * Nothing tells the consumer of an `abort()`, so the whole time passes before an aborted transaction is rewound.
 */
export const markerMs = 300
/**
 * How much longer a partition without a committed offset waits for a seek, if the service has called `seek()` before.
 * Such a service probably keeps its offsets in a database, and needs time for a query.
 */
export const ownOffsetMs = 2000
/**
 * With `fromBeginning: false`, a partition that still has no committed offset this long after its assignment is not
 * rewound. kafkajs would jump to the end of the log, so no service can rely on a rewind there. And a service that never
 * commits would get all its records again.
 */
export const firstCommitMs = 60_000

/**
 * Gives the listeners of REBALANCING and GROUP_JOIN the same guarantees as kafkajs: no handler runs during the events,
 * and uncommitted records are delivered again afterwards. So a listener may discard buffered records, commit, or seek.
 *
 * A *rewind* is that redelivery: without `autoCommit`, the position goes back to the committed offset.
 *
 * A partition is also rewound if its handler was interrupted after it had sent offsets in a transaction. The consumer
 * sees neither `commit()` nor `abort()`, so like kafkajs it goes on from the coordinator's offset. That rewind needs no
 * listener, also happens with `autoCommit`, and can move the position forward.
 */
export class Rewinds {
  /** When the rewinds that are under way stop waiting for a transaction's markers, by `now()`. */
  private markersDueAt = 0

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly seeks: Seeks,
  ) {}

  /**
   * Keeps new handler calls from starting until `announced()`, and resolves when the running calls have ended. A
   * running handler may be interrupted by its `heartbeat()` and roll back its work. So the caller has to call
   * `around()` next, which delivers those records again.
   */
  async finishCalls(): Promise<void> {
    const { run } = this
    for (const state of run.partitions.values()) state.awaitsEvents = true
    run.tellTurns()
    run.eventsDueAt = now()
    await run.handlersReturned()
    run.eventsDueAt = Number.POSITIVE_INFINITY
  }

  /**
   * Calls `emit` to emit the rebalance events, and gives the listeners up to `listenerMs`. Then rewinds each partition
   * that still has uncommitted records, unless a listener has called `seek()` for it.
   */
  async around(emit: () => Promise<void>): Promise<void> {
    const { run, commits, seeks } = this
    const states = [...run.partitions.values()]
    const isOpen = (state: PartitionState) =>
      !seeks.recent.has(state.name) && (state.hasUncommitted || (seeks.wasCalled && state.partition.phase === 'active'))
    seeks.recent.clear()
    // If a transaction has covered all handled records, a listener has nothing left to commit.
    const open = states.filter(
      state => isOpen(state) && (seeks.wasCalled || commits.committedOffset(state) !== state.cursor.position),
    )
    // `emit()` emits REBALANCING synchronously, and those listeners may still commit `uncommittedOffsets()`. Once
    // `isRewindDue` is set, that function returns no offsets.
    const emitted = emit()
    run.isRewindDue = !run.service.autoCommit
    await emitted
    const deadline = now() + listenerMs
    while (run.isRunning && now() < deadline && open.some(state => isOpen(state) || commits.isPending(state)))
      await run.membership.changed.wait(pollMs)
    this.markersDueAt = now() + markerMs
    for (const state of states)
      if ((state.hasUncommitted || state.committed.isInDoubt) && !seeks.recent.has(state.name)) this.rewind(state)
    run.isRewindDue = false
  }

  /** Lets the handlers start on these partitions, which the last GROUP_JOIN event has listed. */
  announced(partitions: ReadonlySet<Partition>): void {
    for (const state of this.run.partitions.values()) state.awaitsEvents = !partitions.has(state.partition)
    this.run.wake()
  }

  /**
   * Called at the end of a handler call whose `heartbeat()` has rejected, and whose records began at `from`. The handler
   * may have rolled back its uncommitted work, which has to be delivered again if this member keeps the partition.
   */
  interrupted(state: PartitionState, from: bigint, outcome: 'returned' | 'threw'): void {
    const { run, commits } = this
    const { phase } = state.partition
    // A transaction's offset for a lost partition may belong to the partition's next `PartitionState`.
    if (phase === 'gone') return
    commits.interrupted(state, from)
    // If rebalance events are due, `around()` rewinds after them, because a listener may still commit the records.
    if (state.awaitsEvents && phase === 'active') return
    if (outcome === 'threw' && !run.service.autoCommit) commits.rewindToCommitted(state, from)
    if (!state.committed.isInDoubt) return
    this.markersDueAt = now() + markerMs
    this.rewind(state)
  }

  /**
   * Starts a rewind with a lookup of the committed offset: only the coordinator knows what a transaction has committed.
   */
  private rewind(state: PartitionState): void {
    const expectsSeek = this.seeks.wasCalled && state.committed.offset === null
    state.cursor.rewindNeeded(expectsSeek ? now() + ownOffsetMs : 0)
  }

  /**
   * Ends a rewind: moves the position to the committed offset, or to where reading began if that is later. Repeats the
   * lookup instead while the coordinator may have yet to write a transaction's markers.
   */
  committedFound(state: PartitionState, committed: bigint | null): void {
    const { commits } = this
    // Ignore the coordinator's offset while a commit is pending. That commit is newer, and may be replacing an offset
    // that lies beyond the log's end.
    const isCurrent = !commits.isPending(state)
    if (isCurrent) {
      // The lookup is judged by when it was due, because even a late response may predate the transaction's markers.
      const isEarly = state.cursor.rewindDueAt < this.markersDueAt
      if (commits.refreshed(state).awaitsTransaction(committed) && isEarly) {
        state.cursor.rewindNeeded(now() + pollMs)
        return
      }
      state.committed.foundAtRewind(committed)
    }
    state.cursor.rewound(this.endOfRewind(state, committed))
    if (isCurrent) state.committed.rewound(state.cursor.knownPosition, committed)
  }

  /** The offset from which the partition goes on, or null to keep its position. */
  private endOfRewind(state: PartitionState, committed: bigint | null): bigint | null {
    if (state.committed.isInDoubt) return state.committed.endDoubt(state.cursor.knownPosition)
    const neverCommits = committed === null && now() - state.assignedAt > firstCommitMs
    const goesBack = !neverCommits || this.run.service.fromBeginning(state.topic)
    return goesBack ? state.firstUncommitted : null
  }
}
