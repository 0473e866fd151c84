import type { AssignedCalls } from '../group/assigned-calls'
import { now } from '../timing'

/** The least time between two restarts, which doubles up to kafkajs' default `maxRetryTime`. */
const apartMs = { first: 1000, max: 30_000 }
/** After this time without a crash it starts afresh. A success says little: one partition may be the cause. */
const forgetMs = 300_000

/**
 * Keeps the restarts apart while one consumer's `onPartitionsAssigned` crashes it. Each costs two rebalances, and with
 * few `retries` they would be a storm: unlike a handler, the callback need not wait for a record before it fails.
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
