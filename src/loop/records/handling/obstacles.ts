import { isUnstable, quotaExceeded } from '../../../cluster/failures'
import type { Partition } from '../../group/partitions'
import type { CommitLimits } from '../commits/commit-limits'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'

/** Why a partition is not being read. */
export interface Obstacle {
  /** A phrase for the log and for `status()`. */
  readonly reason: string
  /** The latest error behind the `reason`, if any. */
  readonly error?: unknown
  /** A value that changes whenever the partition makes progress. The health check compares it with the previous one. */
  readonly progress: unknown
}

/** How far a partition has got with its records, in the terms that matter after an error. Times are by `now()`. */
export interface Retry {
  /** How far the partition has got: see `positionOf`. */
  readonly position: bigint
  /** When the handler or `onPartitionsAssigned` last threw; null unless the partition keeps failing. */
  readonly failedAt: number | null
  /**
   * When the partition's handler, or one that the partition waits for, last made progress. Null if the partition waits
   * for something else, such as a back-off or a broker.
   */
  readonly workedAt: number | null
}

const waitsForWorker = 'it waits for the handlers of other partitions (see partitionsConsumedConcurrently)'

/** Tells why a partition is stalled, and how far its retries have got, for `status()` and the log. */
export class Obstacles {
  constructor(
    private readonly run: RunState,
    private readonly retries: Retries,
    private readonly limits: Pick<CommitLimits, 'areReached'>,
  ) {}

  /**
   * Why the partition may not be making progress; null if it is only paused, or has no known records. A running handler
   * always counts as an obstacle. The caller detects a stall by finding the same `progress` in consecutive calls.
   */
  obstacleOf({ name }: Partition): Obstacle | null {
    const state = this.run.partitions.get(name)
    const turn = this.run.turns.get(name)
    if (!state) return null
    const isFailing = this.isFailing(state)
    if (turn?.pendingCommits) return { reason: 'its handler waits for a commit', progress: turn.progressAt }
    if (turn?.pendingHeartbeats) return { reason: this.whyNoRecordStarts, progress: positionOf(state) }
    if (turn && !isFailing) return { reason: 'its handler makes no progress', progress: turn.progressAt }
    if (this.run.service.isPaused(state.partition)) return null
    const reason = state.partition.wasActivated ? 'its handler fails' : 'its onPartitionsAssigned fails'
    const error = this.retries.failureOf(state)?.error
    // A request's fatal error is retried like the handler's.
    const isOfRequest = error !== null && error === state.backoff.error
    const why = isFailing && !isOfRequest ? { reason, error } : this.whyNotRead(state)
    return why && { progress: positionOf(state), ...why }
  }

  /** Whether nothing but the handlers of other partitions keeps the partition's records from being handled. */
  waitsForTurn({ partition, isRepeated }: PartitionState): boolean {
    return !isRepeated && this.obstacleOf(partition)?.reason === waitsForWorker
  }

  /** Returns null if there can be nothing to retry, because the partition is paused or has no records left. */
  retryOf(partition: Partition): Retry | null {
    const state = this.run.partitions.get(partition.name)
    if (!state?.buffer.mayHaveRecords || this.run.service.isPaused(partition)) return null
    return {
      position: positionOf(state),
      failedAt: this.isFailing(state) ? this.retries.failureOf(state)!.failedAt : null,
      workedAt: this.workedAt(state),
    }
  }

  /** The last error of the partition's handler, and its time by `now()`. Null if the handler has succeeded since. */
  failureOf({ name, wasActivated }: Partition): { readonly at: number; readonly error: unknown } | null {
    const state = this.run.partitions.get(name)
    const failure = state && wasActivated && this.retries.failureOf(state)
    return failure ? { at: failure.failedAt, error: failure.error } : null
  }

  /** Whether errors hold the partition up. A single error of the handler is common, and does not count. */
  private isFailing(state: PartitionState): boolean {
    return state.partition.wasActivated ? this.retries.hasFailedTwice(state) : Boolean(this.retries.failureOf(state))
  }

  private workedAt(state: PartitionState): number | null {
    const turn = this.run.turns.get(state.name)
    // Once the partition has a worker, the progress of other handlers no longer helps it.
    if (turn) return Math.min(turn.progressAt, this.lastWorkAt)
    const reason = this.whyNotRead(state)?.reason ?? waitsForWorker
    return reason === waitsForWorker && !this.retries.failureOf(state)?.isBackingOff ? this.lastWorkAt : null
  }

  private get whyNoRecordStarts(): string {
    const { hasLease, hasContact } = this.run.membership
    if (hasLease) return 'no broker responds'
    return hasContact ? 'a rebalance takes longer than rebalanceTimeout' : 'the coordinator does not respond'
  }

  private whyNotRead(state: PartitionState): (Omit<Obstacle, 'progress'> & Partial<Obstacle>) | null {
    const { partition, backoff } = state
    const { buffer, lookup } = state.cursor
    const error = backoff.error ?? undefined
    const broker = this.run.brokerOf(state)
    if (!this.run.membership.mayConsume) return { reason: this.whyNoRecordStarts, progress: this.lastProgressAt }
    if (partition.phase === 'waiting') return { reason: 'onPartitionsAssigned has not returned' }
    if (partition.phase === 'draining')
      return { reason: 'its revocation waits for other handlers, a commit or onPartitionsRevoked' }
    if (state.isHeldBack)
      return {
        reason: 'it was assigned during handOver() with an old seek() pending: call disconnect(), or seek() again',
      }
    if (state.awaitsEvents) return { reason: 'its GROUP_JOIN event waits for the handlers of other partitions' }
    if (isUnstable(error)) return { reason: 'a transaction that has sent an offset for it has not ended' }
    if (lookup === 'committed' || lookup === 'rewind') return { reason: 'its committed offset cannot be read', error }
    if ((buffer.isEmpty || lookup) && broker === undefined) return { reason: 'it has no leader' }
    // Redpanda also throttles an idle consumer that shares its quota with others.
    if (error === quotaExceeded && !lookup && state.lag.records === 0) return null
    if (buffer.isEmpty && error === quotaExceeded)
      return { reason: `broker ${broker} throttles this client, which exceeds its quota` }
    if ((buffer.isEmpty && error) || lookup) return { reason: `it cannot be fetched from broker ${broker}`, error }
    if (buffer.isEmpty && !buffer.hasBacklog) return null
    if (this.limits.areReached) return { reason: 'it waits for a commit' }
    return { reason: waitsForWorker, progress: this.lastProgressAt }
  }

  /** When any handler last made progress. A partition that only waits for its turn in a backlog is not stalled. */
  private get lastProgressAt(): number {
    let at = this.run.handledAt
    for (const turn of this.run.turns.values()) at = Math.max(at, turn.progressAt)
    return at
  }

  /** Like `lastProgressAt`, but the start of a call does not count, because each call may run into a timeout. */
  get lastWorkAt(): number {
    let at = this.run.handledAt
    for (const { startedAt, progressAt } of this.run.turns.values())
      if (progressAt > startedAt) at = Math.max(at, progressAt)
    return at
  }
}

/**
 * The next offset to handle. The value is -2 until `onPartitionsAssigned` has succeeded, and then -1 until the offset
 * is known. So the callback's success is progress, and ends the stall that the callback has caused.
 */
const positionOf = ({ partition, cursor }: PartitionState): bigint =>
  partition.wasActivated ? (cursor.position ?? -1n) : -2n
