import { now } from '../../support/timing'
import type { Partition } from '../group/partitions'
import type { Obstacles } from '../records/handling/obstacles'

/**
 * Measures the stall of a consumer whose handler fails in one partition after another. The consumer is stalled from
 * when two partitions have failed with no progress in between, until any handler makes progress.
 *
 * `FailingPartition` is not enough for that, because it begins at a partition's second error. Partitions take turns, so
 * if each call ends in a timeout, that error comes only after minutes. This class misses a handler that calls
 * `heartbeat()` in each failing call, because that is progress.
 */
export class FailingHandler {
  /** When the stall began, by `now()`; null if there is none. */
  since: number | null = null
  /** The partitions that have records to handle. */
  waiting: readonly Partition[] = []
  /** The latest error. It is kept here, because a restart forgets the error. */
  lastFailure: { readonly at: number; readonly error?: unknown } = { at: 0 }
  /** The highest `lastWorkAt` so far. That value falls when a call throws after its progress, and at a restart. */
  private workedAt = 0
  /** The names of the partitions that have failed since `workedAt`, including those that have moved away. */
  private readonly failed = new Set<string>()

  update(held: readonly Partition[], obstacles: Pick<Obstacles, 'lastWorkAt' | 'failureOf' | 'retryOf'>): void {
    if (obstacles.lastWorkAt > this.workedAt) {
      this.workedAt = obstacles.lastWorkAt
      this.failed.clear()
      this.since = null
    }
    for (const partition of held) {
      const failure = obstacles.failureOf(partition)
      if (failure && failure.at > this.lastFailure.at) this.lastFailure = failure
      if (!obstacles.retryOf(partition)) this.failed.delete(partition.name)
      else if (failure && failure.at > this.workedAt) this.failed.add(partition.name)
    }
    // With nothing left to retry, as after a pause, the progress that ends the stall might never come.
    this.waiting = held.filter(partition => obstacles.retryOf(partition))
    if (this.waiting.length === 0) this.failed.clear()
    if (this.failed.size === 0) this.since = null
    else if (this.failed.size >= 2) this.since ??= now()
  }
}
