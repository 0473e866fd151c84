import { byName, byTopic, errorOf } from '../../../cluster/by-topic'
import { isolationLevels } from '../../../cluster/codes'
import type { Connection } from '../../../cluster/connection'
import { quotaExceeded, retriableError, typeOf } from '../../../cluster/failures'
import type { Address, FetchedPartition } from '../../../cluster/requests'
import { now, whileOverdue } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { fetchBudget } from './fetch-budget'
import { FetchEvents } from './fetch-events'

/**
 * While all workers are busy, partitions without a backlog are fetched no sooner than this long after the broker's
 * previous response. No worker could take their records anyway, and the delay makes the batches larger.
 */
export const lingerMs = 100
/**
 * The bounds of `maxWaitTime` in a short poll, which is a Fetch that must return soon (see `BrokerFetcher`). The wait
 * starts at `minMs`, doubles with each empty response up to `maxMs`, and returns to `minMs` when records arrive.
 */
export const shortWait = { minMs: 10, maxMs: 200 }
/** While a Fetch response is overdue, the metadata are refreshed at this interval, in case the leader has changed. */
export const fetchOverdueMs = 500
/** A broker's timer is inexact, so an empty Fetch response may come this much before `maxWaitTime` is over. */
export const timerErrorMs = 2

/** A connection for Fetch requests. `inFlight` has the partitions and fetch offsets of its pending request, if any. */
interface FetchConnection {
  readonly connection: Connection
  inFlight: ReadonlyMap<PartitionState, bigint> | null
  /** The throttle time of the last response, for which the next request may be held back. */
  throttleMs: number
}

const isInFlight = ({ inFlight }: FetchConnection, state: PartitionState) =>
  inFlight?.get(state) === state.buffer.fetchOffset

/**
 * Whether a response lets the fetch offset advance from `offset`. In a compacted log, the returned batch may end before
 * `offset`. The fetch offset then advances only if it is below the high watermark.
 */
const advances = (fetched: FetchedPartition | undefined, offset: bigint) =>
  fetched !== undefined && fetched.records.length > 0 && (fetched.nextOffset > offset || offset < fetched.highWatermark)

/** Which partitions of one broker can be fetched at this moment, and with which size limits. */
interface Demand {
  /** The partitions to read: those with a known fetch offset that are not paused, revoked or backing off. */
  readonly wanted: readonly PartitionState[]
  /** The partitions in `wanted` for which there is room (`fetchBudget`). */
  readonly fetchable: readonly PartitionState[]
  /** Whether the buffers have no room for prefetching. */
  readonly isFull: boolean
  /** Whether the start offsets of further partitions are being looked up. */
  readonly isStarting: boolean
  readonly size: { minBytes: number; maxBytes: number }
}

/**
 * Fetches from one broker, over two connections. The main connection sends long polls: Fetch requests that wait at the
 * broker for up to the consumer's `maxWaitTimeInMs`. A waiting Fetch can be neither changed nor cancelled, and
 * meanwhile other partitions may become fetchable, through an assignment, `resume()`, `seek()`, or new room in their
 * buffer. The second connection fetches those partitions with short polls: Fetch requests with a short `maxWaitTime`.
 */
export class BrokerFetcher {
  private readonly main: FetchConnection
  private readonly second: FetchConnection
  private readonly events: FetchEvents
  private shortWaitMs = shortWait.minMs
  private respondedAt = 0
  /**
   * When `shortPoll()` first skipped a partition, which now waits for the next long poll; null if none. `longPoll()`
   * subtracts the elapsed time from its own wait, so the partition waits at most `maxWaitTimeInMs` in all.
   */
  private leftOutAt: number | null = null
  /** When this broker may be fetched from again after a whole Fetch request has failed; 0 if the last one succeeded. */
  private retryAt = 0
  /**
   * How many Fetch responses in a row were empty and came before their wait was over, and until when `pace()` delays
   * the next Fetch because of that.
   */
  private early = { count: 0, pausedUntil: 0 }
  private isClosed = false

  constructor(
    readonly address: Address,
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {
    this.main = { connection: run.cluster.connect(address), inFlight: null, throttleMs: 0 }
    this.second = { connection: run.cluster.connect(address), inFlight: null, throttleMs: 0 }
    this.events = new FetchEvents(address.nodeId, run)
  }

  close(): void {
    this.isClosed = true
    this.main.connection.close()
    this.second.connection.close()
    this.events.ended()
  }

  update(states: readonly PartitionState[]): void {
    const demand = this.canSendOrWake() && this.demandOf(states)
    if (demand && this.main.inFlight) this.shortPoll(demand)
    else if (demand) this.longPoll(demand)
    this.events.update(states, this.main.inFlight !== null)
  }

  private canSendOrWake(): boolean {
    if (this.main.inFlight && this.second.inFlight) return false
    return this.run.isDueOrWake(Math.max(this.retryAt, this.early.pausedUntil))
  }

  /** Whether the partition's buffer is empty and no Fetch is in flight for it, although a Fetch could be sent now. */
  isStarvedOrWake(state: PartitionState): boolean {
    const { buffer, cursor, backoff } = state
    if (!buffer.isEmpty || isInFlight(this.main, state) || isInFlight(this.second, state)) return false
    if (this.leftOutAt !== null && !buffer.mayHaveBacklog) return false
    return this.canSendOrWake() && !cursor.lookup && this.mayReadOrWake(state) && this.run.isDueOrWake(backoff.retryAt)
  }

  /** Determines which of this broker's partitions can be fetched now. Returns null if no Fetch should be sent yet. */
  private demandOf(states: readonly PartitionState[]): Demand | null {
    const { service, idleWorkers, turns } = this.run
    const { minBytes } = service.fetch
    const running = states.filter(state => this.mayReadOrWake(state))
    const wanted = running.filter(({ cursor, backoff }) => !cursor.lookup && this.run.isDueOrWake(backoff.retryAt))
    // The start offsets of these partitions are being looked up, so they will be added to `wanted` shortly.
    const starting = running.filter(state => state.cursor.lookup && state.lookupDueAt === 0 && !turns.has(state.name))
    const { expectedBytes } = this
    const { fetchable, maxBytes, isFull } = fetchBudget(service, { states, wanted, expectedBytes, idleWorkers })
    if (isFull && wanted.some(({ buffer }) => buffer.isEmpty)) this.makeRoom(states)
    // The broker holds a Fetch until all its partitions together have `minBytes`. A partition whose earliest offset is
    // being looked up would miss this Fetch, and have to reach `minBytes` alone in a later one. So await the lookup.
    if (minBytes > 1 && starting.some(({ cursor }) => cursor.lookup === 'earliest')) return null
    const isStarting = starting.length > 0
    // Lower `minBytes` to 1 while any partition has a backlog, or may have one once its start offset is known. kafkajs
    // fetches all partitions of a broker together, so one backlog makes the broker respond at once. Our Fetch may leave
    // out the partition with the backlog, and the other partitions would then wait longer than with kafkajs.
    const hasBacklog = isStarting || wanted.some(({ buffer }) => buffer.hasBacklog)
    const size = { maxBytes, minBytes: hasBacklog ? Math.min(1, minBytes) : minBytes }
    return { wanted, fetchable, isFull, isStarting, size }
  }

  /** Sends a Fetch on the main connection. It normally waits at the broker up to the consumer's `maxWaitTimeInMs`. */
  private longPoll({ wanted, fetchable, isStarting, size }: Demand): void {
    const { main, second } = this
    const { maxWaitTime, minBytes } = this.run.service.fetch
    // If a short poll is fetching a partition that may have a backlog, leave it out, or its records would come twice.
    // Keep the short poll's other partitions in, so that they are still being fetched after it has returned.
    const due = fetchable.filter(state => !(state.buffer.mayHaveBacklog && isInFlight(second, state)))
    if (!this.isNeededOrWake(due)) return
    let waitMs = Math.max(0, maxWaitTime - (now() - (this.leftOutAt ?? now())))
    this.leftOutAt = null
    // Shorten the wait if other partitions may need this connection soon. That is so if this Fetch leaves partitions
    // out while the second connection is busy too, or if the start offsets of further partitions are being looked up.
    if (second.inFlight && due.length < wanted.length && minBytes <= 1) waitMs = Math.min(waitMs, shortWait.minMs)
    else if (isStarting) waitMs = Math.min(waitMs, this.shortWaitMs)
    else this.shortWaitMs = shortWait.minMs
    this.run.inBackground(() => this.fetch(main, due, size, waitMs))
  }

  /** Sends a Fetch with a short wait on the second connection, for partitions the main connection is not fetching. */
  private shortPoll({ wanted, fetchable, isFull, size }: Demand): void {
    const { maxWaitTime, minBytes } = this.run.service.fetch
    const lacking = fetchable.filter(state => !isInFlight(this.main, state))
    // A service that sets `minBytes` prefers large batches, and a Fetch with a short wait would return small ones. So
    // in that case partitions without a backlog are skipped here, and wait for the next Fetch on the main connection.
    const due = lacking.filter(({ buffer }) => minBytes <= 1 || buffer.mayHaveBacklog)
    if (due.length < lacking.length) this.leftOutAt ??= now()
    // If no partition in this Fetch has a backlog, the Fetch may block this connection for its whole wait. A partition
    // with a backlog whose buffer gets room meanwhile could not be fetched. So delay the Fetch briefly, to give that
    // partition a chance to be included.
    const wouldDelayBacklog =
      !due.some(({ buffer }) => buffer.mayHaveBacklog) &&
      wanted.some(({ buffer, resolvesInPart }) => buffer.hasBacklog || resolvesInPart)
    if (wouldDelayBacklog && !this.run.isDueOrWake(this.respondedAt + shortWait.minMs)) return
    // Use the shortest wait if a partition with a backlog cannot be prefetched. Once its buffer is empty, its handler
    // has to wait until this connection is free again.
    const isUrgent = wanted.some(({ buffer, resolvesInPart }) => resolvesInPart || (isFull && buffer.hasBacklog))
    const waitMs = isUrgent ? shortWait.minMs : this.shortWaitMs
    if (this.isNeededOrWake(due))
      this.run.inBackground(() => this.fetch(this.second, due, size, Math.min(waitMs, maxWaitTime)))
  }

  /**
   * Whether a Fetch is due. It is due at once if a partition may have a backlog. It is also due if a partition's buffer
   * is empty, but while all workers are busy only after `lingerMs`.
   */
  private isNeededOrWake(states: readonly PartitionState[]): boolean {
    if (states.some(({ buffer }) => buffer.mayHaveBacklog)) return true
    if (!states.some(({ buffer }) => buffer.isEmpty)) return false
    return this.run.idleWorkers > 0 || this.run.isDueOrWake(this.respondedAt + lingerMs)
  }

  private mayReadOrWake(state: PartitionState): boolean {
    return this.run.isWantedOrWake(state) && this.retries.mayAttemptOrWake(state)
  }

  /** The Fetch requests in flight are expected to return a full batch for each partition with a backlog. */
  private get expectedBytes(): number {
    const asked = [this.main, this.second].flatMap(({ inFlight }) => [...(inFlight?.keys() ?? [])])
    return asked.filter(({ buffer }) => buffer.hasBacklog).length * this.run.service.maxBytesPerPartition
  }

  /**
   * Frees memory by discarding the buffers of paused or backing-off partitions. Their records are fetched again later.
   */
  private makeRoom(states: readonly PartitionState[]): void {
    for (const state of states) {
      if (this.mayReadOrWake(state) || state.buffer.isEmpty || this.run.turns.has(state.name)) continue
      state.cursor.bufferEvicted()
      this.run.wake()
    }
  }

  private async fetch(via: FetchConnection, states: PartitionState[], size: Demand['size'], maxWaitTime: number) {
    const { service, cluster } = this.run
    const offsets = new Map(states.map(state => [state, state.buffer.fetchOffset]))
    // While this request is in flight, a seek, an offset lookup or a response on the other connection may make it
    // outdated for some of its partitions.
    const isCurrent = (state: PartitionState) =>
      state.cursor.takesFetchAt(offsets.get(state)!) && state.partition.phase !== 'gone'
    const current = () => (this.isClosed ? [] : states.filter(isCurrent))
    const topics = byTopic(states, ({ partition, buffer }) => ({
      partition: partition.id,
      // Without the epoch, a former leader would go on serving this consumer, even if it no longer gets new records.
      currentLeaderEpoch: cluster.partitions(partition.topic)[partition.id]?.leaderEpoch ?? -1,
      fetchOffset: String(buffer.fetchOffset),
      maxBytes: service.maxBytesPerPartition,
    }))
    const sentAt = now()
    via.inFlight = offsets
    try {
      // `mayWait` is false on a shared socket, which a long poll would block. `pace()` then spaces the requests out.
      const response = via.connection.send(
        (broker, mayWait) =>
          broker.fetch({ ...service.fetch, ...size, maxWaitTime: mayWait ? maxWaitTime : 0, topics }),
        'fetch',
      )
      const dueMs = fetchOverdueMs + (this.retryAt > 0 ? 0 : maxWaitTime + via.throttleMs)
      const fetched = await whileOverdue(response, { dueMs, everyMs: fetchOverdueMs }, () => cluster.refresh(states))
      via.throttleMs = fetched.clientSideThrottleTime
      const results = byName(fetched)
      const hasRecords = [...offsets].some(([{ name }, offset]) => advances(results.get(name), offset))
      this.shortWaitMs = hasRecords ? shortWait.minMs : Math.min(shortWait.maxMs, 2 * this.shortWaitMs)
      this.retryAt = 0
      const hasNews = hasRecords || [...results.values()].some(({ error }) => error)
      this.pace(hasNews || size.minBytes <= 0 ? 0 : sentAt + maxWaitTime - now())
      for (const state of current()) {
        const result = results.get(state.name)
        if (result?.error) this.failed(state, result.error)
        else if (result) this.received(state, result, hasRecords)
        // A broker leaves partitions out if the client exceeds its quota. That needs no back-off, but the error is
        // saved so that `status()` can show it if it lasts.
        else state.backoff.error = via.throttleMs > 0 ? quotaExceeded : errorOf(result)
      }
    } catch (error) {
      for (const state of current()) {
        this.failed(state, error)
        this.retryAt = Math.max(this.retryAt, state.backoff.retryAt)
      }
    }
    via.inFlight = null
    this.respondedAt = now()
    if (via === this.main) this.events.ended()
    this.run.wake()
  }

  /**
   * Delays the next Fetch if the broker keeps sending empty responses before the request's wait is over, to avoid a
   * busy loop. `earlyByMs` is how early this response came. A single early response causes no delay: it is normal, for
   * example when the broker names a read replica.
   */
  private pace(earlyByMs: number): void {
    const count = earlyByMs > timerErrorMs ? this.early.count + 1 : 0
    const pauseMs = Math.min(earlyByMs, shortWait.maxMs, shortWait.minMs * 2 ** (count - 2))
    this.early = { count, pausedUntil: count > 1 ? now() + pauseMs : 0 }
  }

  private received(state: PartitionState, fetched: FetchedPartition, responseHasRecords: boolean): void {
    const { cursor, buffer, backoff } = state
    const { preferredReadReplica, lastStableOffset, highWatermark } = fetched
    const hasRecords = advances(fetched, buffer.fetchOffset)
    // Apache Kafka names a preferred read replica only in a response without records, and never names itself. Other
    // broker implementations break both rules, and the replica is then ignored.
    if (preferredReadReplica >= 0 && preferredReadReplica !== this.address.nodeId && !hasRecords) {
      this.redirected(state, preferredReadReplica)
      return
    }
    backoff.succeeded()
    backoff.end()
    state.log.noteResponse(fetched, state.committed.offset)
    if (state.log.needsCheck) return
    if (hasRecords) cursor.recordsFetched(fetched)
    const readsCommitted = this.run.service.fetch.isolationLevel === isolationLevels.readCommitted
    const end = readsCommitted && lastStableOffset >= 0n ? lastStableOffset : highWatermark
    // If the broker sent no records for any partition, no size limit can have held records back. So this partition has
    // nothing left to read, even if its fetch offset is below `end`.
    cursor.backlogSeen(responseHasRecords && end > buffer.fetchOffset)
    if (!responseHasRecords && end > buffer.fetchOffset)
      backoff.error = retriableError(`No records come from offset ${buffer.fetchOffset}, but the log ends at ${end}`)
  }

  /**
   * Switches to the read replica that the broker has named (KIP-392). If a replica redirects the consumer again, or the
   * named broker is unknown, the partition backs off as after a failed request.
   */
  private redirected(state: PartitionState, nodeId: number): void {
    const { service, cluster } = this.run
    const isFromReplica = state.readReplica?.nodeId === this.address.nodeId
    if (nodeId !== state.readReplica?.nodeId) service.events.readReplicaChanged(state.partition, nodeId)
    state.readReplica = { nodeId, until: now() + cluster.maxAgeMs }
    if (!cluster.brokers.has(nodeId))
      this.retries.requestFailed(state, retriableError(`Replica ${nodeId} is not in the metadata`))
    else if (isFromReplica) this.retries.requestFailed(state, retriableError(`The replica refers to broker ${nodeId}`))
  }

  private failed(state: PartitionState, error: unknown): void {
    state.readReplica = null
    if (typeOf(error) === 'OFFSET_OUT_OF_RANGE') state.cursor.offsetOutOfRange()
    else this.retries.requestFailed(state, error)
  }
}
