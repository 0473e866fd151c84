import { now } from '../support/timing'
import type { AssignedCalls } from './group/assigned-calls'

/** The minimum time between two restarts. It doubles with each crash, up to kafkajs' default `maxRetryTime`. */
const apartMs = { first: 1000, max: 30_000 }
/**
 * After this time without a crash, the delay starts again at `apartMs.first`. A successful call does not reset the
 * delay, because the callback may fail for only one partition.
 */
const forgetMs = 300_000

/**
 * Delays the restarts of a consumer whose `onPartitionsAssigned` keeps crashing it. Each restart costs two rebalances.
 * Unlike a handler, the callback can fail without waiting for a record, so with few `retries` the group would rebalance
 * constantly.
 */
export class CallbackCrashes {
  private count = 0
  private restartAt = Number.NEGATIVE_INFINITY

  constructor(private readonly assignedCalls: Pick<AssignedCalls, 'haveCaused'>) {}

  /** Called with the error of each CRASH event, just before kafkajs schedules the restart by its `retryTime`. */
  delayRestart(error: unknown): void {
    if (!this.assignedCalls.haveCaused(error)) return
    if (now() - this.restartAt > forgetMs) this.count = 0
    const earliest = this.restartAt + Math.min(apartMs.max, apartMs.first * 2 ** this.count++)
    const crash = error as { retryTime?: number }
    crash.retryTime = Math.max(crash.retryTime ?? 0, earliest - now())
    this.restartAt = now() + crash.retryTime
  }
}
