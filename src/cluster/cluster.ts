import { Condition, now, within } from '../timing'
import { Backoff, backoffMs, connectionClosed, typeOf } from './failures'
import {
  type Address,
  type Broker,
  type Connect,
  type Connection,
  type ConnectionOptions,
  legalName,
  type MetadataResponse,
  type PartitionMetadata,
  topicErrors,
} from './requests'

/** A request that any broker can serve goes to a second one after this time: the first may be frozen. */
const hedgeMs = 500
/** Metadata refreshes less than this apart count as retries of one failure, so the delay between them grows. */
const sameFailureMs = 3000
/** How long an added partition counts as new, so that its first owner starts at its first record. */
const newForMs = 300_000

export const keyOf = ({ host, port }: Address): string => `${host}:${port}`

export interface MetadataListener {
  /** Called when new metadata have arrived, and again when the next refresh may begin. */
  refreshed(): void
  /** Called when a Metadata request has failed with an error that is not retried. */
  failed(error: unknown): void
}

/**
 * Knows the brokers and the leaders of the subscribed partitions. Keeps a connection to each broker for requests that
 * the broker answers at once.
 *
 * kafkajs' own broker pool is not used, because it sleeps up to 30 s between attempts, waits for a frozen broker while others
 * would respond, and fails a whole response for one partition without a leader.
 */
export class Cluster {
  brokers: ReadonlyMap<number, Address> = new Map()
  /** When any broker last responded on any connection, even with an error code. */
  respondedAt = 0
  private readonly topics = new Map<string, readonly PartitionMetadata[]>()
  /** Each topic's partition count, its count before it last grew, and when the growth was seen. */
  private readonly growth = new Map<string, { size: number; before: number; at: number }>()
  /** The topics whose metadata are kept; null while the cluster is closed. */
  private subscribed: readonly string[] | null = null
  private listener: MetadataListener | undefined
  private readonly connections = new Map<string, Connection>()
  private readonly closing = new Condition()
  /** Brokers are asked in turn, so that one with stale metadata cannot mislead for long. */
  private nextBroker = Math.floor(Math.random() * 1000)
  private failuresInARow = 0
  private updatedAt = 0
  private refreshesInARow = 0
  private isRefreshing = false
  private readonly backoff = new Backoff()

  constructor(
    private readonly createConnection: Connect,
    /** The consumer's `metadataMaxAge`, in ms. */
    readonly maxAgeMs: number,
  ) {}

  /** Makes a connection that the caller has to close. */
  connect(address: Address | null, options?: ConnectionOptions): Connection {
    const connection = this.createConnection(address, options)
    return {
      send: async request => {
        try {
          const response = await connection.send(request)
          this.respondedAt = now()
          return response
        } catch (error) {
          if (typeOf(error)) this.respondedAt = now()
          throw error
        }
      },
      close: () => connection.close(),
    }
  }

  open(topics: readonly string[], listener?: MetadataListener): void {
    this.subscribed = topics.filter(topic => legalName.test(topic))
    this.listener = listener
    this.backoff.succeeded()
  }

  close(): void {
    this.subscribed = null
    this.listener = undefined
    for (const connection of this.connections.values()) connection.close()
    this.connections.clear()
    this.closing.notify()
  }

  /** Indexed by partition id; empty for an unknown topic. */
  partitions(topic: string): readonly PartitionMetadata[] {
    return this.topics.get(topic) ?? []
  }

  leaderOf(topic: string, id: number): Address | undefined {
    return this.brokers.get(this.partitions(topic)[id]?.leader ?? -1)
  }

  /** Whether the topic has lately gained this partition, while this consumer ran. */
  wasAdded(topic: string, id: number): boolean {
    return id >= (this.oldSize(topic) ?? Number.POSITIVE_INFINITY)
  }

  /**
   * The partition count before the topic last grew. It expires after `newForMs`, or a service that never commits would
   * replay the added partitions after each move.
   */
  private oldSize(topic: string): number | undefined {
    const growth = this.growth.get(topic)
    return growth && (now() - growth.at > newForMs + 2 * this.maxAgeMs ? growth.size : growth.before)
  }

  /** Sends a request to one broker, without retries; with a null address, to a bootstrap broker. */
  async send<Response>(address: Address | null, request: (broker: Broker) => Promise<Response>): Promise<Response> {
    if (!this.subscribed) throw connectionClosed('The consumer has stopped')
    const key = address ? keyOf(address) : 'bootstrap'
    if (!this.connections.has(key)) this.connections.set(key, this.connect(address))
    return this.connections.get(key)!.send(request)
  }

  /** Sends a request to any broker, and to a second one if the first is slow. No retries. */
  async sendToAny<Response extends object>(request: (broker: Broker) => Promise<Response>): Promise<Response> {
    try {
      const [address, otherAddress] = this.pickTwoBrokers()
      const first = this.send(address, request)
      const response =
        (this.brokers.size > 1 ? await within(first, hedgeMs) : await first) ??
        (await Promise.any([first, this.send(otherAddress, request)]).catch(() => first))
      this.failuresInARow = 0
      return response
    } catch (error) {
      this.failuresInARow++
      throw error
    }
  }

  /**
   * Picks the brokers for both attempts at once: other requests advance the rotation, so a later pick could repeat the
   * first. After as many failures as there are brokers, bootstrap brokers (null) count too: addresses may have changed.
   */
  private pickTwoBrokers(): [Address | null, Address | null] {
    const candidates = [...this.brokers.values(), ...(this.failuresInARow >= this.brokers.size ? [null] : [])]
    const index = this.nextBroker++
    return [candidates[index % candidates.length] ?? null, candidates[(index + 1) % candidates.length] ?? null]
  }

  refreshIfOld(): void {
    if (now() - this.updatedAt > this.maxAgeMs) void this.refresh()
  }

  /** Reads the metadata again, unless that is under way or was done a moment ago. Never rejects. */
  async refresh(): Promise<void> {
    const { subscribed } = this
    // An empty list would request all topics of the cluster.
    if (this.isRefreshing || !subscribed?.length) return
    this.isRefreshing = true
    try {
      const delayMs = await this.sendToAny(broker => broker.metadata([...subscribed])).then(
        response => {
          this.refreshesInARow = now() - this.updatedAt < sameFailureMs ? this.refreshesInARow + 1 : 1
          this.backoff.succeeded()
          this.update(response)
          return backoffMs(this.refreshesInARow)
        },
        error => this.backoff.failed(error),
      )
      if (this.subscribed) await this.closing.wait(delayMs)
    } catch (error) {
      this.listener?.failed(error)
    }
    this.isRefreshing = false
    this.listener?.refreshed()
  }

  update({ brokers, topicMetadata }: MetadataResponse): void {
    this.updatedAt = now()
    // A broker that has just started may know of no brokers.
    if (brokers.length > 0) this.brokers = new Map(brokers.map(broker => [broker.nodeId, broker]))
    for (const { topic, topicErrorCode, partitionMetadata } of topicMetadata) {
      // For an unauthorized topic the old leaders are kept, so that a Fetch reaches them and reports the real error.
      if (topicErrorCode === topicErrors.unauthorized) continue
      const size = partitionMetadata.length
      // An array is used because, for thousands of partitions, building a Map takes half as long as decoding the response.
      const byId = new Array<PartitionMetadata>(size)
      for (const partition of partitionMetadata) byId[partition.partitionId] = partition
      this.topics.set(topic, byId)
      if (size > (this.growth.get(topic)?.size ?? 0))
        this.growth.set(topic, { size, before: this.oldSize(topic) ?? size, at: now() })
    }
    this.listener?.refreshed()
  }
}
