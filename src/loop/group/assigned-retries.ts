import { groupBy } from '../../support/lists'
import type { Group } from './group'
import type { PartitionConsumer } from './member-interfaces'
import { isKept, type Partition } from './partitions'

/**
 * Retries `onPartitionsAssigned` after it has thrown. The error does not say which partition caused it. So the first
 * retry is for a single unit (a partition, or a set of co-partitioned partitions), and each success doubles the number
 * of units in the next retry.
 *
 * `pause()` holds no retry back. A partition that hangs holds up the others of its call. If the service's timeout for a
 * whole call is too short for two partitions, every other call fails.
 */
export class AssignedRetries {
  private readonly failedBefore = new WeakSet<Partition>()
  /** The units whose back-off has ended, and that wait for their retry. The first has waited longest. */
  private dueUnits: (readonly Partition[])[] = []
  /** How many units the next retry may have. */
  private size = 1
  private isRetrying = false

  /**
   * @param accept calls `onPartitionsAssigned` for the given partitions, and resolves after it has reported the outcome
   * to `succeeded()` or `failed()`
   */
  constructor(
    private readonly group: Pick<Group, 'callbacks' | 'assignedCalls' | 'subscription' | 'inBackground'>,
    private readonly consumer: Pick<PartitionConsumer, 'backOff'>,
    private readonly accept: (partitions: readonly Partition[]) => Promise<void>,
  ) {}

  /** Whether `onPartitionsAssigned` has thrown in a call that included this partition. */
  hasFailed(partition: Partition): boolean {
    return this.failedBefore.has(partition)
  }

  succeeded(): void {
    this.size *= 2
  }

  failed(partitions: readonly Partition[], error: unknown): void {
    const { subscription, inBackground } = this.group
    this.size = 1
    const units = groupBy(partitions.filter(isKept), subscription.unitOf)
    // A retry with several units may have failed only because it had too many. So that failure does not count against
    // the `retries` of these units.
    const isAttempt = units.size === 1 || !partitions.some(partition => this.hasFailed(partition))
    for (const unit of units.values()) inBackground(() => this.retry(unit, error, isAttempt))
  }

  private async retry(unit: readonly Partition[], error: unknown, isAttempt: boolean): Promise<void> {
    for (const partition of unit) this.failedBefore.add(partition)
    if (isAttempt) await Promise.all(unit.map(partition => this.consumer.backOff(partition, error)))
    this.dueUnits.push(unit)
    if (!this.isRetrying) await this.retryDueUnits()
  }

  /** Queues one retry at a time, so that a revocation or a stop has to wait for at most one retry. */
  private async retryDueUnits(): Promise<void> {
    const { callbacks, assignedCalls } = this.group
    this.isRetrying = true
    while (this.dueUnits.length > 0) {
      this.dueUnits = this.dueUnits.filter(unit => unit.some(isKept))
      const due = this.dueUnits.splice(0, this.size).flat().filter(isKept)
      const accepted = this.accept(due)
      await callbacks.finished()
      // Wait for the outcome, which decides the size of the next retry. But a call that is still running here has timed
      // out, and must not delay the other retries.
      if (!due.some(({ name }) => assignedCalls.earlierCall(name))) await accepted
    }
    this.isRetrying = false
  }
}
