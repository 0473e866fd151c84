import { kindOf } from './cluster/failures'
import { describeError } from './errors'
import type { MemberState, Membership } from './group/membership'
import type { Partition, Partitions } from './group/partitions'
import type { Commits } from './records/commits'
import type { Obstacle, Progress } from './records/progress'
import type { RunState } from './records/state'
import type { HandOverState } from './report/rebalance-report'
import type { Reporter } from './report/reporter'
import { dateOf, now, timers } from './timing'

export const checkEveryMs = 1000
/** The minimum time between two warnings with the same reason. */
const warnEveryMs = 600_000

/** The result of `status()`. See docs/api.md. */
export interface ConsumerStatus {
  readonly state: MemberState
  /** When the consumer entered `state`; null if it was never started. */
  readonly since: Date | null
  /** The consumer's part in a hand-over, if it has one. It stays `ready` and `healthy` meanwhile. */
  readonly handOver: HandOverState | null
  /** The number of partitions assigned to the consumer. */
  readonly partitions: number
  /** When a handler last finished a record; null if no record has been finished since `run()` was called. */
  readonly lastHandledAt: Date | null
  /**
   * How long, in ms, a partition has been stalled so far, for example by a hanging handler or a missing leader. If
   * several are stalled, this is the longest of their times; if none is, 0. Partitions are checked once a second.
   */
  readonly standstillMs: number
  /** For a readiness probe: true once the consumer has joined its group, including during later rebalances. */
  readonly ready: boolean
  /**
   * For a liveness probe: false if the consumer crashed without a restart, is denied access, has a stuck handler,
   * or is assigned only a part of the partitions that `coPartitioned` keeps together.
   */
  readonly healthy: boolean
  /** A human-readable description of the consumer's problem. If there is no problem, it is the value of `state`. */
  readonly reason: string
}

export const notStarted: ConsumerStatus = {
  state: 'out',
  since: null,
  handOver: null,
  partitions: 0,
  lastHandledAt: null,
  standstillMs: 0,
  ready: false,
  healthy: true,
  reason: 'out',
}

/** Whether a crash makes a consumer unhealthy until it has joined again: no restart follows, or access is denied. */
export const needsAttention = (error: unknown, willRestart: boolean): boolean =>
  !willRestart || [error, (error as Error).cause].some(each => kindOf(each) === 'denied')

interface Watched {
  readonly membership: Membership
  readonly records: Pick<RunState, 'handledAt'>
  readonly commits: Pick<Commits, 'failure'>
  readonly progress: Pick<Progress, 'obstacleOf' | 'longestSilence'>
}

interface Standstill extends Obstacle {
  readonly partition: Partition
  readonly since: number
}

/** Computes an assigner's `status()`. Checks every second for stalled partitions, and logs why they are stalled. */
export class Health {
  private run: Watched | null = null
  /**
   * The error of the last crash, if kafkajs does not restart the consumer or the broker denied access. While it is set,
   * the consumer is reported as unhealthy. It is cleared when the consumer has joined its group again.
   */
  private failure: unknown = null
  private standstills = new Map<Partition, Standstill>()
  private timer: NodeJS.Timeout | undefined
  /** When each reason for a stall was last logged. */
  private readonly warnedAt = new Map<string, number>()

  constructor(
    private readonly partitions: Pick<Partitions, 'assigned' | 'held'>,
    private readonly reporter: Reporter,
  ) {}

  watch(run: Watched): void {
    this.run = run
  }

  started(): void {
    this.failure = null
    this.schedule()
  }

  crashed(error: unknown, willRestart: boolean): void {
    if (needsAttention(error, willRestart)) this.failure = error
  }

  status(): ConsumerStatus {
    if (!this.run) return notStarted
    const { membership, records } = this.run
    const [longest] = this.longestFirst
    const standstillMs = longest ? now() - longest.since : 0
    // A stalled partition is named in `reason`, but the consumer stays healthy: the cause may be a broker that is down,
    // and restarting the pod would not fix that.
    const stall = longest && standstillMs > membership.config.sessionTimeout ? describe(longest) : null
    const problem = this.problemOf(this.run)
    return {
      state: membership.state,
      since: dateOf(membership.since),
      handOver: membership.handOver,
      partitions: this.partitions.assigned.length,
      lastHandledAt: dateOf(records.handledAt),
      standstillMs,
      ready: membership.isActive && membership.lastRound !== null,
      healthy: problem === null,
      reason: problem ?? stall ?? crashLoopOf(membership) ?? lastingFailureOf(this.run) ?? membership.state,
    }
  }

  /** Why the consumer is unhealthy; null if it is healthy. */
  private problemOf({ membership, progress: { longestSilence: silence } }: Watched): string | null {
    const { maxPollIntervalMs } = membership.options
    if (this.failure) return describeError(this.failure)
    if (membership.state === 'stuck') return `no progress for ${maxPollIntervalMs} ms: the consumer has left the group`
    if (silence.ms > maxPollIntervalMs) return `${silence.of} has made no progress for ${seconds(silence.ms)}`
    return (membership.isActive && membership.lastRound?.splitUnit) || null
  }

  private schedule(): void {
    const dueAt = now() + checkEveryMs
    timers.clearTimeout(this.timer)
    this.timer = timers
      .setTimeout(() => {
        this.check(this.run!, now() - dueAt)
        if (this.run!.membership.state !== 'out') this.schedule()
      }, checkEveryMs)
      .unref()
  }

  /**
   * Records which partitions are stalled, and warns of those stalled for longer than the session timeout.
   *
   * @param blockedMs how late the timer of this check fired, which is about how long the event loop was blocked
   */
  private check({ membership, progress }: Watched, blockedMs: number): void {
    const { sessionTimeout } = membership.config
    membership.eventLoopWasBlocked(blockedMs)
    const before = this.standstills
    this.standstills = new Map()
    for (const partition of this.partitions.held) {
      const obstacle = progress.obstacleOf(partition)
      if (!obstacle) continue
      const last = before.get(partition)
      const since = last && last.progress === obstacle.progress ? last.since : now()
      this.standstills.set(partition, { ...obstacle, partition, since })
    }
    if (blockedMs > sessionTimeout) {
      const message = `Nothing in this process ran for ${seconds(blockedMs)}, longer than the session timeout: its event loop was blocked, or it was paused`
      if (this.mayWarn('blocked')) this.reporter.warn('standstill', { blockedMs }, message)
      return
    }
    for (const standstill of this.longestFirst) {
      const { partition, since, reason } = standstill
      if (now() - since > sessionTimeout && this.mayWarn(reason))
        this.reporter.warn(
          'standstill',
          { topic: partition.topic, partition: partition.id, standstillMs: now() - since },
          `${describe(standstill)}. This reason is logged once in ${warnEveryMs / 60_000} minutes`,
        )
    }
  }

  private mayWarn(reason: string): boolean {
    if (now() - (this.warnedAt.get(reason) ?? -warnEveryMs) < warnEveryMs) return false
    for (const [other, at] of this.warnedAt) if (now() - at >= warnEveryMs) this.warnedAt.delete(other)
    this.warnedAt.set(reason, now())
    return true
  }

  private get longestFirst(): Standstill[] {
    return [...this.standstills.values()].sort((a, b) => a.since - b.since)
  }
}

/** The consumer stays healthy while it gives way, because one more restart would not help. */
function crashLoopOf({ isActive, givesWayUntil }: Membership): string | null {
  if (!isActive || now() >= givesWayUntil) return null
  return `the process is in a crash loop, so the consumer stays out of its group for another ${seconds(givesWayUntil - now())}`
}

/** Describes a join or a commit that has been retried for longer than the session timeout; null if there is none. */
function lastingFailureOf({ membership, commits: { failure } }: Watched): string | null {
  const { state, since, joinError, config } = membership
  if (state === 'joining' && joinError && now() - since > config.sessionTimeout)
    return `the consumer has tried to join its group for ${seconds(now() - since)}: ${describeError(joinError)}`
  if (failure && now() - failure.since > config.sessionTimeout)
    return `commits have failed for ${seconds(now() - failure.since)}: ${describeError(failure.error)}`
  return null
}

const describe = ({ partition, reason, error, since }: Standstill) =>
  `${partition.name} has not been read for ${seconds(now() - since)}: ${reason}${error ? `: ${describeError(error)}` : ''}`

const seconds = (ms: number) => `${Math.round(ms / 1000)} s`
