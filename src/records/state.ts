import { Backoff } from '../cluster/failures'
import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import { now } from '../timing'
import { FetchBuffer } from './fetch-buffer'
import type { Service } from './service'

/**
 * How far a partition is consumed since it was last assigned to this member. Normally committed ≤ position ≤
 * `buffer.fetchOffset`.
 */
export class PartitionState {
  readonly topic: string
  readonly name: string
  /** The offset after the last resolved record: what an auto commit sends. Negative while unknown. */
  position = -1n
  /** The group's committed offset as far as this member knows; -1 if there is none. */
  committed = -1n
  /**
   * Where a partition without a committed offset began. Nothing counts as uncommitted while `position` equals this offset.
   */
  initial = -1n
  /**
   * The offset that a service with its own offset store would have saved: the one after the last handled record, or the
   * target of the last seek. `Seeks` compares it with the seeks of GROUP_JOIN listeners.
   */
  stored = -1n
  /**
   * What `Positions` has to look up before the partition can be fetched. `zero`: offset 0 if the log still has it, else its
   * end. `range`: both ends, after OFFSET_OUT_OF_RANGE.
   */
  lookup: 'committed' | 'earliest' | 'latest' | 'zero' | 'range' | null = 'committed'
  buffer: FetchBuffer
  /** The preferred read replica that the leader has named, and when that expires (KIP-392). */
  readReplica: { readonly nodeId: number; readonly until: number } | null = null
  /** Counts the partition's failed lookups and fetches. `retryAt` is the time of the next attempt; 0 without a failure. */
  readonly backoff = new Backoff()
  retryAt = 0
  /** True while the next batch waits for the auto commit of the last one, so that a crash repeats one batch at most. */
  awaitsCommit = false
  /**
   * `eachBatch` left part of its last batch unresolved. The partition is then not fetched ahead, because those records
   * would be dropped.
   */
  resolvesInPart = false
  /**
   * The sequence number of the partition's last `Turn`; 0 if it had none. The partition with the lowest number gets the
   * next free worker.
   */
  lastTurn = 0
  /** How many END_BATCH_PROCESS events were emitted for this partition. */
  batchesEnded = 0

  constructor(
    readonly partition: Partition,
    private readonly service: Service,
  ) {
    this.topic = partition.topic
    this.name = partition.name
    this.buffer = new FetchBuffer(partition, service, -1n)
  }

  /** Sets the position, and drops what was fetched. */
  moveTo(offset: bigint): void {
    this.position = offset
    this.refetchFrom(offset)
  }

  refetchFrom(offset: bigint): void {
    this.buffer = new FetchBuffer(this.partition, this.service, offset)
  }
}

/** A worker's time with one partition: one call of `eachBatch`, or a series of calls of `eachMessage`. */
export interface Turn {
  readonly state: PartitionState
  /** When the handler last made progress. */
  progressAt: number
  /** The service's commits of this partition that are not settled. A handler that waits for one is not stuck. */
  pendingCommits: number
  /** The offset after the records that the running call of the handler was given. */
  callEndOffset: bigint
}

/** The state that the stages of one `run()` share. */
export class RunState {
  /** The partitions that this member holds, keyed by `topic-partition`. */
  readonly partitions = new Map<string, PartitionState>()
  /**
   * The running handlers. Keyed by partition name, because a handler may outlast its `PartitionState`. Written by
   * `Workers`.
   */
  readonly turns = new Map<string, Turn>()
  /** When each broker last sent records, by its id. Written by `Fetcher`. */
  readonly receivedAt = new Map<number, number>()
  /** True from the first GROUP_JOIN until `stop()`. */
  isRunning = false
  stoppedAt = Number.POSITIVE_INFINITY
  /** When a handler last finished a record; 0 if none has. */
  handledAt = 0
  /** When a handler last called `heartbeat()`; 0 if none has. */
  heartbeatCalledAt = 0
  private timer: NodeJS.Timeout | undefined
  private timerAt = Number.POSITIVE_INFINITY
  private isUpdateDue = false

  constructor(
    readonly service: Service,
    readonly membership: Membership,
    /** One pass of the consume loop: starts the lookups, fetches and handlers that are due. */
    private readonly update: () => void,
    /** Ends the run with a CRASH. */
    readonly crash: (error: unknown) => void,
  ) {}

  get idleWorkers(): number {
    return this.service.concurrency - this.turns.size
  }

  /** Whether the partition is to be fetched. */
  isWanted({ partition }: PartitionState): boolean {
    return this.isRunning && partition.phase === 'active' && !this.service.isPaused(partition)
  }

  /** Whether the partition's handler may get another record. */
  mayHandle(state: PartitionState): boolean {
    return this.isWanted(state) && this.membership.mayConsume
  }

  /** Schedules a pass of the consume loop. Calls within one iteration of the event loop share one pass. */
  wake(): void {
    if (this.isUpdateDue || !this.isRunning) return
    this.isUpdateDue = true
    setImmediate(() => {
      this.isUpdateDue = false
      if (this.isRunning) this.update()
    })
  }

  /** Whether `time` has come. If not, a timer is set that calls `wake()` then. */
  isDueOrWake(time: number): boolean {
    if (time === 0 || time <= now()) return true
    if (time < this.timerAt) {
      clearTimeout(this.timer)
      this.timerAt = time
      this.timer = setTimeout(() => {
        this.timerAt = Number.POSITIVE_INFINITY
        this.wake()
      }, time - now())
    }
    return false
  }

  stop(): void {
    this.isRunning = false
    this.stoppedAt = now()
    clearTimeout(this.timer)
  }
}
