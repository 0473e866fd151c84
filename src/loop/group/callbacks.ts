import type { GroupConfig } from '../../cluster/requests'
import type { AssignorOptions, PartitionsCallbackName, PartitionsEvent } from '../../options'
import { namesOf, partitionsByTopic } from '../../planner/partition-lists'
import type { PartitionList } from '../../protocol'
import type { Reporter } from '../../report/reporter'
import { callService } from '../../report/service-calls'
import { timers } from '../../support/timing'
import type { AssignedCalls } from './assigned-calls'
import { leaseOf } from './lease'

/**
 * How long a rebalance, and the next callback in the queue, wait for a partition callback. An eager member does not
 * rejoin while it waits. So the limit has to be below the time for which the coordinator waits for that member, or the
 * member would be removed from the group. `onPartitionsLost` waits no longer for running handlers either. A slower one
 * learns of the loss from `heartbeat()` and `isStale()`.
 */
export const callbackTimeoutOf = (config: GroupConfig): number => leaseOf(config) / 2

/** The partitions, member id and generation that are passed to a partition callback. */
export interface PartitionsChange extends Pick<PartitionsEvent, 'memberId' | 'generation'> {
  readonly partitions: readonly PartitionList[]
}

/** Calls the application's callbacks. If one throws or times out, that is logged, and the next callback may start. */
export class Callbacks {
  options: AssignorOptions = {}
  /** Each partition callback is chained to this, so it starts only after the one before has ended or timed out. */
  private queue: Promise<void> = Promise.resolve()
  private spentMs = { revoke: 0, assign: 0 }

  constructor(
    private readonly reporter: Pick<Reporter, 'groupId' | 'callbackFailed' | 'callbackSlow'>,
    private readonly assignedCalls: Pick<AssignedCalls, 'add' | 'failed'>,
  ) {}

  get hasOnPartitionsAssigned(): boolean {
    return this.options.onPartitionsAssigned !== undefined
  }

  /**
   * Queues `onPartitionsRevoked` or `onPartitionsLost`, and resolves when the callback has finished or timed out. If
   * the application has not set that callback, nothing is queued, and `prepare` runs at once.
   *
   * @param prepare runs when the call reaches the front of the queue, and returns the partitions to pass to the
   * callback. If it returns no partitions, the callback is not called.
   */
  partitions(
    name: 'onPartitionsRevoked' | 'onPartitionsLost',
    timeoutMs: number,
    prepare: () => PartitionsChange | Promise<PartitionsChange>,
  ): Promise<unknown> {
    const callback = this.options[name]
    return this.enqueue(name, timeoutMs, prepare, callback && (event => callback(event)))
  }

  /**
   * Queues `onPartitionsAssigned`, as `partitions()` does for the other callbacks. But the result settles only when the
   * callback does, even after the timeout, because the callback may still have to seek or to load state. Before calling
   * this, wait for `AssignedCalls.earlierCall()` of each partition.
   */
  async assigned(timeoutMs: number, prepare: () => PartitionsChange): Promise<void> {
    const callback = this.options.onPartitionsAssigned
    if (!callback) return void prepare()
    let result: Promise<unknown> | undefined
    await this.enqueue('onPartitionsAssigned', timeoutMs, prepare, (event, change) => {
      result = (async () => callback(event))()
      this.assignedCalls.add(namesOf(change.partitions), timeoutMs, result)
      return result
    })
    await result?.catch(thrown => Promise.reject(this.assignedCalls.failed(thrown)))
  }

  private enqueue(
    name: PartitionsCallbackName,
    timeoutMs: number,
    prepare: () => PartitionsChange | Promise<PartitionsChange>,
    callback: ((event: PartitionsEvent, change: PartitionsChange) => unknown) | undefined,
  ): Promise<unknown> {
    if (!callback) return Promise.resolve(prepare())
    const called = this.queue.then(async () => {
      const change = await prepare()
      if (change.partitions.length === 0) return
      const event = { ...change, groupId: this.reporter.groupId, partitions: partitionsByTopic(change.partitions) }
      const start = timers.now()
      await callService(this.reporter, name, () => callback(event, change), timeoutMs)
      this.spentMs[name === 'onPartitionsAssigned' ? 'assign' : 'revoke'] += timers.now() - start
    })
    // If `prepare` throws, the caller gets the error and crashes the consumer. The queue has to keep working
    // afterwards.
    this.queue = called.catch(() => {})
    return called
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
}
