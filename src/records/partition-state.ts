import type { Partition } from '../group/partitions'
import { now } from '../timing'
import { CommittedOffset } from './commits/committed-offset'
import type { BufferedRecords } from './fetching/fetch-buffer'
import { Cursor } from './positions/cursor'
import { KnownLog } from './positions/known-log'
import { RequestBackoff } from './request-backoff'
import type { Service } from './service'

let statesCreated = 0

/**
 * What the consume loop keeps of one partition. Its offsets belong to `cursor` and `committed`; normally
 * `committed.offset` ≤ `cursor.position` ≤ `buffer.fetchOffset`. The other fields say when and from where it is served.
 */
export class PartitionState {
  readonly topic: string
  readonly name: string
  /** Orders the partitions as they were assigned. */
  readonly index = statesCreated++
  readonly assignedAt = now()
  readonly cursor: Cursor
  readonly committed = new CommittedOffset()
  readonly log = new KnownLog()
  readonly backoff = new RequestBackoff()
  /** The replica that the partition's leader told this consumer to fetch from (KIP-392), and until when. */
  readReplica: { readonly nodeId: number; readonly until: number } | null = null
  /** True while no handler may start, because REBALANCING and GROUP_JOIN are due or their listeners are at work. */
  awaitsEvents = true
  /**
   * True while the partition's next batch is held back for the auto commit of its previous batch. Without that wait,
   * several batches could be uncommitted when the process crashes, and all of them would be handled again. Without
   * `autoCommit`, it is held back for the commit that replaces a lost offset.
   */
  awaitsCommit = false
  /**
   * True if the partition is neither fetched, handled nor committed, because it was assigned at a time when a kafkajs
   * consumer would have stopped already. `Seeks` sets this flag, and says why.
   */
  isHeldBack = false
  /**
   * True if `eachBatch` left some records of its last batch unresolved. Those are refetched, which discards the whole
   * buffer. The handler will probably do the same next time, so the partition is not prefetched meanwhile.
   */
  resolvesInPart = false
  /** The sequence number of the latest `Turn`; 0 if none. A free worker takes the partition with the lowest. */
  lastTurn = 0
  /** Counts END_BATCH_PROCESS events, so `FetchEvents` can tell if a batch has ended since the last FETCH_START. */
  batchesEnded = 0

  constructor(
    readonly partition: Partition,
    private readonly service: Service,
  ) {
    this.topic = partition.topic
    this.name = partition.name
    this.cursor = new Cursor(partition, service)
  }

  get buffer(): BufferedRecords {
    return this.cursor.buffer
  }

  /** The earliest time of the partition's next offset lookup, by `now()`; 0 if nothing has delayed it. */
  get lookupDueAt(): number {
    return Math.max(this.backoff.retryAt, this.cursor.awaitsSeekUntil)
  }

  /** The first handled record that the service has yet to commit, if any. Transactional commits do not count. */
  get firstUncommitted(): bigint | null {
    return this.service.autoCommit ? null : this.committed.firstUncommittedBefore(this.cursor.position)
  }

  get hasUncommitted(): boolean {
    return this.firstUncommitted !== null
  }
}
