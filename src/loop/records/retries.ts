import { isMembershipLost, isRebalancing, kindOf, maxBackoffMs, retriableError } from '../../cluster/failures'
import { describeError } from '../../support/errors'
import { now } from '../../support/timing'
import type { PartitionState } from './partition-state'
import type { Cursor } from './positions/cursor'
import type { Attempt } from './service'
import type { RunState } from './state'

export type RetryRank = 'first' | 'last' | undefined

/** A call that takes this long to fail has probably run into a timeout, and so may its retry. */
export const slowFailureMs = 1000

/**
 * A series of consecutive errors of one partition's handler, or of its `onPartitionsAssigned`. kafkajs' retrier counts
 * the errors and sets the delays between the attempts.
 */
class Streak {
  /** Reports this retry's outcome to the retrier. Null during a back-off, when the handler must not be called. */
  attempt: { resolve(): void; reject(error: unknown): void } | null = null
  /** The earliest time of the next attempt, by `now()`. */
  dueAt = 0
  /** Whether each attempt waits `maxWaitTimeInMs` longer: see `postpone()` and `mayHaveGivenUp`. */
  isPostponed = false
  /** Whether the latest error came after `slowFailureMs`. */
  isSlow = false
  /** Set to true by a rebalance. The next error then begins a new streak, with a retry count of zero. */
  isForgiven = false
  /**
   * The position at the latest error, once the handler has failed at least twice in a row; null before that. Failures
   * on both sides of a rebalance count, although the rebalance resets the retry count.
   */
  repeated: Pick<Cursor, 'position'> | null = null
  /** Lets `onPartitionsAssigned` be called again; null if the errors are not that callback's. */
  callAgain: (() => void) | null = null
  /** When the latest error happened, by `now()`. */
  failedAt = now()

  constructor(public error: unknown) {}

  get isBackingOff(): boolean {
    return this.attempt === null || now() < this.dueAt
  }
}

/**
 * Decides when to retry a partition whose handler, `onPartitionsAssigned`, Fetch or offset lookup failed, and when to
 * crash the consumer.
 */
export class Retries {
  private readonly streaks = new Map<PartitionState, Streak>()
  /** When the latest back-off after a failed request ends. */
  private retryAt = 0
  /**
   * The partitions whose latest record has passed only after two errors or more. With quick retries, a handler that gives
   * up on a record would give up on every record of an outage. So the next record's retries are postponed.
   */
  private readonly mayHaveGivenUp = new WeakSet<PartitionState>()

  constructor(private readonly run: RunState) {}

  /**
   * Delays the partition's next request after its offset lookup or Fetch has failed. If other partitions are backing
   * off already, this partition is retried together with them, so that each broker gets one request. It gets a back-off
   * of its own only if theirs lasts more than twice as long as it needs.
   */
  requestFailed(state: PartitionState, error: unknown): void {
    if (this.run.isStopped || state.partition.phase === 'gone') return
    try {
      const delayMs = state.backoff.failed(error)
      const remainingMs = this.retryAt - now()
      if (remainingMs <= 0 || remainingMs > 2 * delayMs) this.retryAt = now() + delayMs
      state.backoff.retryAt = this.retryAt
      void this.run.cluster.refresh([state])
    } catch {
      // `backoff.failed()` throws for a fatal error, or if the broker has denied access for too long. A denial crashes
      // the consumer, and a fatal error is treated like an error of the handler. But until the loop has started and
      // `onPartitionsAssigned` has succeeded, the request is only retried.
      if (!this.run.isRunning || state.partition.phase === 'waiting') state.backoff.retryAt = now() + maxBackoffMs
      else if (kindOf(error) === 'denied') this.run.crash(error)
      else if (this.mayAttemptOrWake(state)) this.failed(state, error)
    }
  }

  /** Passes an error, usually the handler's, to kafkajs' retrier, which backs the partition off or gives up. */
  failed(state: PartitionState, thrown: unknown): void {
    if (!this.run.isRunning || state.partition.phase === 'gone') return
    // A handler can throw a group error such as ILLEGAL_GENERATION if it calls `transaction.sendOffsets()` during a
    // rebalance. kafkajs then rejoins instead of crashing. To avoid a crash here too, the error is made retriable.
    const error = isRebalancing(thrown) || isMembershipLost(thrown) ? retriableError(describeError(thrown)) : thrown
    const streak = this.streaks.get(state)
    if (streak && !streak.isForgiven) {
      streak.attempt?.reject(error)
      streak.attempt = null
      streak.error = error
      streak.failedAt = now()
    } else this.beginStreak(state, error)
    const current = this.streaks.get(state)!
    current.isSlow = now() - (this.run.turns.get(state.name)?.startedAt ?? now()) >= slowFailureMs
    if (streak && error === thrown) current.repeated = { position: state.cursor.position }
  }

  /** Like `failed()`, for an error of `onPartitionsAssigned`. Resolves when the callback may be called again. */
  callbackFailed(state: PartitionState, error: unknown): Promise<void> {
    this.failed(state, error)
    const streak = this.streaks.get(state)
    return streak ? new Promise(resolve => (streak.callAgain = resolve)) : Promise.resolve()
  }

  /**
   * Drives the retries of a failed `onPartitionsAssigned`: lets it be called again when the back-off has ended, and
   * resets the retry count once it has succeeded. For the handler, `Workers` does both.
   */
  update(state: PartitionState): void {
    const callAgain = this.streaks.get(state)?.callAgain
    if (!callAgain) return
    if (state.partition.wasActivated) this.endStreak(state)
    else if (this.mayAttemptOrWake(state)) callAgain()
  }

  /**
   * Starts kafkajs' retrier at a partition's first error. The retrier wants to make each attempt itself, but only
   * `Workers` may call the handler. So the retrier gets a stand-in, `attempt`:
   * - The first call rejects with the error that has already happened.
   * - Each later call lets a worker run the handler again. `failed()` or `endStreak()` then settles the call's promise.
   */
  private beginStreak(state: PartitionState, error: unknown): void {
    const streak = new Streak(error)
    streak.isPostponed = this.mayHaveGivenUp.has(state)
    this.streaks.set(state, streak)
    let retries = 0
    const attempt: Attempt = retryCount => {
      retries = retryCount
      return retryCount === 0 ? Promise.reject(error) : this.attempt(state, streak)
    }
    this.run.service.retry(attempt).catch(crash => {
      if (crash.name === 'KafkaJSNumberOfRetriesExceeded')
        this.run.inBackground(() => this.postpone(crash, retries, state, streak))
      else this.run.crash(crash)
    })
  }

  /**
   * Delays the crash after kafkajs' retrier has given up: makes `attempts` further attempts, `maxWaitTimeInMs` apart.
   * In stock kafkajs, each retry can also wait that long for the Fetch of an idle broker. Without these attempts, a
   * service could crash in an outage that it survives with stock kafkajs.
   */
  private async postpone(crash: unknown, attempts: number, state: PartitionState, streak: Streak): Promise<void> {
    const { run } = this
    streak.isPostponed = true
    for (let i = 0; i < attempts; i++) {
      try {
        return await this.attempt(state, streak)
      } catch (error) {
        // The retrier is used only to classify the error. If the error is not retriable, the consumer crashes at once.
        run.service.retry(async retryCount => (retryCount === 0 ? Promise.reject(error) : undefined)).catch(run.crash)
      }
    }
    run.crash(crash)
  }

  private attempt(state: PartitionState, streak: Streak): Promise<void> {
    if (streak.isPostponed) streak.dueAt = now() + this.run.service.fetch.maxWaitTime
    return new Promise((resolve, reject) => {
      streak.attempt = { resolve, reject }
      this.run.wake(state)
    })
  }

  /**
   * Called at the end of a turn in which the handler has not failed, or only after `count` records had passed. An
   * `eachBatch` that returns counts as one record, because it may have given up on its whole batch.
   */
  passed(state: PartitionState, count: number): void {
    if (count === 1 && this.streaks.get(state)?.repeated) this.mayHaveGivenUp.add(state)
    else if (count > 0) this.mayHaveGivenUp.delete(state)
    this.endStreak(state)
  }

  /** Called when the partition's handler has succeeded, or the member has given the partition up. */
  endStreak(state: PartitionState): void {
    const streak = this.streaks.get(state)
    streak?.attempt?.resolve()
    // Partitions that `coPartitioned` keeps together are retried together, and must not wait for one that is gone.
    streak?.callAgain?.()
    this.streaks.delete(state)
  }

  /**
   * Resets all retry counts after each rebalance round, like kafkajs. This matters when all members fail, say in a
   * database outage: the first crash causes a rebalance, which gives the other members new retries before they crash
   * too.
   */
  forgiveAll(): void {
    for (const streak of this.streaks.values()) streak.isForgiven = true
  }

  /** Whether any partition `hasFailedTwice()`. */
  get keepsFailing(): boolean {
    return [...this.streaks.keys()].some(state => this.hasFailedTwice(state))
  }

  /**
   * Whether the partition's handler or `onPartitionsAssigned` has failed at least twice in a row. A partition does not
   * count if its failing record will not be delivered again, for example after a `seek()` past that record.
   */
  hasFailedTwice(state: PartitionState): boolean {
    const { cursor, buffer } = state
    const repeated = this.streaks.get(state)?.repeated
    if (!repeated || !buffer.mayHaveRecords) return false
    return repeated.position === null ? cursor.position === null : !cursor.isPast(repeated.position)
  }

  /** False during the back-off after an error of the partition's handler. */
  mayAttemptOrWake(state: PartitionState): boolean {
    const streak = this.streaks.get(state)
    return !streak || (streak.attempt !== null && this.run.isDueOrWake(streak.dueAt))
  }

  /**
   * Whether the partition's retry goes before or after the other partitions; undefined if it has not failed. The
   * retrier's own attempts go first, so that a passing error causes no stall in a backlog. The postponed ones go last,
   * as each retry does in kafkajs, so that a consumer outlasts the same outages. So do those after a slow failure,
   * which would take the workers' time from the other partitions.
   */
  rankOf(state: PartitionState): RetryRank {
    const streak = this.streaks.get(state)
    return streak && (streak.isPostponed || streak.isSlow ? 'last' : 'first')
  }

  /** The partition's latest error; undefined if it has succeeded since. It is for observers, and wakes nobody. */
  failureOf(state: PartitionState): Readonly<Pick<Streak, 'error' | 'failedAt' | 'isBackingOff'>> | undefined {
    return this.streaks.get(state)
  }
}
