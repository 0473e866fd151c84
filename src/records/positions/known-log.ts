import { retriableError } from '../../cluster/failures'
import type { FetchedPartition } from '../../cluster/requests'

/** What a partition's leader reports of its log. */
export interface LogBounds {
  readonly start: bigint
  /** The end for this consumer. With `read_committed`, an open transaction keeps it below the high watermark. */
  readonly end: bigint
  readonly highWatermark: bigint
  /** Where the records of `KnownLog.epoch` end in the leader's log (KIP-320). Negative if the leader does not say. */
  readonly epochEnd: bigint
  /** True if the leader is known to have a later epoch than `KnownLog.epoch`, so that there has been an election. */
  readonly hasLaterEpoch?: boolean
}

/**
 * What a member has seen of one partition's log, to notice when that may no longer be true. A replica that becomes the
 * leader in an unclean election may lack the last records, and then gives their offsets to new ones.
 */
export class KnownLog {
  #needsCheck = false
  #epoch = -1
  /** The offset after the last fetched record batch. */
  private fetchedTo = -1n
  private newestEpoch = -1
  private leader: number | undefined
  private wasFetched = false
  private epochErrors = 0

  /** True from a sign that the log has changed until `checked()`. No fetched records may be used meanwhile. */
  get needsCheck(): boolean {
    return this.#needsCheck
  }

  /** The leader epoch of the last fetched record batch; negative if there is none, or its format has no epochs. */
  get epoch(): number {
    return this.#epoch
  }

  /** Whether the leader that the metadata name, if any, replaces the one that was last noted. */
  isNewLeader(nodeId: number | undefined): boolean {
    return nodeId !== undefined && this.leader !== undefined && nodeId !== this.leader
  }

  noteLeader(nodeId: number | undefined): void {
    this.#needsCheck ||= this.isNewLeader(nodeId)
    this.leader = nodeId ?? this.leader
  }

  /**
   * Notes a Fetch response. It calls for a check:
   * - if it begins with records of a new leader. The metadata may not tell for minutes, as any replica serves fetches;
   * - if it is the first, and the log ends before the committed offset. After a seek, no error would show that.
   */
  noteResponse({ firstEpoch, lastEpoch, nextOffset, highWatermark }: FetchedPartition, committed: bigint | null): void {
    const hasNewLeader = this.epoch >= 0 && firstEpoch > this.newestEpoch
    const isCommitBeyond = !this.wasFetched && committed !== null && committed > highWatermark && highWatermark >= 0n
    this.wasFetched = true
    this.newestEpoch = Math.max(this.newestEpoch, hasNewLeader ? firstEpoch : lastEpoch)
    this.#needsCheck ||= hasNewLeader || isCommitBeyond
    if (this.needsCheck || nextOffset < 0n) return
    this.#epoch = lastEpoch
    this.fetchedTo = nextOffset
  }

  /** Counts this partition's error in OffsetForLeaderEpoch, and returns how many there were since the last check. */
  countEpochError(): number {
    return ++this.epochErrors
  }

  /** Called when the leader has reported the log's bounds. */
  checked(): void {
    this.#needsCheck = false
    this.epochErrors = 0
  }

  /** Whether `offset` is beyond the log's end, or follows fetched records that the log has lost since. */
  isCutOff(offset: bigint, { highWatermark, epochEnd }: LogBounds): boolean {
    return offset > highWatermark || this.hasLost(offset, epochEnd)
  }

  /** Whether the log has lost fetched records before `offset`. */
  hasLost(offset: bigint, epochEnd: LogBounds['epochEnd']): boolean {
    return epochEnd >= 0n && epochEnd < offset && offset <= this.fetchedTo
  }

  /** Where a reader at `position` has to go on. */
  resumeAt(position: bigint, log: LogBounds, fromBeginning: boolean): bigint {
    const { start, end, highWatermark, epochEnd, hasLaterEpoch } = log
    // If retention has deleted the offset, resume at the oldest record even with `fromBeginning: false`. A jump to the
    // end would also skip the records that still exist.
    if (position < start) return start
    if (!this.isCutOff(position, log)) return position
    // Unless an election explains a shorter log, it may be that of a recreated topic, in which every record is new.
    if (position > highWatermark && fromBeginning && !hasLaterEpoch) return start
    if (epochEnd < 0n || epochEnd >= this.fetchedTo || epochEnd > end) return end
    if (epochEnd < start) return start
    return epochEnd
  }
}

/** Returns an offset that a leader has reported. Throws for -1, which it reports for one that it does not know yet. */
export function known(offset: bigint): bigint {
  if (offset < 0n) throw retriableError('The leader does not know the offset yet')
  return offset
}
