import { whileOverdue } from '../support/alarm'
import { Condition, now, within } from '../support/timing'
import { legalName } from './codes'
import type { Connect, Connection, ConnectionOptions, Request, RequestKind } from './connection'
import { Backoff, backoffMs, connectionClosed, kindOf, typeOf } from './failures'
import { KnownTopics } from './known-topics'
import type { Address, Broker, MetadataResponse } from './requests'

/** A broker that is silent for this long may be frozen, so `sendToAny` sends the request to a second broker too. */
const hedgeMs = 500
/** Metadata refreshes less than this far apart suggest a lasting problem, so `refresh` backs off longer each time. */
const sameFailureMs = 3000
/** How long after its last request a connection is kept, if the metadata do not list its address. */
const unlistedMs = 60_000

export const keyOf = (address: Address | null): string => (address ? `${address.host}:${address.port}` : 'bootstrap')

const isOutOfReach = (error: unknown) => kindOf(error) === 'unreachable' || kindOf(error) === 'denied'

export interface MetadataListener {
  /** Called when new metadata have arrived, and when `refresh()` has finished its back-off and can be called again. */
  refreshed(): void
  /** Called when a Metadata request has failed with an error that is not retried. */
  failed(error: unknown): void
}

/**
 * Caches the addresses of the brokers and the leaders of the subscribed partitions. Keeps one connection to each broker
 * for short requests such as Metadata and ListOffsets.
 *
 * kafkajs' own broker pool is not used, because it sleeps up to 30 s between attempts, waits for a frozen broker while
 * others would respond, and fails a whole response for one partition without a leader.
 */
export class Cluster extends KnownTopics {
  brokers: ReadonlyMap<number, Address> = new Map()
  /** When the last response from any broker arrived, by `now()`. A response with an error code counts too. */
  respondedAt = 0
  /** The topics for which `refresh` requests metadata. Null before `open()` and after `close()`. */
  private subscribed: readonly string[] | null = null
  private listener: MetadataListener | undefined
  private readonly connections = new Map<string, Connection & { usedAt: number }>()
  private readonly closing = new Condition()
  /** `sendToAny` rotates the brokers by this counter, so a broker with stale metadata does not get every request. */
  private nextBroker = Math.floor(Math.random() * 1000)
  private failuresInARow = 0
  /** The broker that has responded most recently, and to which a socket is therefore open. */
  private responder: Address | null = null
  /** True if the last `sendToAny` has reached no broker. */
  private hasMissed = false
  /** The topics that the next Metadata request has to include. */
  private readonly stale = new Set<string>()
  /** When the metadata of all subscribed topics last arrived. `refreshedAt` is the same for any of the topics. */
  private updatedAt = 0
  private refreshedAt = 0
  private refreshesInARow = 0
  private isRefreshing = false
  private readonly backoff = new Backoff()

  constructor(
    private readonly createConnection: Connect,
    maxAgeMs: number,
  ) {
    super(maxAgeMs)
  }

  /** Creates a connection whose responses update `respondedAt`. The caller has to close it; `close()` does not. */
  connect(address: Address | null, options?: ConnectionOptions): Connection {
    const connection = this.createConnection(address, options)
    return {
      send: async (request, kind) => {
        try {
          const response = await connection.send(request, kind)
          this.respondedAt = now()
          this.responder = address
          return response
        } catch (error) {
          if (typeOf(error)) this.respondedAt = now()
          if (address && address.nodeId === this.responder?.nodeId && isOutOfReach(error)) this.responder = null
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

  leaderOf(topic: string, id: number): Address | undefined {
    return this.brokers.get(this.partitions(topic)[id]?.leader ?? -1)
  }

  /** Sends a request to one broker, without retries. A null address means a bootstrap broker. */
  async send<Response>(address: Address | null, request: Request<Response>, kind?: RequestKind): Promise<Response> {
    if (!this.subscribed) throw connectionClosed('The consumer has stopped')
    const key = keyOf(address)
    const connection = this.connections.get(key) ?? { ...this.connect(address), usedAt: 0 }
    this.connections.set(key, connection)
    connection.usedAt = now()
    return connection.send(request, kind)
  }

  /**
   * Sends a request that stock kafkajs does not need. A broker or proxy may ignore such a request, or close the
   * connection, and that must not delay other requests. So if there is no response after `limitMs`, the connection is
   * closed, and the request is sent once more on a new connection.
   *
   * The error is of the kind `unreachable` only if the broker really cannot be reached. It is `fatal`:
   * - if the second attempt fails too, although the broker has just accepted its connection;
   * - if the broker responds on other sockets but accepts no new one, because this request never borrows a socket.
   */
  async sendOptional<Response>(address: Address, request: (broker: Broker) => Promise<Response>, limitMs: number) {
    const key = keyOf(address)
    for (let attempt = 1; ; attempt++) {
      const startedAt = now()
      let sentOn: Connection | undefined
      const giveUp = () => {
        sentOn?.close()
        if (this.connections.get(key) === sentOn) this.connections.delete(key)
      }
      const watched = (broker: Broker) => {
        sentOn = this.connections.get(key)
        // A broker that has taken long to accept the connection gets more time.
        return whileOverdue(request(broker), limitMs + 2 * (now() - startedAt), giveUp)
      }
      try {
        return await this.send(address, watched, 'isolated')
      } catch (error) {
        if (!sentOn || !this.subscribed || kindOf(error) !== 'unreachable') throw error
        if (attempt > 1) throw new Error('no response on two connections in a row')
      }
    }
  }

  /** Sends a request to any broker, and also to a second broker if the first is slow. Does not retry. */
  async sendToAny<Response extends object>(request: (broker: Broker) => Promise<Response>): Promise<Response> {
    try {
      const turn = this.nextBroker++
      // If the last request has reached no broker, they may be refusing new connections.
      const address = this.inOrder(turn, this.hasMissed)[0]!
      const first = this.send(address, request)
      const [asked, responses] = [[keyOf(address)], [first]]
      let response = await within(first, hedgeMs)
      while (!response) {
        // Chosen only now, because new metadata may name another broker. The last responder may have been shutting down,
        // so each later one is asked too.
        const candidates = this.inOrder(turn, true).slice(0, asked.length === 1 ? undefined : 1)
        const next = candidates.find(each => !asked.includes(keyOf(each)))
        if (next !== undefined) {
          asked.push(keyOf(next))
          responses.push(this.send(next, request))
        }
        response = await within(
          Promise.any(responses).catch(() => first),
          hedgeMs,
        )
      }
      this.failuresInARow = 0
      this.hasMissed = false
      return response
    } catch (error) {
      this.failuresInARow++
      this.hasMissed = isOutOfReach(error)
      throw error
    }
  }

  /** The brokers in rotation, from the one whose `turn` it is. The last responder, whose socket is open, may go first. */
  private inOrder(turn: number, isResponderFirst: boolean): (Address | null)[] {
    // After as many failures as there are brokers, the addresses may be stale, so a bootstrap broker (null) is added.
    const all = [...this.brokers.values(), ...(this.failuresInARow >= this.brokers.size ? [null] : [])]
    const rotated = all.map((_, i) => all[(turn + i) % all.length] ?? null)
    const responder = this.brokers.get(this.responder?.nodeId ?? -1)
    return responder && isResponderFirst ? [responder, ...rotated] : rotated
  }

  refreshIfOld(): void {
    if (now() - this.updatedAt > this.maxAgeMs) void this.refresh()
  }

  /**
   * Requests the metadata of these partitions' topics, or else of all subscribed topics, and then backs off. If an
   * earlier refresh or its back-off is still under way, this only records the topics for the next call. Never rejects:
   * an error that is not retried goes to the listener.
   */
  async refresh(partitions?: readonly { readonly topic: string }[]): Promise<void> {
    const { subscribed, stale } = this
    // Without subscribed topics nothing is sent, because a Metadata request with an empty list would return all topics.
    if (!subscribed?.length) return
    for (const topic of partitions?.map(({ topic }) => topic) ?? subscribed) stale.add(topic)
    if (this.isRefreshing) return
    this.isRefreshing = true
    // Yield first, so that other partitions that have failed in the same response can add their topics to this request.
    await null
    const failed = subscribed.filter(topic => stale.has(topic))
    const topics = failed.length > 0 ? failed : [...subscribed]
    stale.clear()
    try {
      const delayMs = await this.sendToAny(broker => broker.metadata(topics)).then(
        response => {
          const isSameFailure = now() - this.refreshedAt < sameFailureMs && !this.showsElection(response)
          this.refreshesInARow = isSameFailure ? this.refreshesInARow + 1 : 1
          this.refreshedAt = now()
          this.backoff.succeeded()
          this.update(response, { hasAllTopics: topics.length === subscribed.length })
          return backoffMs(this.refreshesInARow)
        },
        // An authentication or authorization error of a Metadata request is retried without a limit. Such errors end
        // the consumer only if they keep it from fetching, committing or staying in the group.
        error => (kindOf(error) === 'denied' ? backoffMs(this.failuresInARow) : this.backoff.failed(error)),
      )
      if (this.subscribed) await this.closing.wait(delayMs)
    } catch (error) {
      this.listener?.failed(error)
    }
    this.isRefreshing = false
    this.listener?.refreshed()
  }

  /** Whether a partition has a newer leader epoch than is known. That explains the failure, so the next is a new one. */
  private showsElection({ topicMetadata }: MetadataResponse): boolean {
    return topicMetadata.some(({ topic, partitionMetadata }) => {
      const known = this.partitions(topic)
      return partitionMetadata.some(({ partitionId, leaderEpoch = -1 }) => {
        const before = known[partitionId]?.leaderEpoch ?? -1
        return before >= 0 && leaderEpoch > before
      })
    })
  }

  update({ brokers, topicMetadata }: MetadataResponse, { hasAllTopics = true, mayBeOld = false } = {}): void {
    if (hasAllTopics) this.updatedAt = now()
    this.brokers = new Map(brokers.map(broker => [broker.nodeId, broker]))
    this.closeUnlisted()
    this.updateTopics(topicMetadata, mayBeOld)
    this.listener?.refreshed()
  }

  private closeUnlisted(): void {
    const listed = new Set([...this.brokers.values()].map(keyOf))
    for (const [key, connection] of this.connections) {
      if (listed.has(key) || now() - connection.usedAt < unlistedMs) continue
      connection.close()
      this.connections.delete(key)
    }
  }
}
