import { now } from '../../../support/timing'
import type { Partition } from '../../group/partitions'
import type { Commits } from '../commits/commits'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { Reset } from './cursor'
import { known } from './known-log'

/**
 * How long a service has to choose a partition's start offset by a seek or a commit, counted from the first GROUP_JOIN
 * event that lists the partition. After this time, the start is called *settled*. It is a fixed time because the
 * package cannot tell when an async listener, or the code after `await consumer.run()`, has finished.
 */
export const chooseStartMs = 5000

/** The offset with which a service seeks to Kafka's "latest". The only other negative one is -2, "earliest". */
const seekToLatest = -1n

/**
 * Decides at which offset reading starts. The first of these that applies is used:
 * 1. the offset that the service seeks to;
 * 2. the group's committed offset, as it is after `onPartitionsAssigned`;
 * 3. the start of the log, with `fromBeginning`, or if the partition was recently added to its topic;
 * 4. the end of the log, as it was when the partition was assigned.
 *
 * If the member gives up a partition that has no committed offset, `releasing()` may commit the start offset for the
 * next owner. docs/maintainers/offsets.md explains the consequences for a service.
 */
export class Starts {
  /** The end of each log while its partition waited for `onPartitionsAssigned`; null if the group had an offset then. */
  private readonly endsAtAssignment = new WeakMap<PartitionState, bigint | null>()
  /** When a GROUP_JOIN event first listed each partition, by `now()`. */
  private readonly listedAt = new WeakMap<Partition, number>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
  ) {}

  // ---- At the assignment

  /**
   * Whether the partition may start at the end of its log, and that offset has yet to be looked up. Records that are
   * produced before the lookup are skipped. So the lookup is sent without waiting for `onPartitionsAssigned`, and
   * `consumer.run()` waits for the response.
   */
  needsLogEnd(state: PartitionState): boolean {
    return this.startsAtEnd(state) && state.cursor.lookup !== null && !this.endsAtAssignment.has(state)
  }

  /**
   * Handles a committed offset that was requested while `onPartitionsAssigned` was running. The callback may still
   * commit, so the committed offset is read again after the callback.
   */
  committedFoundEarly(state: PartitionState, committed: bigint | null): void {
    if (committed === null) state.cursor.logEndNeeded()
    else this.endsAtAssignment.set(state, null)
  }

  logEndFound(state: PartitionState, end: bigint): void {
    this.endsAtAssignment.set(state, end)
    state.cursor.logEndNoted()
  }

  committedFound(state: PartitionState, committed: bigint | null): void {
    const end = this.endsAtAssignment.get(state) ?? null
    if (committed !== null) {
      state.committed.foundAtAssignment(committed)
      state.cursor.startFound(committed)
    } else if (!this.startsAtEnd(state)) state.cursor.startFound('earliest')
    else if (end === null) state.cursor.startFound('latest')
    else this.resetTo(state, end)
  }

  /**
   * Handles the response to an offset reset. `offsetOf` returns the log's start or end, or throws the leader's error.
   */
  resetAnswered(state: PartitionState, offsetOf: (end: 'earliest' | 'latest') => bigint): void {
    const { cursor } = state
    if (cursor.lookup === 'zero') cursor.startFound(offsetOf('earliest') === 0n ? 'earliest' : 'latest')
    this.resetTo(state, known(offsetOf(cursor.lookup === 'earliest' ? 'earliest' : 'latest')))
  }

  private resetTo(state: PartitionState, offset: bigint): void {
    state.cursor.startFound(offset)
    this.commits.wasReset(state)
  }

  private startsAtEnd({ topic, partition }: PartitionState): boolean {
    return !this.run.service.fromBeginning(topic) && !partition.wasAdded
  }

  // ---- At a seek

  /**
   * Translates the offset of a seek into an offset or an offset reset. For -1 and -2, the result depends on
   * `fromBeginning` and `autoCommit`, as in kafkajs. Services that have no stored offset seek to -1, so always treating
   * -1 as "latest" could skip records.
   */
  targetOfSeek({ topic }: PartitionState, offset: bigint): bigint | Reset {
    const { service } = this.run
    if (offset >= 0n) return offset
    if (service.fromBeginning(topic)) return 'earliest'
    if (service.autoCommit) return 'latest'
    return offset === seekToLatest ? 'zero' : 'earliest'
  }

  /**
   * Like `targetOfSeek()`, for a seek that is still pending when the member gives up the partition. No time is left for
   * an offset lookup then, so this returns null if the target would need one.
   */
  targetOfLastSeek({ topic }: PartitionState, offset: bigint): bigint | null {
    if (offset >= 0n) return offset
    // If retention has deleted offset 0, the next owner resets its position to the start of the log.
    return this.run.service.fromBeginning(topic) ? 0n : null
  }

  // ---- When the member gives up a partition

  /** Notes that a GROUP_JOIN event lists these partitions. */
  listed(partitions: readonly Partition[]): void {
    for (const partition of partitions) if (!this.listedAt.has(partition)) this.listedAt.set(partition, now())
  }

  /**
   * Yields the promises that the caller has to await, one after the other, before it calls `releasing()`. They delay
   * giving up a partition until its start is settled (see `chooseStartMs`), so that the start offset can be committed.
   * Usually nothing is yielded.
   */
  *waitsUntilSettled(states: readonly PartitionState[]): Iterable<Promise<void>> {
    const { membership } = this.run
    // In an eager rebalance, the member cannot rejoin until this wait has ended, and `onPartitionsRevoked` may take
    // half of `rebalanceTimeout` too. So the wait is limited to a quarter.
    const deadline = now() + membership.config.rebalanceTimeout / 4
    for (const state of states)
      while (this.settlesAt(state) <= deadline && this.isWorthWaitingFor(state) && this.needsCommitAfterRefresh(state))
        yield membership.changed.wait(this.settlesAt(state) - now())
  }

  /**
   * Commits the start offset of a partition that the member gives up, if the group has no committed offset. Otherwise,
   * with `fromBeginning: false`, the next owner would start at the log's end and skip the records produced meanwhile.
   *
   * Nothing is committed before the start is settled (see `chooseStartMs`). Some services seek only if the group has no
   * committed offset, and this commit, which stock kafkajs does not make, would keep them from seeking.
   */
  releasing(state: PartitionState): void {
    if (!this.isSettled(state) || !this.needsCommitAfterRefresh(state)) return
    const { cursor } = state
    const start = cursor.isInitializing ? (this.endsAtAssignment.get(state) ?? null) : cursor.position
    // A lookup that is still in flight must not choose another start after this.
    if (cursor.isInitializing) cursor.abandoned()
    if (start !== null) this.commits.addAutoCommit(state, start)
  }

  /**
   * Whether giving up the partition now could skip fetched records. Stock kafkajs would handle those records before it
   * rejoins. A stopping consumer does not wait, so it can skip records that kafkajs would have handled.
   */
  private isWorthWaitingFor(state: PartitionState): boolean {
    return !this.run.isStopped && !state.buffer.isEmpty && !this.isSettled(state)
  }

  /** Whether the next owner would start at the log's end, and `autoCommit` allows a commit that prevents it. */
  private needsCommitAfterRefresh(state: PartitionState): boolean {
    const { service } = this.run
    if (state.partition.phase === 'gone' || !service.autoCommit || service.fromBeginning(state.topic)) return false
    return this.commits.refreshed(state).offset === null && !this.commits.isPending(state)
  }

  /** Whether the service's time to choose the start offset, by a seek or a commit, is over (see `chooseStartMs`). */
  private isSettled(state: PartitionState): boolean {
    return now() >= this.settlesAt(state)
  }

  /**
   * When the service's time to choose the start offset ends, by `now()`. Infinity until `onPartitionsAssigned` has
   * succeeded and a GROUP_JOIN event has listed the partition.
   */
  private settlesAt({ partition }: PartitionState): number {
    const listedAt = this.listedAt.get(partition)
    return partition.wasActivated && listedAt !== undefined ? listedAt + chooseStartMs : Number.POSITIVE_INFINITY
  }
}
