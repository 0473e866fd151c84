import { nameOf } from '../../cluster/by-topic'
import type { Cluster } from '../../cluster/cluster'
import type { Reporter } from '../../report/reporter'
import { Alarm } from '../../support/alarm'
import type { InBackground } from '../../support/background'
import { now, timers } from '../../support/timing'
import type { Coordinator } from '../group/coordinator'
import type { Membership } from '../group/membership'
import type { Habits } from '../habits'
import type { Unrepeatable } from '../transactions/unrepeatable'
import { CommitMetadata } from './commits/commit-metadata'
import type { PartitionState } from './partition-state'
import type { Service } from './service'

/** How often all partitions are looked at, for the changes that wake nobody, such as the expiry of a read replica. */
export const reviewMs = 4000

/**
 * A *turn* is the period in which one worker (see `Workers`) handles one partition: one `eachBatch` call, or a series
 * of `eachMessage` calls.
 */
export interface Turn {
  readonly state: PartitionState
  /** When the turn began, which is also the first value of `progressAt`. */
  readonly startedAt: number
  /** Whether the turn goes on although the member has dropped out of its group, and so has lost the partition. */
  readonly isLate: boolean
  /** Whether the handler has called `uncommittedOffsets()`, and so commits for all partitions. */
  readonly commitsForAll?: boolean
  /** When the handler last made progress, such as finishing a record, calling `heartbeat()` or completing a commit. */
  progressAt: number
  /** How many manual commits of this partition are pending. A handler that waits for one does not count as stuck. */
  pendingCommits: number
  /** How many `heartbeat()` calls wait until the member may consume again. Such a handler does not count as stuck. */
  pendingHeartbeats: number
}

/** The state that all parts of the consume loop (fetcher, workers, commits and so on) share in one `consumer.run()`. */
export class RunState {
  /** The partitions that this member holds, keyed by `topic-partition`. */
  readonly partitions = new Map<string, PartitionState>()
  /**
   * One entry per running handler, written by `Workers`. The key is the partition's name, not its `PartitionState`, as
   * a handler may still run after its partition was lost and assigned again with a new `PartitionState`.
   */
  readonly turns = new Map<string, Turn>()
  /** How long all turns that have ended have taken together. */
  turnsMs = 0
  readonly commitMetadata: CommitMetadata
  /** True from the consumer's first GROUP_JOIN event until `stop()`. */
  isRunning = false
  /**
   * True from REBALANCING until `Rewinds` has decided which uncommitted records are delivered again. Always false with
   * `autoCommit`.
   */
  isRewindDue = false
  /** Since when REBALANCING and GROUP_JOIN have waited for running handlers, by `now()`; Infinity if they do not. */
  eventsDueAt = Number.POSITIVE_INFINITY
  stoppedAt = Number.POSITIVE_INFINITY
  /** When a handler last finished a record; 0 if none has. */
  handledAt = 0
  /** When the last pass over all partitions was made. */
  private reviewedAt = now()
  private readonly alarm = new Alarm(() => this.wake())
  /** The partitions that the next call of `update` has to look at; null if no call is scheduled. */
  private changed: Set<PartitionState> | 'all' | null = null
  /** By topic, the partitions that the loop has found paused. Only these are woken when the whole topic is resumed. */
  private readonly paused = new Map<string, Set<number>>()

  constructor(
    readonly service: Service,
    readonly membership: Membership,
    readonly cluster: Cluster,
    readonly coordinator: Coordinator,
    readonly reporter: Reporter,
    readonly habits: Habits,
    readonly unrepeatable: Unrepeatable,
    readonly inBackground: InBackground,
    /** One pass of the consume loop: starts the offset lookups, Fetch requests and handlers that are due. */
    private readonly update: (changed: readonly PartitionState[], isAll: boolean) => void,
    /** Stops the consumer with this error, and makes kafkajs emit its CRASH event. */
    readonly crash: (error: unknown) => void,
  ) {
    this.commitMetadata = new CommitMetadata(service, cluster)
  }

  get isStopped(): boolean {
    return this.stoppedAt !== Number.POSITIVE_INFINITY
  }

  get idleWorkers(): number {
    return this.service.concurrency - this.turns.size
  }

  /** Resolves when no handler is running. */
  handlersReturned(): Promise<void> {
    return this.membership.changed.until(() => this.turns.size === 0)
  }

  /**
   * Whether the partition should be read: the consumer is running, and the partition is active, not paused, and without
   * `isHeldBack`. If the partition is paused, resuming its topic will make the consume loop look at it again.
   */
  isWantedOrWake({ partition, isHeldBack }: PartitionState): boolean {
    if (!this.isRunning || partition.phase !== 'active' || isHeldBack) return false
    if (!this.service.isPaused(partition)) return true
    this.paused.set(partition.topic, (this.paused.get(partition.topic) ?? new Set<number>()).add(partition.id))
    return false
  }

  /** Called after `pause()` or `resume()` of these partitions, or of the whole topic if there are no `ids`. */
  pauseChanged(topic: string, ids?: Iterable<number>): void {
    // A paused topic's quiet partitions have to leave the next Fetch, which takes a pass over all partitions. That pass
    // is only marked as due, because making it now would be costly for a service that pauses often.
    if (!ids) this.reviewedAt = Number.NEGATIVE_INFINITY
    if (!ids) this.tellTurns()
    for (const id of ids ?? this.paused.get(topic) ?? []) {
      const state = this.partitions.get(nameOf(topic, id))
      if (state) this.wake(state)
      this.paused.get(topic)?.delete(id)
    }
  }

  /** The id of the broker to fetch from: the partition's preferred read replica (KIP-392), else its leader, if any. */
  brokerOf({ topic, partition, readReplica }: PartitionState): number | undefined {
    const hasReplica = readReplica && readReplica.until > now() && this.cluster.brokers.has(readReplica.nodeId)
    return hasReplica ? readReplica.nodeId : this.cluster.leaderOf(topic, partition.id)?.nodeId
  }

  /**
   * Schedules a pass of the consume loop (a call of `update`) over one partition, or over all if `state` is omitted.
   * Calls within one iteration of the event loop share one pass. A pass over all partitions is expensive, so code that
   * runs for each record, batch or commit has to pass `state`.
   */
  wake(state?: PartitionState): void {
    if (this.isStopped) return
    if (state) state.partition.tellTurn()
    else this.tellTurns()
    const changed = this.schedulePass()
    if (!state) this.changed = 'all'
    else if (changed !== 'all') changed.add(state)
  }

  /** Makes each running handler ask before its next record whether it may go on. `wake()` includes that. */
  tellTurns(): void {
    for (const { state } of this.turns.values()) state.partition.tellTurn()
  }

  /** Schedules a pass, so that the next Fetch is sent. It is one over all partitions if there was none for `reviewMs`. */
  wakeFetchers(): void {
    if (now() - this.reviewedAt >= Math.min(reviewMs, this.cluster.maxAgeMs / 4)) this.wake()
    else if (!this.isStopped) this.schedulePass()
  }

  private schedulePass(): Set<PartitionState> | 'all' {
    if (!this.changed) timers.setImmediate(this.inBackground, this.pass)
    this.changed ??= new Set()
    return this.changed
  }

  private readonly pass = (): void => {
    const { changed } = this
    this.changed = null
    if (changed === 'all') this.reviewedAt = now()
    if (changed && !this.isStopped)
      this.update([...(changed === 'all' ? this.partitions.values() : changed)], changed === 'all')
  }

  /**
   * Whether `time`, a value of `now()`, has been reached. If not, a timer makes the consume loop run again then.
   *
   * All methods whose name ends in `OrWake` work like this: if the answer is no because of a delay or a pause, they
   * also arrange a `wake()` for when that delay or pause ends.
   */
  isDueOrWake(time: number): boolean {
    if (time === 0 || time <= now()) return true
    this.alarm.ringBy(time)
    return false
  }

  stop(): void {
    this.tellTurns()
    this.isRunning = false
    this.stoppedAt = now()
    this.alarm.clear()
    this.membership.changed.notify()
  }
}
