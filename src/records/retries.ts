import { isMembershipLost, isRebalancing, kindOf, retriableError } from '../cluster/failures'
import { describeError } from '../errors'
import { Condition, now } from '../timing'
import type { PartitionState, RunState } from './state'

/** Consecutive errors of one partition's handler. */
interface Streak {
  readonly since: number
  error: unknown
  /** The attempt whose outcome kafkajs' retrier waits for; null during the back-off. */
  attempt: { resolve(): void; reject(error: unknown): void } | null
  /**
   * Before each retry, stock kafkajs waits for the long polls of the other brokers, which delays its CRASH. To outlast the same
   * outages, all retries but the first wait until these brokers have sent records, for `maxWaitTimeInMs` at most.
   */
  awaited: { readonly brokers: readonly number[]; readonly since: number }
  /** Set by a rebalance: the next error counts retries from zero again. */
  isForgiven: boolean
  /** The retrier has given up, and the consumer is about to crash. */
  isOver: boolean
}

/** Retries after errors. Only the failing partition backs off; when its retries are used up, the consumer crashes. */
export class Retries {
  private readonly streaks = new WeakMap<PartitionState, Streak>()
  private readonly backoffEnded = new Condition()

  constructor(private readonly run: RunState) {}

  /** A lookup or a Fetch has failed for this partition. */
  requestFailed(state: PartitionState, error: unknown): void {
    if (!this.run.isRunning || state.partition.phase === 'gone') return
    try {
      state.retryAt = now() + state.backoff.failed(error)
      void this.run.membership.group.cluster.refresh()
    } catch {
      if (kindOf(error) === 'denied') this.run.crash(error)
      else if (!this.isBackingOff(state)) this.failed(state, error)
    }
  }

  /** Counts an error by the consumer's `retry` option. kafkajs' own retrier sets the delays and decides what is retriable. */
  failed(state: PartitionState, thrown: unknown): void {
    if (!this.run.isRunning) return
    // A handler can get rebalance errors from `sendOffsets()`. Stock kafkajs survives them, so they count as retriable.
    const error = isRebalancing(thrown) || isMembershipLost(thrown) ? retriableError(describeError(thrown)) : thrown
    const streak = this.streaks.get(state)
    if (streak && !streak.isForgiven) {
      streak.attempt?.reject(error)
      streak.attempt = null
      streak.error = error
    } else this.beginStreak(state, error)
  }

  /**
   * kafkajs' retrier wants to make the attempts itself, but here workers call the handler. So each of its attempts is a promise
   * that ends the partition's back-off, and that the next `failed()` or `succeeded()` settles.
   */
  private beginStreak(state: PartitionState, error: unknown): void {
    const streak: Streak = {
      since: now(),
      error,
      attempt: null,
      awaited: { brokers: [], since: 0 },
      isForgiven: false,
      isOver: false,
    }
    this.streaks.set(state, streak)
    let attempts = 0
    const attempt = () =>
      new Promise<void>((resolve, reject) => {
        if (attempts++ === 0) return reject(error)
        streak.attempt = { resolve, reject }
        if (attempts > 2) streak.awaited = { brokers: this.otherBrokers, since: now() }
        this.backoffEnded.notify()
        this.run.wake()
      })
    this.run.service.retry(attempt).catch(final => this.giveUp(streak, final))
  }

  /** The brokers that lead none of the failing partitions. */
  private get otherBrokers(): number[] {
    const { cluster } = this.run.membership.group
    const failing = [...this.run.partitions.values()].filter(state => this.streaks.has(state))
    const leaders = new Set(failing.map(({ topic, partition }) => cluster.leaderOf(topic, partition.id)?.nodeId))
    return [...cluster.brokers.keys()].filter(nodeId => !leaders.has(nodeId))
  }

  /**
   * Crashes the consumer, after the back-offs of other failing partitions have ended. Back-offs have jitter, so without
   * that wait a consumer with many partitions would crash sooner than one with a single partition.
   */
  private async giveUp(streak: Streak, error: { retryCount?: number }): Promise<void> {
    streak.isOver = true
    this.backoffEnded.notify()
    const all = [...this.run.partitions.values()].flatMap(state => this.streaks.get(state) ?? [])
    while (error.retryCount && all.some(({ attempt, isOver }) => !attempt && !isOver)) await this.backoffEnded.wait()
    this.run.crash(error)
  }

  succeeded(state: PartitionState): void {
    this.streaks.get(state)?.attempt?.resolve()
    this.streaks.delete(state)
  }

  /** As in stock kafkajs a rebalance restarts the count. Else members whose database is down would all crash in turn. */
  forgiveAll(): void {
    for (const state of this.run.partitions.values()) {
      const streak = this.streaks.get(state)
      if (streak) streak.isForgiven = true
    }
  }

  get isFailing(): boolean {
    const { run, streaks } = this
    const progressAt = Math.max(run.handledAt, run.heartbeatCalledAt)
    return [...run.partitions.values()].some(
      state => run.isWanted(state) && state.buffer.mayHaveRecords && (streaks.get(state)?.since ?? -1) >= progressAt,
    )
  }

  isBackingOff(state: PartitionState): boolean {
    const streak = this.streaks.get(state)
    if (!streak) return false
    const { brokers, since } = streak.awaited
    const isAwaiting = brokers.some(nodeId => (this.run.receivedAt.get(nodeId) ?? -1) < since)
    return !streak.attempt || (isAwaiting && !this.run.isDueOrWake(since + this.run.service.fetch.maxWaitTime))
  }

  /** The last error, while the handler has not succeeded since. */
  errorOf(state: PartitionState): unknown {
    return this.streaks.get(state)?.error
  }
}
