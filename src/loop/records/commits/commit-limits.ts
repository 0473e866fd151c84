import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { CommitQueue } from './commit-queue'

/**
 * Limits the handled records that the coordinator has yet to accept, because the partition's next owner would repeat
 * those. No record starts while the coordinator does not answer a commit, which in kafkajs blocks the heartbeats between
 * the records. With `autoCommit`, a refusal counts too, unless it is for a rebalance. `autoCommitThreshold` holds whenever
 * a commit is pending, as a silent coordinator looks like a quick one at first.
 */
export class CommitLimits {
  /** For each partition, at most how many of its resolved offsets are not accepted yet. Only with a threshold. */
  private readonly counts = new Map<PartitionState, number>()
  private total = 0
  private isWakeDue = false

  constructor(
    private readonly run: RunState,
    private readonly queue: CommitQueue,
    private readonly committedOffset: (state: PartitionState) => bigint,
  ) {}

  /** Called when the partition's position has changed, or the partition is gone. */
  recount(state: PartitionState): void {
    if (this.run.service.autoCommitThreshold == null) return
    const isCounted = state.partition.phase !== 'gone' && state.cursor.hasValidPosition
    const count = isCounted ? Math.max(0, Number(state.cursor.knownPosition - this.committedOffset(state))) : 0
    this.total += count - (this.counts.get(state) ?? 0)
    if (count > 0) this.counts.set(state, count)
    else this.counts.delete(state)
  }

  /**
   * Whether a handler may get further records. If not, its worker must not wait for the commit: a rebalance waits for
   * the workers, and the commit may need that rebalance.
   *
   * @param own the partition of the worker that asks; none for a worker that is idle
   */
  allowRecordsOrWake(own?: PartitionState): boolean {
    if (!this.areReached || this.hasWorkerLeft(own)) return true
    if (!this.isWakeDue) this.run.inBackground(() => this.wakeAtNextOutcome())
    return false
  }

  /** Whether the partition has to wait for its own commit. A worker that took it would have to give it up at once. */
  holdsBackOrWake(state: PartitionState): boolean {
    return Boolean(this.queue.latest(state.name)) && !this.allowRecordsOrWake(state)
  }

  /**
   * Whether a worker may go on although a limit is reached. In kafkajs, a pending commit blocks only the worker that
   * made it. Here workers do not wait, so each partition with a pending commit counts as one blocked worker.
   */
  private hasWorkerLeft(own: PartitionState | undefined): boolean {
    const { queue, run } = this
    if (queue.stall || (own && queue.latest(own.name))) return false
    return queue.names.filter(name => !run.turns.has(name)).length < run.idleWorkers + (own ? 1 : 0)
  }

  /**
   * Whether `eachMessage` has to resolve each record at once, because any record may reach a limit or make a commit
   * due. Otherwise only the passing of time, or a stall of the queue, can do that.
   */
  get needEachRecord(): boolean {
    const { service, membership } = this.run
    const commitsAtOnce = membership.handOver === 'leaving' || (service.autoCommitInterval ?? 1) <= 0
    return commitsAtOnce || service.autoCommitThreshold != null || this.queue.stall !== null
  }

  get areReached(): boolean {
    const { queue } = this
    if (queue.isEmpty) return false
    return (
      queue.stall === 'silence' || (this.run.service.autoCommit && (queue.stall === 'refusal' || this.isAtThreshold))
    )
  }

  get isAtThreshold(): boolean {
    const { autoCommitThreshold: threshold } = this.run.service
    if (threshold == null || !(this.total >= threshold)) return false
    // A commit or a transaction may have covered some of the offsets since they were counted.
    for (const state of this.counts.keys()) this.recount(state)
    return this.total >= threshold
  }

  private async wakeAtNextOutcome(): Promise<void> {
    this.isWakeDue = true
    await this.queue.changed.wait()
    this.isWakeDue = false
    this.run.wake()
  }
}
