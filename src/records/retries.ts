import { isMembershipLost, isRebalancing, kindOf, retriableError } from '../cluster/failures'
import { describeError } from '../errors'
import { Condition, now } from '../timing'
import type { PartitionState, RunState } from './state'

/** The consecutive errors of one partition's handler. kafkajs' retrier counts them and sets the delays. */
class Streak {
  /** Reports this retry's outcome to the retrier. Null during a back-off, when the handler must not be called. */
  attempt: { resolve(): void; reject(error: unknown): void } | null = null
  /**
   * When the back-off before the second or a later retry ended. As in stock kafkajs, such a retry also awaits pending
   * fetches: until all brokers without a failing partition have returned records, or for `maxWaitTimeInMs`. Otherwise
   * retries would run out sooner, and a database outage that stock kafkajs survives could cause a crash.
   */
  awaitsFetchesSince = 0
  /** Set to true by a rebalance. The next error then begins a new streak, with a retry count of zero. */
  isForgiven = false
  /** True once kafkajs' retrier has given up on this streak. The consumer is then about to crash. */
  isOver = false

  constructor(public error: unknown) {}
}

/** Decides when to retry a partition whose handler, Fetch or offset lookup failed, and when to crash the consumer. */
export class Retries {
  private readonly streaks = new Map<PartitionState, Streak>()
  private readonly backoffEnded = new Condition()
  /** By broker id, when that broker last returned records. `Fetcher` writes it. */
  readonly receivedAt = new Map<number, number>()
  /** The earliest `receivedAt` among the brokers without a failing partition. */
  private othersReceivedAt = 0
  /** When the latest back-off after a failed request ends. */
  private retryAt = 0
  private isGivingUp = false

  constructor(private readonly run: RunState) {}

  update(): void {
    if (this.streaks.size === 0) return
    const others = this.run.brokersWithout([...this.streaks.keys()])
    this.othersReceivedAt = Math.min(...others.map(nodeId => this.receivedAt.get(nodeId) ?? 0))
  }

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
  }

  /**
   * Starts kafkajs' retrier at a partition's first error. The retrier wants to make each attempt itself, but only
   * `Workers` may call the handler. So the retrier gets a stand-in, `attempt`:
   * - The first call rejects with the error that has already happened.
   * - Each later call lets a worker run the handler again. `failed()` or `endStreak()` then settles the call's promise.
   */
  private beginStreak(state: PartitionState, error: unknown): void {
    const streak = new Streak(error)
    this.streaks.set(state, streak)
    let attempts = 0
    const attempt = () =>
      new Promise<void>((resolve, reject) => {
        if (attempts++ === 0) return reject(error)
        streak.attempt = { resolve, reject }
        if (attempts > 2) streak.awaitsFetchesSince = now()
        this.backoffEnded.notify()
        this.run.wake(state)
      })
    this.run.service.retry(attempt).catch(final => this.giveUp(streak, final))
  }

  /**
   * Crashes the consumer after the retrier gives up on one partition. If the error was retried, this first waits until
   * the other failing partitions end their back-off. Back-offs are random, so among many partitions one runs out of
   * retries early. Without the wait, a consumer with many partitions would crash sooner in an outage than one with few.
   */
  private async giveUp(streak: Streak, error: { retryCount?: number }): Promise<void> {
    streak.isOver = true
    this.backoffEnded.notify()
    if (error.retryCount && this.isGivingUp) return
    this.isGivingUp = true
    const all = [...this.streaks.values()]
    while (error.retryCount && all.some(({ attempt, isOver }) => !attempt && !isOver)) await this.backoffEnded.wait()
    this.run.crash(error)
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

  isBackingOff(state: PartitionState): boolean {
    const streak = this.streaks.get(state)
    if (!streak) return false
    const since = streak.awaitsFetchesSince
    const isAwaiting = this.othersReceivedAt < since
    return !streak.attempt || (isAwaiting && !this.run.isDueOrWake(since + this.run.service.fetch.maxWaitTime))
  }

  /** The last error of the partition's handler; undefined if the handler has succeeded since, or has never failed. */
  errorOf(state: PartitionState): unknown {
    return this.streaks.get(state)?.error
  }
}
