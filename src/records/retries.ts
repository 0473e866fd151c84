import { isMembershipLost, isRebalancing, kindOf, retriableError } from '../cluster/failures'
import { describeError } from '../errors'
import { now } from '../timing'
import type { Attempt } from './service'
import type { PartitionState, RunState } from './state'

/** The consecutive errors of one partition's handler. kafkajs' retrier counts them and sets the delays. */
class Streak {
  /** Reports this retry's outcome to the retrier. Null during a back-off, when the handler must not be called. */
  attempt: { resolve(): void; reject(error: unknown): void } | null = null
  /** The earliest time, by `now()`, of that attempt. */
  dueAt = 0
  /** Set to true by a rebalance. The next error then begins a new streak, with a retry count of zero. */
  isForgiven = false
  /** Whether the handler has thrown again, even if a rebalance has reset the retry count in between. */
  isRepeated = false

  constructor(public error: unknown) {}
}

/** Decides when to retry a partition whose handler, Fetch or offset lookup failed, and when to crash the consumer. */
export class Retries {
  private readonly streaks = new Map<PartitionState, Streak>()
  /** When the latest back-off after a failed request ends. */
  private retryAt = 0
  /** By `retryCount`, the longest back-off that the retrier has drawn since no handler was failing. */
  private longestBackoffsMs: number[] = []

  constructor(private readonly run: RunState) {}

  /**
   * Backs the partition off after its offset lookup or Fetch has failed. It joins the back-off that is running, unless
   * that is much longer than its own, so that each broker gets the retries in one request.
   */
  requestFailed(state: PartitionState, error: unknown): void {
    if (!this.run.isRunning || state.partition.phase === 'gone') return
    try {
      const delayMs = state.backoff.failed(error)
      const remainingMs = this.retryAt - now()
      if (remainingMs <= 0 || remainingMs > 2 * delayMs) this.retryAt = now() + delayMs
      state.retryAt = this.retryAt
      void this.run.cluster.refresh([state])
    } catch {
      // `backoff.failed()` throws for a fatal error, or if the broker has denied access for too long. A denial crashes
      // the consumer. A fatal error is treated like an error of the handler.
      if (kindOf(error) === 'denied') this.run.crash(error)
      else if (!this.isBackingOff(state)) this.failed(state, error)
    }
  }

  /** Passes an error, usually the handler's, to kafkajs' retrier, which backs the partition off or gives up. */
  failed(state: PartitionState, thrown: unknown): void {
    if (!this.run.isRunning || state.partition.phase === 'gone') return
    // A handler can throw a group error such as ILLEGAL_GENERATION if it calls `transaction.sendOffsets()` during a
    // rebalance. Stock kafkajs then rejoins instead of crashing. To avoid a crash here, the error is made retriable.
    const error = isRebalancing(thrown) || isMembershipLost(thrown) ? retriableError(describeError(thrown)) : thrown
    const streak = this.streaks.get(state)
    if (streak && !streak.isForgiven) {
      streak.attempt?.reject(error)
      streak.attempt = null
      streak.error = error
    } else this.beginStreak(state, error)
    if (streak && error === thrown) this.streaks.get(state)!.isRepeated = true
  }

  /**
   * Starts kafkajs' retrier at a partition's first error. The retrier wants to make each attempt itself, but only
   * `Workers` may call the handler. So the retrier gets a stand-in, `attempt`:
   * - The first call rejects with the error that has already happened.
   * - Each later call lets a worker run the handler again. `failed()` or `endStreak()` then settles the call's promise.
   */
  private beginStreak(state: PartitionState, error: unknown): void {
    const streak = new Streak(error)
    if (this.streaks.size === 0) this.longestBackoffsMs = []
    this.streaks.set(state, streak)
    const { longestBackoffsMs } = this
    const backoffsMs: number[] = []
    const attempt: Attempt = (retryCount, backoffMs) =>
      new Promise<void>((resolve, reject) => {
        backoffsMs[retryCount] = backoffMs
        longestBackoffsMs[retryCount] = Math.max(backoffMs, longestBackoffsMs[retryCount] ?? 0)
        if (retryCount === 0) return reject(error)
        streak.attempt = { resolve, reject }
        // Stock kafkajs draws one random back-off for all partitions. The shortest of many would end the retries sooner.
        const shortfallMs = longestBackoffsMs[retryCount - 1]! - backoffsMs[retryCount - 1]!
        if (retryCount > 1) streak.dueAt = now() + Math.ceil(shortfallMs) + this.fetchWaitMs(retryCount)
        this.run.wake(state)
      })
    this.run.service.retry(attempt).catch(this.run.crash)
  }

  /**
   * In stock kafkajs each retry can wait `maxWaitTimeInMs` for other brokers, and retries must not run out sooner here.
   * The first retry is spared that wait, as most errors pass at once, and the second makes up for it.
   */
  private fetchWaitMs(retryCount: number): number {
    return (retryCount === 2 ? 2 : 1) * this.run.service.fetch.maxWaitTime
  }

  /** Called when the partition's handler has succeeded, or the member has given the partition up. */
  endStreak(state: PartitionState): void {
    this.streaks.get(state)?.attempt?.resolve()
    this.streaks.delete(state)
  }

  /**
   * Resets all retry counts after each rebalance round, like stock kafkajs. This matters when all members fail, say in
   * a database outage: the first crash causes a rebalance, which gives the others new retries before they crash too.
   */
  forgiveAll(): void {
    for (const streak of this.streaks.values()) streak.isForgiven = true
  }

  get keepsFailing(): boolean {
    return [...this.streaks.values()].some(({ isRepeated }) => isRepeated)
  }

  isBackingOff(state: PartitionState): boolean {
    const streak = this.streaks.get(state)
    return streak !== undefined && !(streak.attempt && this.run.isDueOrWake(streak.dueAt))
  }

  /** The last error of the partition's handler; undefined if the handler has succeeded since, or has never failed. */
  errorOf(state: PartitionState): unknown {
    return this.streaks.get(state)?.error
  }
}
