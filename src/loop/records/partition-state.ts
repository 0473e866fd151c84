import { Backoff } from '../../cluster/failures'
import { now } from '../../support/timing'
import type { Partition } from '../group/partitions'
import { Lag } from '../load/lag'
import { Meter } from '../load/meter'
import { Wait } from '../load/wait'
import { CommittedOffset } from './commits/committed-offset'
import type { BufferedRecords } from './fetching/fetch-buffer'
import { Cursor } from './positions/cursor'
import { KnownLog } from './positions/known-log'
import type { Service } from './service'

let statesCreated = 0
let turnsBegun = 0

/**
 * The consume loop's state of one partition. The offsets are kept in `cursor` and `committed`; normally
 * `committed.offset` ≤ `cursor.position` ≤ `buffer.fetchOffset`. The other fields control when the partition is fetched
 * and handled, and from which broker it is fetched.
 */
export class PartitionState {
  readonly topic: string
  readonly name: string
  /** A sequence number that sorts partitions in the order of their assignment. */
  readonly index = statesCreated++
  readonly assignedAt = now()
  readonly cursor: Cursor
  readonly #committed = new CommittedOffset()
  readonly log = new KnownLog()
  readonly meter = new Meter()
  readonly lag: Lag
  readonly wait: Wait
  /** When `Lags` last asked for the end of the log, by `now()`. */
  endAskedAt = 0
  /** The fetch session that has last asked for the partition. */
  fetchSession: { confirmedAt(state: PartitionState): number } | null = null
  /** Delays the partition's lookups and Fetch requests, until a Fetch succeeds or there is a new leader or position. */
  readonly backoff = new Backoff()
  /** The replica that the partition's leader told this consumer to fetch from (KIP-392), and until when. */
  readReplica: { readonly nodeId: number; readonly until: number } | null = null
  /**
   * True while no handler may start, because REBALANCING or GROUP_JOIN is due, or their listeners may still be running.
   */
  awaitsEvents = true
  /**
   * True while the partition's next batch has to wait for a commit:
   * - With `autoCommit`, for the commit of the previous batch. Otherwise several batches could be uncommitted when the
   *   process crashes, and all of them would be handled again.
   * - Without `autoCommit`, for the commit that replaces an offset lost to log truncation (`Commits.withdrawIf`).
   */
  awaitsCommit = false
  /**
   * True if the partition is neither fetched, handled nor committed, because it was assigned at a time when a kafkajs
   * consumer would have stopped already. `Seeks.shouldHoldBack` explains why.
   */
  isHeldBack = false
  /**
   * True if `eachBatch` left some records of its last batch unresolved. Those are refetched, which discards the whole
   * buffer. The handler will probably do the same next time, so the partition is not prefetched meanwhile.
   */
  resolvesInPart = false
  /** Whether the last `eachBatch` has returned without resolving or seeking. */
  isRepeated = false
  /** True from when the partition `isRepeated`, for as long as its handler `resolvesInPart`. */
  needsWholeBatch = false
  /**
   * The sequence number of the partition's latest `Turn`. `WaitingPartitions` prefers the lowest. A new partition queues
   * behind the others, because its first call may wait for state to load. Those of one assignment get a random order, as
   * in kafkajs. With a fixed one, a consumer that leaves after a few records would starve the same partitions each time.
   */
  lastTurn = turnsBegun + Math.random()
  /** When the partition's latest `Turn` ended, by `now()`. */
  turnEndedAt = Number.NEGATIVE_INFINITY
  /** Counts the END_BATCH_PROCESS events that `FetchEvents` has not seen yet. */
  batchesEnded = 0

  constructor(
    readonly partition: Partition,
    private readonly service: Service,
  ) {
    this.topic = partition.topic
    this.name = partition.name
    this.cursor = new Cursor(partition, service)
    this.lag = new Lag(this.cursor)
    this.wait = new Wait(this.cursor)
  }

  turnBegan(): void {
    this.lastTurn = ++turnsBegun
  }

  get committed(): CommittedOffset {
    this.partition.tellTurn()
    return this.#committed
  }

  get buffer(): BufferedRecords {
    return this.cursor.buffer
  }

  /** The earliest time of the partition's next offset lookup, by `now()`; 0 if nothing has delayed it. */
  get lookupDueAt(): number {
    return Math.max(this.backoff.retryAt, this.cursor.rewindDueAt)
  }

  /** The first handled record that the service has yet to commit, if any. Transactional commits do not count. */
  get firstUncommitted(): bigint | null {
    return this.service.autoCommit ? null : this.committed.firstUncommittedBefore(this.cursor.position)
  }

  get hasUncommitted(): boolean {
    return this.firstUncommitted !== null
  }
}
