import { isRebalancing } from '../../cluster/failures'
import { describeError } from '../../support/errors'
import { now } from '../../support/timing'
import type { Coordinator } from '../group/coordinator'
import { lateMs, type Membership } from '../group/membership'
import type { Partition, Partitions } from '../group/partitions'
import type { CommitQueue, CommitRejection } from '../records/commits/commit-queue'
import type { Hangs } from '../records/handling/hangs'
import type { Obstacle, Obstacles } from '../records/handling/obstacles'
import type { Lags } from '../records/lags'
import type { RunState } from '../records/state'
import { FailingHandler } from './failing-handler'
import { FailingPartition } from './failing-partition'

/** A shorter delay is normal for a first join, a rebalance or a handler call, and `stalledMs` reports it as 0. */
export const minStallMs = 10_000

const wholeConsumer = 'the consumer has been stalled'

/** The parts of one `consumer.run()` that are checked for stalls. */
export interface Watched {
  readonly membership: Membership
  readonly records: Pick<RunState, 'handledAt' | 'turns' | 'partitions' | 'service' | 'eventsDueAt'>
  readonly lags: Pick<Lags, 'update' | 'growing' | 'busy'>
  readonly commits: Pick<CommitQueue, 'oldestFailure' | 'lastRejection'>
  readonly obstacles: Pick<Obstacles, 'obstacleOf' | 'retryOf' | 'failureOf' | 'lastWorkAt'>
  readonly hangs: Pick<Hangs, 'longestSilence'>
}

/** Something that the consumer has to do and cannot: take part in its group, read a partition, or commit. */
export interface Stall extends Pick<Obstacle, 'reason' | 'error'> {
  /** The start of the stall's description, which its duration follows, as in "orders-3 has not been read". */
  readonly subject: string
  readonly partition?: Partition
  /** The stall's length so far. */
  readonly ms: number
  /** The part of `ms` before this `reason` first appeared. Not positive if the reason is as old as the stall. */
  readonly earlierMs?: number
}

/** A stall that grows with the clock, as all do except that of a `FailingPartition`. */
interface Growing extends Omit<Stall, 'ms'> {
  /** When the stall began, by `now()`. */
  readonly since: number
}

/** Tracks the stalls of one consumer, across its crashes and restarts. `Health` calls `update()` once a second. */
export class Stalls {
  private ofGroup: Growing | null = null
  private ofCommits: Growing | null = null
  /** What holds each partition up at present, by the partition's name. */
  private ofPartitions = new Map<string, Growing & Obstacle>()
  /** The partitions that have not yet passed a failing record. Their lengths replace those of `ofPartitions`. */
  private failing = new Map<string, FailingPartition>()
  private readonly handler = new FailingHandler()
  /** When each reason of the present stalls first appeared, by `now()`. */
  private readonly reasonSince = new Map<string, number>()
  /** The last commit's rejection. It outlasts a restart, after which the next commit may be rejected too. */
  private rejection: CommitRejection | null = null
  /** The coordinator's `lastContact` at the previous update. */
  private lastContact = 0

  constructor(
    private readonly partitions: Pick<Partitions, 'held'>,
    private readonly coordinator: Pick<Coordinator, 'lastContact'>,
  ) {}

  get longestFirst(): Stall[] {
    // The group's stall already explains the partitions that were lost, and those whose retry waits for the group. So
    // their own stalls are left out.
    const isCovered = ({ partition }: Stall) =>
      this.ofGroup && partition && (partition.phase === 'gone' || this.failing.has(partition.name))
    const at = now()
    return this.withFailingHandler(this.all.filter(stall => !isCovered(stall)).sort(byLength))
      .map(stall => ({ earlierMs: stall.ms - (at - (this.reasonSince.get(stall.reason) ?? at)), ...stall }))
      .sort(byLength)
  }

  /**
   * Adds the stall of a `FailingHandler`. It takes the description of the longest stall, if that has an error or is
   * about as long. But a failing partition is not named while others wait, because it may merely have been retried
   * first.
   */
  private withFailingHandler(longestFirst: Stall[]): Stall[] {
    const { since, lastFailure, waiting } = this.handler
    if (since === null) return longestFirst
    const ms = now() - since
    const ofHandler = { subject: wholeConsumer, reason: 'its handler fails', error: lastFailure.error, ms }
    const [longest, ...others] = longestFirst
    const isFailing = ({ name }: Partition) => this.failing.has(name)
    if (longest?.partition && isFailing(longest.partition) && !waiting.every(isFailing))
      return [{ ...ofHandler, ms: Math.max(ms, longest.ms) }, ...others]
    if (longest && longest.ms >= minStallMs && (longest.error !== undefined || longest.ms >= ms - minStallMs))
      return [{ ...longest, ms: Math.max(ms, longest.ms) }, ...others]
    return [ofHandler, ...longestFirst]
  }

  private get all(): Stall[] {
    const at = now()
    // This runs for each partition in a backlog. Node 20 is many times slower if a new field follows the spread.
    const measure = (stall: Growing): Stall => ({ ms: at - stall.since, ...stall })
    const byName = new Map([...this.ofPartitions].map(([name, stall]) => [name, measure(stall)]))
    for (const [name, { partition, cause, ms }] of this.failing) {
      // An old error is the reason only until the present obstacle has become a stall by itself.
      const present = byName.get(name)
      byName.set(name, { ...(present && present.ms >= minStallMs ? present : cause), ...about(partition), ms })
    }
    return [...byName.values(), ...[this.ofGroup, this.ofCommits].filter(stall => stall !== null).map(measure)]
  }

  update(run: Watched): void {
    const obstacle = this.groupObstacleOf(run.membership)
    this.lastContact = this.coordinator.lastContact
    if (obstacle) this.outOfGroup(obstacle)
    else this.ofGroup = null
    this.updatePartitions(run)
    this.updateFailing(run)
    // Out of its group, the consumer has no partitions. The handler's stall has to outlast that, as it does a crash.
    if (!this.ofGroup) this.handler.update(this.partitions.held, run.obstacles)
    this.updateCommits(run)
    this.updateReasons()
  }

  /**
   * Begins or continues the stall of a consumer that does not take part in its group. This stall takes over the length
   * of the longest current stall. Otherwise losing the partitions would reset `stalledMs`, although nothing has got
   * better.
   */
  outOfGroup({ reason, error }: Pick<Obstacle, 'reason' | 'error'>): void {
    for (const failing of this.failing.values()) failing.grow()
    const longestMs = this.all.reduce((longest, { ms }) => Math.max(longest, ms), 0)
    const since = Math.min(now() - longestMs, this.handler.since ?? now())
    this.ofGroup = { subject: wholeConsumer, reason, error, since }
    this.updateReasons()
  }

  private updateReasons(): void {
    const stalls = this.longestFirst
    const reasons = new Set(stalls.map(({ reason }) => reason))
    // A reason can come and go, as in a series of crashes. So it is remembered for as long as anything is stalled.
    if (!stalls.some(({ ms }) => ms >= minStallMs))
      for (const reason of this.reasonSince.keys()) if (!reasons.has(reason)) this.reasonSince.delete(reason)
    for (const reason of reasons) if (!this.reasonSince.has(reason)) this.reasonSince.set(reason, now())
  }

  /** Why the consumer does not take part in its group; null if it does, as in a cooperative rebalance. */
  private groupObstacleOf(membership: Membership): Pick<Obstacle, 'reason' | 'error'> | null {
    const { state, joinError, options } = membership
    const { lastContact } = this.coordinator
    const error = (!isRebalancing(joinError) && joinError) || undefined
    if (state === 'stuck') return { reason: 'it has left its group, because a handler makes no progress' }
    if (!membership.isActive) {
      // A crash is reported only when the partitions are released. Until then, a failing partition has the error.
      const [failing] = this.failing.values()
      return { reason: 'it is not running', error: membership.failure ?? failing?.cause.error }
    }
    if (error || membership.wasLost) return { reason: 'it cannot join its group', error }
    // After the event loop was blocked, the last contact is always old. So the coordinator counts as silent only if
    // there has also been no contact since the previous update.
    if (lastContact === this.lastContact && now() - lastContact > options.heartbeatIntervalMs + lateMs)
      return { reason: 'the coordinator does not respond' }
    return membership.revokedAllAt <= now() ? { reason: 'an eager rebalance has not ended' } : null
  }

  private updatePartitions({ obstacles }: Watched): void {
    const before = this.ofPartitions
    this.ofPartitions = new Map()
    for (const partition of this.partitions.held) {
      const obstacle = obstacles.obstacleOf(partition)
      if (!obstacle) continue
      const last = before.get(partition.name)
      const since = last && last.progress === obstacle.progress ? last.since : now()
      this.ofPartitions.set(partition.name, { since, ...obstacle, ...about(partition) })
    }
  }

  private updateFailing({ obstacles }: Watched): void {
    const before = this.failing
    // A record on which the handler throws causes a crash, and comes again after the restart. That is a single stall,
    // so nothing is forgotten while the consumer is out of its group.
    this.failing = new Map(this.ofGroup ? before : [])
    for (const partition of this.partitions.held) {
      const { name } = partition
      const retry = obstacles.retryOf(partition)
      if (!retry || this.failing.has(name)) continue
      const [failing, present] = [before.get(name), this.ofPartitions.get(name)]
      if (failing && !failing.isPassedBy(retry)) {
        failing.update(partition, retry, present)
        this.failing.set(name, failing)
      } else if (present && retry.failedAt !== null)
        this.failing.set(name, new FailingPartition(retry.position, present.since, partition, present))
    }
  }

  /** A commit that was rejected for good counts until one is accepted, or for a session timeout if none follows. */
  private updateCommits({ commits: { oldestFailure: failure, lastRejection }, membership }: Watched): void {
    if (lastRejection !== undefined) this.rejection = lastRejection
    const { rejection } = this
    const isRejected = rejection && (failure || now() - rejection.at <= membership.config.sessionTimeout)
    const since = isRejected ? (this.ofCommits?.since ?? failure?.since ?? rejection.at) : failure?.since
    const error = failure?.error ?? rejection?.error
    this.ofCommits = since === undefined ? null : { subject: 'commits have failed', reason: '', error, since }
  }
}

const about = (partition: Partition) => ({ partition, subject: `${partition.name} has not been read` })

const byLength = (a: Stall, b: Stall) => b.ms - a.ms

/** A stall goes on when its reason changes, or an alert would flap. But the new reason is not blamed for all of it. */
export function describeStall({ subject, reason, error, ms, earlierMs = 0 }: Stall): string {
  const share = earlierMs > ms / 2 && `(the first ${seconds(earlierMs)} for other reasons)`
  const length = [`${subject} for ${seconds(ms)}`, share].filter(Boolean).join(' ')
  return [length, reason, error !== undefined && describeError(error)].filter(Boolean).join(': ')
}

export const seconds = (ms: number) => `${Math.round(ms / 1000)} s`
