import { listOf } from '../../cluster/by-topic'
import { partitionsByTopic } from '../../planner/partition-lists'
import { warnEveryMs } from '../../report/reporter'
import { type ConsumerStatus, describeHang, describeState, needsAttention, notStarted } from '../../report/status'
import { describeError } from '../../support/errors'
import { dateOf, now, timers } from '../../support/timing'
import type { Group } from '../group/group'
import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import { ListenerWait } from './listener-wait'
import { LongWaits } from './long-waits'
import { describeStall, minStallMs, type Stall, Stalls, seconds, type Watched } from './stalls'

export const checkEveryMs = 1000

/** Computes `status()` for this package's loop. Checks every second for stalls, and logs their reasons. */
export class Health {
  private run: Watched | null = null
  /**
   * The error of the last crash, if kafkajs does not restart the consumer or the broker denied access. While it is set,
   * the consumer is reported as unhealthy. It is cleared when the consumer has joined its group again.
   */
  private failure: unknown = null
  private stalls: Stalls
  private timer: NodeJS.Timeout | undefined
  private listenerWait = new ListenerWait()
  private readonly longWaits = new LongWaits()

  /** @param shouldRun whether the application has called `run()`, and has not stopped the consumer since */
  constructor(
    private readonly group: Pick<Group, 'partitions' | 'reporter' | 'inBackground'> & {
      readonly coordinator: Pick<Group['coordinator'], 'lastContact'>
    },
    private readonly shouldRun: () => boolean,
  ) {
    this.stalls = new Stalls(group.partitions, group.coordinator)
  }

  /**
   * Called just before a run starts, for `consumer.run()` or for a restart. Stalls continue across a restart. They are
   * reset only if the application has stopped the consumer in between.
   */
  watch(run: Watched): void {
    const { partitions, coordinator } = this.group
    if (!this.shouldRun()) this.stalls = new Stalls(partitions, coordinator)
    timers.clearTimeout(this.timer)
    this.run = run
    this.listenerWait = new ListenerWait()
    this.stalls.outOfGroup({ reason: 'it has not finished starting' })
  }

  started(): void {
    this.failure = null
    this.schedule()
  }

  crashed(error: unknown, willRestart: boolean): void {
    if (needsAttention(error, willRestart)) this.failure = error
    timers.clearTimeout(this.timer)
    if (this.run) this.stalls.update(this.run)
    this.stalls.outOfGroup({ reason: 'it has crashed', error })
  }

  status(): Omit<ConsumerStatus, 'credentialsRefused'> {
    if (!this.run) return { ...notStarted, loop: 'package' }
    const { membership, records, lags } = this.run
    const [longest] = this.shouldRun() ? this.stalls.longestFirst : []
    const stalledMs = longest && longest.ms >= minStallMs ? longest.ms : 0
    // With a short session, the log warns of a stall before `stalledMs` shows it. `reason` explains both.
    const stall = longest && (stalledMs > 0 || longest.ms > membership.config.sessionTimeout) ? longest : null
    const { assigned } = this.group.partitions
    const activity = stall ? describe(stall, membership) : describeState(membership.state, membership.lastRound)
    const problem = this.problemOf(this.run)
    // Without the lease, others may own the partitions, and a sum over the group would count them twice.
    const { hasLease } = membership
    return {
      loop: 'package',
      state: membership.state,
      since: dateOf(membership.since),
      handOver: membership.handOver,
      partitions: assigned.length,
      assigned: partitionsByTopic(listOf(assigned)),
      paused: partitionsByTopic(listOf(assigned.filter(each => records.service.isPaused(each)))),
      ...figuresOf(assigned, hasLease ? records.partitions : null),
      fallingBehind: partitionsByTopic(listOf(hasLease ? lags.growing.map(({ partition }) => partition) : [])),
      lastHandledAt: dateOf(records.handledAt),
      stalledMs,
      busyShare: membership.isAlive ? Math.round(100 * lags.busy.value) / 100 : 0,
      ready: membership.isActive && membership.lastRound !== null,
      // A stalled consumer stays healthy: the cause may be a broker that is down, and a restart would not fix that.
      healthy: problem === null,
      reason: problem ?? crashLoopOf(membership) ?? activity,
    }
  }

  /** Why the consumer is unhealthy; null if it is healthy. */
  private problemOf({ membership, hangs: { longestSilence: silence } }: Watched): string | null {
    const { maxPollIntervalMs } = membership.options
    if (this.failure) return describeError(this.failure)
    if (membership.state === 'stuck') return `no progress for ${maxPollIntervalMs} ms: the consumer has left the group`
    return (
      describeHang(silence, maxPollIntervalMs) ?? ((membership.isActive && membership.lastRound?.splitUnit) || null)
    )
  }

  private schedule(): void {
    const dueAt = now() + checkEveryMs
    timers.clearTimeout(this.timer)
    const checkAndRepeat = () => {
      this.check(this.run!, now() - dueAt)
      if (this.run!.membership.state !== 'stopped') this.schedule()
    }
    this.timer = timers.setTimeout(() => this.group.inBackground(checkAndRepeat), checkEveryMs).unref()
  }

  /**
   * Updates the stalls, and warns of those that have lasted for longer than the session timeout.
   *
   * @param blockedMs how late the timer of this check fired, which is about how long the event loop was blocked
   */
  private check(run: Watched, blockedMs: number): void {
    const { reporter } = this.group
    const { sessionTimeout } = run.membership.config
    run.membership.eventLoopWasBlocked(blockedMs)
    if (!this.shouldRun()) return
    run.lags.update()
    this.listenerWait.update(run.records, reporter)
    this.stalls.update(run)
    this.longWaits.update(run, this.stalls, reporter)
    if (blockedMs > sessionTimeout) {
      const message = `Nothing in this process ran for ${seconds(blockedMs)}, longer than the session timeout: its event loop was blocked, or it was paused`
      if (reporter.mayWarn('blocked')) reporter.warn('stall', { blockedMs }, message)
      return
    }
    for (const stall of this.stalls.longestFirst) {
      const { partition, ms, reason } = stall
      if (ms > sessionTimeout && reporter.mayWarn(reason))
        reporter.warn(
          'stall',
          { ...(partition && { topic: partition.topic, partition: partition.id }), stalledMs: ms },
          `${describeStall(stall)}. This reason is logged once in ${warnEveryMs / 60_000} minutes`,
        )
    }
  }
}

function figuresOf(assigned: readonly Partition[], states: Watched['records']['partitions'] | null) {
  const lag: ConsumerStatus['lag'] = Object.create(null)
  const waitMs: ConsumerStatus['waitMs'] = Object.create(null)
  for (const { topic, id, name } of assigned) {
    const state = states?.get(name)
    const records = state?.lag.records ?? null
    ;(lag[topic] ??= {})[id] = records
    // Noted records go on waiting while no broker responds. That none waits is known only as long as the lag is.
    ;(waitMs[topic] ??= {})[id] = state?.wait.ms ?? (records === null ? null : 0)
  }
  return { lag, waitMs }
}

/**
 * Describes a stall. If the first join is failing, names that error, which `Stalls` has not seen because `check()` does
 * not run until the consumer has started.
 */
const describe = (stall: Stall, { lastRound, joinError }: Membership) =>
  describeStall(!lastRound && joinError ? { ...stall, reason: 'it cannot join its group', error: joinError } : stall)

/**
 * Describes a consumer that stays out of its group because its process is in a crash loop; otherwise returns null. The
 * consumer stays healthy meanwhile, because one more restart would not help.
 */
function crashLoopOf({ isActive, givesWayUntil }: Membership): string | null {
  if (!isActive || now() >= givesWayUntil) return null
  return `the process is in a crash loop, so the consumer stays out of its group for another ${seconds(givesWayUntil - now())}`
}
