import { retriableError } from '../../../cluster/failures'
import type { FetchedPartition } from '../../../cluster/requests'

/** What a partition's leader reports of its log. */
export interface LogBounds {
  readonly start: bigint
  /** The end for this consumer. With `read_committed`, an open transaction keeps it below the high watermark. */
  readonly end: bigint
  readonly highWatermark: bigint
  /** Where the records of `KnownLog.epoch` end in the leader's log (KIP-320). Negative if the leader does not say. */
  readonly epochEnd: bigint
  /**
   * True if the leader is known to have a later epoch than `KnownLog.epoch`, which proves that there was an election.
   */
  readonly hasLaterEpoch?: boolean
  /** True if the log is known to be that of another topic with the same name. */
  readonly isRecreated?: boolean
}

/**
 * Remembers the leader and the leader epochs of a partition's fetched records, to detect log truncation. A replica that
 * becomes the leader in an unclean election may lack the last records, and then reuses their offsets for new records.
 * `PositionValidation` makes the check that this class asks for.
 *
 * If the same broker leads again, and its log has grown back to exactly the position, only the next record shows the
 * truncation. A topic that is recreated with the same leader and epoch goes unnoticed if its log reaches the position,
 * as in kafkajs.
 */
export class KnownLog {
  /** True if the log may have changed, until `checked()` is called. No fetched records may be used meanwhile. */
  needsCheck = false
  /** The leader epoch of the last fetched record batch; negative if there is none, or its format has no epochs. */
  epoch = -1
  /** The offset after the last fetched record batch. */
  private fetchedTo = -1n
  private newestEpoch = -1
  private leader: number | undefined
  private leaderEpoch = -1
  /** The leader with the highest epoch that the metadata have named. */
  private newestLeader = { nodeId: -1, epoch: -1 }
  private wasFetched = false
  private epochErrors = 0

  /**
   * Whether `nodeId`, the leader in the current metadata, differs from the last known leader. False if either is
   * unknown.
   */
  isNewLeader(nodeId: number | undefined): boolean {
    return nodeId !== undefined && this.leader !== undefined && nodeId !== this.leader
  }

  /** @param epoch the leader's epoch in the metadata; -1 if they have none */
  noteLeader(nodeId: number | undefined, epoch = -1): void {
    if (nodeId === undefined) return
    this.needsCheck ||= this.isNewLeader(nodeId) || (epoch >= 0 && epoch < this.leaderEpoch)
    this.leader = nodeId
    this.leaderEpoch = epoch
    if (epoch > this.newestLeader.epoch) this.newestLeader = { nodeId, epoch }
  }

  /**
   * The leader's epoch in the metadata, if it is too low for this log, as each election raises the epoch. Then the
   * metadata are stale, or the topic was recreated. Null otherwise.
   */
  get outdatedEpoch(): number | null {
    const { leader, leaderEpoch, newestLeader } = this
    const lowest = Math.max(this.epoch, newestLeader.epoch + (leader === newestLeader.nodeId ? 0 : 1))
    return leaderEpoch >= 0 && leaderEpoch < lowest ? leaderEpoch : null
  }

  /**
   * Records a Fetch response. Sets `needsCheck` in two cases:
   * - The response begins with records of a new leader epoch. The metadata may name the old leader for minutes, because
   *   that broker still serves Fetch requests as a follower, so no error causes a refresh.
   * - It is the partition's first response, and the log ends before the committed offset. If the service has sought to
   *   a valid offset, no OFFSET_OUT_OF_RANGE would reveal the invalid commit.
   */
  noteResponse({ firstEpoch, lastEpoch, nextOffset, highWatermark }: FetchedPartition, committed: bigint | null): void {
    const hasNewLeader = this.epoch >= 0 && firstEpoch > this.newestEpoch
    const isCommitBeyond = !this.wasFetched && committed !== null && committed > highWatermark && highWatermark >= 0n
    this.wasFetched = true
    this.newestEpoch = Math.max(this.newestEpoch, hasNewLeader ? firstEpoch : lastEpoch)
    this.needsCheck ||= hasNewLeader || isCommitBeyond
    if (this.needsCheck || nextOffset < 0n) return
    this.epoch = lastEpoch
    this.fetchedTo = nextOffset
  }

  /** Counts this partition's error in OffsetForLeaderEpoch, and returns how many there were since the last check. */
  countEpochError(): number {
    return ++this.epochErrors
  }

  /** Called when the leader has reported the log's bounds. */
  checked(isRecreated = false): void {
    this.needsCheck = false
    this.epochErrors = 0
    if (!isRecreated) return
    this.epoch = this.newestEpoch = -1
    this.fetchedTo = -1n
    this.newestLeader = { nodeId: this.leader!, epoch: this.leaderEpoch }
  }

  /** Whether `offset` is beyond the log's end, or follows fetched records that the log has lost since. */
  isCutOff(offset: bigint, { highWatermark, epochEnd, isRecreated }: LogBounds): boolean {
    return isRecreated || offset > highWatermark || this.hasLost(offset, epochEnd)
  }

  /** Whether the log has lost fetched records before `offset`. */
  hasLost(offset: bigint, epochEnd: LogBounds['epochEnd']): boolean {
    return epochEnd >= 0n && epochEnd < offset && offset <= this.fetchedTo
  }

  /** The offset at which a consumer at `position` has to continue. That is `position` itself if it is still valid. */
  resumeAt(position: bigint, log: LogBounds, fromBeginning: boolean): bigint {
    const { start, end, highWatermark, epochEnd, hasLaterEpoch } = log
    // If retention has deleted the offset, resume at the oldest record even with `fromBeginning: false`. A jump to the
    // end would also skip the records that still exist.
    // Every record of a recreated topic is unread too.
    if (position < start || log.isRecreated) return start
    if (!this.isCutOff(position, log)) return position
    // Unless an election explains a shorter log, it may be that of a recreated topic, in which every record is new.
    if (position > highWatermark && fromBeginning && !hasLaterEpoch) return start
    if (epochEnd < 0n || epochEnd >= this.fetchedTo || epochEnd > end) return end
    if (epochEnd < start) return start
    return epochEnd
  }
}

/** Returns an offset that a leader has reported. Throws a retriable error for -1: the leader does not know it yet. */
export function known(offset: bigint): bigint {
  if (offset < 0n) throw retriableError('The leader does not know the offset yet')
  return offset
}
