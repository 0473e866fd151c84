import { keyOf } from '../cluster/cluster'
import { retriableError, typeOf } from '../cluster/failures'
import { type Address, byName, byTopic, type Connection, type FetchedPartition, groupBy } from '../cluster/requests'
import { now, whileOverdue } from '../timing'
import { fetchBudget } from './fetch-budget'
import { FetchEvents } from './fetch-events'
import type { Retries } from './retries'
import type { PartitionState, RunState } from './state'

/** While all workers are busy, partitions without a backlog are fetched at this interval, and so in larger batches. */
const lingerMs = 100
/**
 * Bounds of the `maxWaitTime` of `shortPoll()`. A response with records resets the wait to `minMs`; an empty response
 * doubles it.
 */
const shortWait = { minMs: 10, maxMs: 200 }
/** While a Fetch is overdue by this long, metadata are refreshed: its broker may be frozen and no longer the leader. */
const overdueMs = 500

/** Fills the fetch buffers while the handlers work. */
export class Fetcher {
  private readonly brokers = new Map<number, BrokerFetcher>()

  constructor(
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {}

  update(): void {
    const { run, brokers } = this
    const { cluster } = run.membership.group
    for (const [nodeId, fetcher] of brokers) {
      const address = cluster.brokers.get(nodeId)
      if (address && keyOf(address) === keyOf(fetcher.address)) continue
      fetcher.close()
      brokers.delete(nodeId)
    }
    const byBroker = groupBy(run.partitions.values(), state => this.brokerOf(state))
    if (byBroker.has(undefined)) void cluster.refresh()
    for (const [nodeId, address] of cluster.brokers) {
      if (!brokers.has(nodeId)) brokers.set(nodeId, new BrokerFetcher(address, run, this.retries))
      brokers.get(nodeId)!.update(byBroker.get(nodeId) ?? [])
    }
  }

  /** Abandons the requests in flight. */
  close(): void {
    for (const fetcher of this.brokers.values()) fetcher.close()
  }

  /** The id of the partition's leader, or of the replica that the leader has named; undefined if it has neither. */
  brokerOf({ topic, partition, readReplica }: PartitionState): number | undefined {
    const { cluster } = this.run.membership.group
    const hasReplica = readReplica && readReplica.until > now() && cluster.brokers.has(readReplica.nodeId)
    return hasReplica ? readReplica.nodeId : cluster.leaderOf(topic, partition.id)?.nodeId
  }
}

/** A connection for fetches, and the offsets of the Fetch that is in flight on it. */
interface FetchConnection {
  readonly connection: Connection
  inFlight: ReadonlyMap<PartitionState, bigint> | null
}

const isInFlight = ({ inFlight }: FetchConnection, state: PartitionState) =>
  inFlight?.get(state) === state.buffer.fetchOffset

/** What the partitions of one broker need at this moment. */
interface Demand {
  /** The partitions that know their offset, and are neither paused nor backing off. */
  readonly wanted: readonly PartitionState[]
  /** Those of `wanted` that have room in their buffer. */
  readonly fetchable: readonly PartitionState[]
  /** Whether more partitions will be wanted in a moment, when their offsets have been looked up. */
  readonly isStarting: boolean
  readonly size: { minBytes: number; maxBytes: number }
}

/**
 * Fetches from one broker. The main connection long-polls with the consumer's own settings. Such a Fetch can neither be changed
 * nor cancelled, so a second connection serves the partitions that it lacks: those assigned, resumed, sought or drained since.
 */
class BrokerFetcher {
  private readonly main: FetchConnection
  private readonly second: FetchConnection
  private readonly events: FetchEvents
  private shortWaitMs = shortWait.minMs
  private respondedAt = 0
  /** When a short poll first left a partition out. The next long poll subtracts that wait from `maxWaitTimeInMs`. */
  private leftOutAt: number | null = null
  /** End of the back-off after a Fetch has failed as a whole; 0 if the last one succeeded. */
  private retryAt = 0
  private isClosed = false

  constructor(
    readonly address: Address,
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {
    const { cluster } = run.membership.group
    this.main = { connection: cluster.connect(address), inFlight: null }
    this.second = { connection: cluster.connect(address), inFlight: null }
    this.events = new FetchEvents(address.nodeId, run)
  }

  close(): void {
    this.isClosed = true
    this.main.connection.close()
    this.second.connection.close()
    this.events.ended()
  }

  update(states: readonly PartitionState[]): void {
    const canSend = !(this.main.inFlight && this.second.inFlight) && this.run.isDueOrWake(this.retryAt)
    const demand = canSend && this.demandOf(states)
    if (demand && this.main.inFlight) this.shortPoll(demand)
    else if (demand) this.longPoll(demand)
    this.events.update(states, this.main.inFlight !== null)
  }

  /** Which partitions can be fetched now; null if all should wait. */
  private demandOf(states: readonly PartitionState[]): Demand | null {
    const { minBytes } = this.run.service.fetch
    const running = states.filter(state => !this.isSuspended(state))
    const wanted = running.filter(({ lookup, retryAt }) => !lookup && this.run.isDueOrWake(retryAt))
    const starting = running.filter(({ lookup, retryAt }) => lookup && retryAt === 0)
    const { fetchable, maxBytes, isFull } = fetchBudget(this.run, states, wanted, this.expectedBytes)
    if (isFull && wanted.some(({ buffer }) => buffer.isEmpty)) this.makeRoom(states)
    // The partitions of a Fetch reach `minBytes` together. So wait for the lookup of a start offset: otherwise that
    // partition would be fetched later, and have to reach `minBytes` alone.
    if (minBytes > 1 && starting.some(({ lookup }) => lookup === 'earliest')) return null
    const isStarting = starting.length > 0
    // Stock kafkajs fetches all partitions at once, so it would reach `minBytes` with a backlog that this Fetch leaves out.
    const hasBacklog = isStarting || wanted.some(({ buffer }) => buffer.hasBacklog)
    return {
      wanted,
      fetchable,
      isStarting,
      size: { maxBytes, minBytes: hasBacklog ? Math.min(1, minBytes) : minBytes },
    }
  }

  /** Fetches on the main connection, normally with the whole `maxWaitTimeInMs`. */
  private longPoll({ wanted, fetchable, isStarting, size }: Demand): void {
    const { main, second } = this
    const { maxWaitTime, minBytes } = this.run.service.fetch
    // Partitions without a backlog are included even if a short poll is fetching them. If both responses bring the same
    // records, the later one is dropped.
    const due = fetchable.filter(state => !(state.buffer.mayHaveBacklog && isInFlight(second, state)))
    if (!this.isNeeded(due)) return
    let waitMs = Math.max(0, maxWaitTime - (now() - (this.leftOutAt ?? now())))
    this.leftOutAt = null
    // With both connections busy, the partitions that this Fetch leaves out could not be fetched until it returns.
    if (second.inFlight && due.length < wanted.length && minBytes <= 1) waitMs = Math.min(waitMs, shortWait.minMs)
    else if (isStarting) waitMs = Math.min(waitMs, this.shortWaitMs)
    else this.shortWaitMs = shortWait.minMs
    void this.fetch(main, due, { ...size, maxWaitTime: waitMs })
  }

  /** Fetches on the second connection the partitions that the long poll in flight lacks. */
  private shortPoll({ wanted, fetchable, size }: Demand): void {
    const { maxWaitTime, minBytes } = this.run.service.fetch
    const lacking = fetchable.filter(state => !isInFlight(this.main, state))
    // A service that sets `minBytes` prefers large batches, so its partitions without a backlog wait for the next long poll.
    const due = lacking.filter(({ buffer }) => minBytes <= 1 || buffer.mayHaveBacklog)
    if (due.length < lacking.length) this.leftOutAt ??= now()
    // Polling only idle partitions would block this connection just before a partition with a backlog needs it. So the idle
    // partitions wait briefly, to be fetched together with that partition.
    const wouldDelayBacklog =
      !due.some(({ buffer }) => buffer.mayHaveBacklog) &&
      wanted.some(({ buffer, resolvesInPart }) => buffer.hasBacklog || resolvesInPart)
    if (wouldDelayBacklog && !this.run.isDueOrWake(this.respondedAt + shortWait.minMs)) return
    if (this.isNeeded(due))
      void this.fetch(this.second, due, { ...size, maxWaitTime: Math.min(this.shortWaitMs, maxWaitTime) })
  }

  /** A backlog is fetched ahead. New records are fetched when their partition has nothing left, as in stock kafkajs. */
  private isNeeded(states: readonly PartitionState[]): boolean {
    if (states.some(({ buffer }) => buffer.mayHaveBacklog)) return true
    if (!states.some(({ buffer }) => buffer.isEmpty)) return false
    return this.run.idleWorkers > 0 || this.run.isDueOrWake(this.respondedAt + lingerMs)
  }

  private isSuspended(state: PartitionState): boolean {
    return !this.run.isWanted(state) || this.retries.isBackingOff(state)
  }

  /** Paused and failing partitions give up what they have fetched when others need the room. */
  private makeRoom(states: readonly PartitionState[]): void {
    for (const state of states) {
      if (!this.isSuspended(state) || state.buffer.isEmpty || this.run.turns.has(state.name)) continue
      state.refetchFrom(state.buffer.startOffset)
      this.run.wake()
    }
  }

  /** The most bytes that the requests in flight can return for partitions with a backlog. */
  private get expectedBytes(): number {
    const states = [this.main, this.second].flatMap(({ inFlight }) => [...(inFlight?.keys() ?? [])])
    return states.filter(({ buffer }) => buffer.hasBacklog).length * this.run.service.maxBytesPerPartition
  }

  private async fetch(
    via: FetchConnection,
    states: readonly PartitionState[],
    { maxWaitTime, minBytes, maxBytes }: Demand['size'] & { maxWaitTime: number },
  ): Promise<void> {
    const { service, membership } = this.run
    const offsets = new Map(states.map(state => [state, state.buffer.fetchOffset]))
    // The response does not count for a partition whose offset a seek or another Fetch has changed meanwhile.
    const current = () => states.filter(state => !this.isClosed && offsets.get(state) === state.buffer.fetchOffset)
    const topics = byTopic(states, ({ partition, buffer }) => ({
      partition: partition.id,
      fetchOffset: String(buffer.fetchOffset),
      maxBytes: service.maxBytesPerPartition,
    }))
    via.inFlight = offsets
    try {
      const response = via.connection.send(broker =>
        broker.fetch({ ...service.fetch, maxWaitTime, minBytes, maxBytes, topics }),
      )
      const timing = { dueMs: overdueMs + (this.retryAt > 0 ? 0 : maxWaitTime), everyMs: overdueMs }
      const results = byName(await whileOverdue(response, timing, () => membership.group.cluster.refresh()))
      const hasRecords = [...results.values()].some(({ records }) => records.length > 0)
      if (hasRecords) this.run.receivedAt.set(this.address.nodeId, now())
      if (hasRecords) this.shortWaitMs = shortWait.minMs
      else if (maxWaitTime <= this.shortWaitMs) this.shortWaitMs = Math.min(shortWait.maxMs, 2 * this.shortWaitMs)
      this.retryAt = 0
      for (const state of current()) {
        const result = results.get(state.name)
        if (result?.error) this.failed(state, result.error)
        else if (result) this.received(state, result, hasRecords)
      }
    } catch (error) {
      for (const state of current()) {
        this.failed(state, error)
        this.retryAt = Math.max(this.retryAt, state.retryAt)
      }
    }
    via.inFlight = null
    this.respondedAt = now()
    if (via === this.main) this.events.ended()
    this.run.wake()
  }

  private received(state: PartitionState, fetched: FetchedPartition, responseHasRecords: boolean): void {
    const { service, membership } = this.run
    const { buffer } = state
    const { preferredReadReplica: nodeId, lastStableOffset, highWatermark } = fetched
    state.backoff.succeeded()
    state.retryAt = 0
    if (nodeId >= 0) {
      if (nodeId !== state.readReplica?.nodeId) service.events.readReplicaChanged(state.partition, nodeId)
      state.readReplica = { nodeId, until: now() + membership.group.cluster.maxAgeMs }
      if (!membership.group.cluster.brokers.has(nodeId))
        this.retries.requestFailed(state, retriableError(`Replica ${nodeId} is not in the metadata`))
      return
    }
    if (fetched.records.length > 0) buffer.add(fetched)
    const end = service.fetch.isolationLevel === 1 && lastStableOffset >= 0n ? lastStableOffset : highWatermark
    // After a response without any records there is no backlog, even below the end offset: the rest is not readable.
    buffer.hasBacklog = responseHasRecords && end > buffer.fetchOffset
  }

  private failed(state: PartitionState, error: unknown): void {
    state.readReplica = null
    if (typeOf(error) === 'OFFSET_OUT_OF_RANGE') state.lookup = 'range'
    else this.retries.requestFailed(state, error)
  }
}
