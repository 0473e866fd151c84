import { type GroupConfig, leaseOf } from '../cluster/requests'
import { describeError } from '../errors'
import type { AssignorOptions, PartitionsEvent } from '../options'
import type { PartitionList } from '../protocol'
import type { RebalanceReport } from '../report/rebalance-report'
import type { Reporter } from '../report/reporter'
import { partitionsByTopic } from '../report/topics'
import { timers, within } from '../timing'

/** If the user's `onRebalance` callback has not finished after this time, a `callback-failed` error is logged. */
export const onRebalanceMs = 30_000

/**
 * How long a partition callback is awaited. An eager member joins no round during a callback. If that outlasted the
 * round, members would remove each other.
 */
export const callbackTimeoutOf = (config: GroupConfig): number => leaseOf(config) / 2

export type PartitionsCallbackName = 'onPartitionsAssigned' | 'onPartitionsRevoked' | 'onPartitionsLost'

/** What a partition callback is told. */
export interface PartitionsChange extends Pick<PartitionsEvent, 'memberId' | 'generation'> {
  readonly partitions: readonly PartitionList[]
}

/** Calls the service's callbacks. One that throws or takes too long is logged, and counts as finished. */
export class Callbacks {
  private options: AssignorOptions = {}
  /** Each partition callback is chained to this, so it starts only after the one before has ended or timed out. */
  private queue: Promise<void> = Promise.resolve()
  private spentMs = { revoke: 0, assign: 0 }

  constructor(private readonly reporter: Pick<Reporter, 'groupId' | 'callbackFailed'>) {}

  configure(options: AssignorOptions): void {
    this.options = options
  }

  /**
   * Queues a partition callback, and resolves when it has finished or timed out. `prepare` runs when the call's turn
   * has come, and says which partitions it is about; with none, the call is left out. A callback that the service has
   * not set takes no place in the queue, so its `prepare` runs at once.
   */
  partitions(
    name: PartitionsCallbackName,
    timeoutMs: number,
    prepare: () => PartitionsChange | Promise<PartitionsChange>,
  ): Promise<unknown> {
    const callback = this.options[name]
    if (!callback) return Promise.resolve(prepare())
    this.queue = this.queue.then(async () => {
      const change = await prepare()
      if (change.partitions.length === 0) return
      const event = { ...change, groupId: this.reporter.groupId, partitions: partitionsByTopic(change.partitions) }
      const start = timers.now()
      await this.call(name, () => callback(event), timeoutMs)
      this.spentMs[name === 'onPartitionsAssigned' ? 'assign' : 'revoke'] += timers.now() - start
    })
    return this.queue
  }

  /** Resolves when all partition callbacks that are queued by now have finished or timed out. */
  finished(): Promise<void> {
    return this.queue
  }

  /** The ms spent in the partition callbacks since the last call of this method. */
  takeSpentMs(): { revoke: number; assign: number } {
    const { spentMs } = this
    this.spentMs = { revoke: 0, assign: 0 }
    return spentMs
  }

  /** Calls `onRebalance`. Nothing waits for it. */
  rebalanced(report: RebalanceReport): void {
    const { onRebalance } = this.options
    if (onRebalance) void this.call('onRebalance', () => onRebalance(report), onRebalanceMs)
  }

  private async call(name: string, callback: () => unknown, timeoutMs: number): Promise<void> {
    let isCounted = false
    const failed = (what: string) => {
      this.reporter.callbackFailed(name, what, isCounted)
      isCounted = true
    }
    // The error is caught inside `run`, so that it is logged even if the callback rejects after the timeout.
    const run = async () => {
      try {
        await callback()
      } catch (error) {
        failed(`threw ${describeError(error)}`)
      }
      return true
    }
    if (!(await within(run(), timeoutMs))) failed(`did not finish within ${timeoutMs} ms; the group continues`)
  }
}
