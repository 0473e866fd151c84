import type { ConnectionOptions, Request, RequestKind } from '../../cluster/connection'
import { connectionClosed, isUnauthorized, isWrongBroker, kindOf } from '../../cluster/failures'
import type { Address, Broker, PartitionResults } from '../../cluster/requests'
import type { ConnectionPool, KafkaJSBroker, KafkaJSCluster, KafkaJSConnection } from '../../kafkajs/internals'
import type { Step } from '../../kafkajs/steps'
import type { InBackground } from '../../support/background'
import { remove } from '../../support/lists'
import { now, timers } from '../../support/timing'
import { epochEndsOf } from '../requests/epoch-ends'
import { withLeaderEpochs } from '../requests/leader-epochs'
import { withStableOffsets } from '../requests/stable-offsets'
import { adapt, keepMemberId, recordRequestsOf, withOptions } from './request-adapters'
import type { SilenceWatch } from './silent-connections'
import { Wire } from './wire'
import type { WrongBrokerSeries } from './wrong-broker'

/** A socket that is idle for this long has expired: a firewall or load balancer may silently drop it. */
export const maxIdleMs = 60_000
/**
 * How long a socket counts as shared after another connection has asked to borrow it. That is longer than the usual gap
 * between two heartbeats.
 */
const sharedMs = 5000
/** JoinGroup's API key, and the version from which a broker issues member ids (KIP-394). */
const joinGroup = { apiKey: 11, issuesIdsSince: 4 }
/** Fetch version 15 came with Kafka 3.5. No version reveals the earlier releases that have the fix of KAFKA-14009. */
const sinceKafka35 = { apiKey: 1, apiVersion: 15 }
/** Metadata version 11 came with Kafka 2.8. */
const sinceKafka28 = { apiKey: 3, apiVersion: 11 }

/** The connection for which a socket sends a request. */
export interface Sender {
  readonly options: ConnectionOptions
  readonly wrongBroker: WrongBrokerSeries
}

/** What a socket adds to the methods of its kafkajs connection. */
export interface SocketSteps {
  readonly refuseIfClosed: Step<KafkaJSConnection['connect']>
}

/** Builds an unconnected kafkajs pool. A socket uses only its first connection, which gets `stepsOfSocket`. */
export type BuildPool = (
  address?: Pick<Address, 'host' | 'port'>,
  stepsOfSocket?: SocketSteps,
) => Promise<ConnectionPool>

/** What it takes to open a socket. A null address means a bootstrap broker. */
export interface Endpoint {
  readonly cluster: KafkaJSCluster
  readonly address: Address | null
  readonly buildPool: BuildPool
  watchSilence(connection: KafkaJSConnection): SilenceWatch
}

interface InFlight {
  readonly sender: Sender
  /** Whether the broker may delay the response, which also delays the responses to all later requests. */
  readonly blocks: boolean
  /** Null once the sender has abandoned the request. */
  reject: ((error: unknown) => void) | null
}

/** A kafkajs `Broker` on a single socket. It never reconnects, so that no half-read response can survive a failure. */
export class Socket {
  /** Resolves when the socket is connected and authenticated. */
  readonly opened: Promise<KafkaJSBroker>
  readonly createdAt = now()
  /** When a request last succeeded, by `now()`. */
  respondedAt = Number.NEGATIVE_INFINITY
  private isReleased = false
  private connection: KafkaJSConnection | undefined
  /**
   * A socket becomes `stale` after an authorization error, or after a lasting `WrongBrokerSeries`. The next request
   * then reconnects, which resolves the broker's host name again and uses fresh credentials.
   */
  private state: 'opening' | 'open' | 'stale' | 'closed' = 'opening'
  private readonly inFlight: InFlight[] = []
  private broker: KafkaJSBroker | undefined
  private ownersBroker: Broker | undefined
  private silence: SilenceWatch | undefined
  private usedAt = now()
  private sharedUntil = 0
  private readonly idleTimer = timers.setInterval(() => this.inBackground(this.onChange), maxIdleMs / 2).unref()

  /** @param onChange called when the socket may have become free for a borrower, or may no longer be needed */
  constructor(
    endpoint: Endpoint,
    private readonly owner: Sender,
    private readonly inBackground: InBackground,
    private readonly onChange: () => void,
  ) {
    this.opened = this.open(endpoint)
  }

  get isOpen(): boolean {
    return (this.state === 'open' || this.state === 'stale') && this.connection!.isConnected()
  }

  get isClosed(): boolean {
    return this.state === 'closed'
  }

  /** Whether the socket is open, and there is no reason to replace it. */
  get isSound(): boolean {
    return this.state === 'open' && this.isOpen && !this.isExpired
  }

  get wasClosedByBroker(): boolean {
    return this.state === 'open' && !this.isOpen
  }

  /** Whether no request waits for a response, and the owning connection would not send its next request here. */
  get isSpare(): boolean {
    return this.isReleased ? this.inFlight.every(({ reject }) => !reject) : this.isExpired
  }

  get load(): number {
    return this.inFlight.length
  }

  get isShared(): boolean {
    return this.sharedUntil > 0 && now() < this.sharedUntil
  }

  private get isExpired(): boolean {
    return this.state !== 'opening' && this.inFlight.length === 0 && now() - this.usedAt >= maxIdleMs
  }

  /** Whether a request of `sender` would wait behind another connection's request that the broker may delay. */
  isBlockedFor(sender: Sender): boolean {
    for (const each of this.inFlight) if (each.blocks && each.sender !== sender) return true
    return false
  }

  /** Keeps the next Fetch requests from waiting at the broker, so that the socket stays free for borrowers. */
  share(): void {
    this.sharedUntil = now() + sharedMs
  }

  /** The socket must have been opened. */
  send<Response>(sender: Sender, request: Request<Response>, kind?: RequestKind): Promise<Response> {
    const isOwner = sender === this.owner
    if (!isOwner) this.share()
    const blocks = kind === 'fetch' ? !this.isShared : kind !== undefined
    return new Promise((resolve, reject) => {
      const entry = { sender, blocks, reject }
      this.inFlight.push(entry)
      const succeeded = (response: Response) => {
        resolve(response)
        this.ended(entry)
        this.respondedAt = this.usedAt
      }
      const failed = (error: unknown) => {
        reject(error)
        this.inBackground(() => this.noteError(error))
        this.ended(entry)
      }
      try {
        request(isOwner ? this.ownersBroker! : withOptions(this.broker!, sender.options), blocks).then(
          succeeded,
          failed,
        )
      } catch (error) {
        failed(error)
      }
    })
  }

  private ended(entry: InFlight): void {
    remove(this.inFlight, entry)
    this.usedAt = now()
    if (this.isReleased || this.isShared) this.inBackground(this.onChange)
  }

  /** Called when the owning connection has been closed, or has got another socket. */
  release(): void {
    this.isReleased = true
  }

  /** Rejects the requests of one connection without waiting for their responses. Other connections' requests go on. */
  abandon(sender: Sender): void {
    for (const entry of this.inFlight) {
      if (entry.sender !== sender) continue
      entry.reject?.(closed())
      entry.reject = null
    }
  }

  close(error: unknown = closed()): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    timers.clearInterval(this.idleTimer)
    this.silence?.close()
    for (const { reject } of this.inFlight) reject?.(error)
    const socket = this.connection?.socket
    // Emitting `end` makes kafkajs believe that the broker has closed the socket. kafkajs then clears its timers,
    // including the timeout of a pending connect, and logs no error.
    socket?.emit?.('end')
    socket?.destroy()
  }

  private noteError(error: unknown): void {
    if (isUnauthorized(error)) {
      if (this.state === 'open') this.state = 'stale'
    } else if (kindOf(error) === 'unreachable' || kindOf(error) === 'denied') this.close(error)
    else if (isWrongBroker(error)) this.countWrongBroker()
  }

  private readonly notePartitionErrors = (response: unknown): unknown => {
    const { responses = [] } = response as Partial<PartitionResults<unknown>>
    const has = (test: (error: unknown) => boolean) =>
      responses.some(({ partitions }) => partitions.some(({ error }) => error && test(error)))
    if (this.state === 'open' && has(isUnauthorized)) this.state = 'stale'
    if (has(isWrongBroker)) this.countWrongBroker()
    return response
  }

  private countWrongBroker(): void {
    if (this.state === 'open' && this.owner.wrongBroker.isLasting()) this.state = 'stale'
  }

  /**
   * Suppresses the two errors that kafkajs logs for each failed authentication, if a stop has cut the authentication
   * short, or if the credentials of a new socket are rejected. For rejected credentials, `BrokerSockets` logs one
   * warning instead.
   */
  private muteAuthentication(connection: KafkaJSConnection): void {
    const isDenial = (message: string) => kindOf({ name: 'KafkaJSSASLAuthenticationError', message }) === 'denied'
    const isMuted = (message: string) => this.isClosed || (this.state === 'opening' && isDenial(message))
    const { logger } = connection
    if (!logger?.namespace) return
    const namespace = logger.namespace.bind(logger)
    logger.namespace = name => {
      const inner = namespace(name)
      return { ...inner, error: (...line) => isMuted(line[0]) || inner.error(...line) }
    }
  }

  private async open({ cluster, address, buildPool, watchSilence }: Endpoint): Promise<KafkaJSBroker> {
    const connectionPool = await buildPool(address ?? undefined, {
      refuseIfClosed: connect => (this.isClosed ? Promise.reject(closed()) : connect()),
    })
    const connection = connectionPool.pool[0]!
    this.silence = watchSilence(connection)
    const wire = new Wire(connection, this.silence, () => this.state === 'opening')
    this.muteAuthentication(connection)
    connectionPool.send = request =>
      connection.send(adapt(withLeaderEpochs(request, broker))).then(this.notePartitionErrors, keepMemberId)
    this.connection = connection
    const broker = cluster.brokerPool.createBroker({
      logger: cluster.rootLogger,
      connectionPool,
      nodeId: address?.nodeId,
    })
    await broker.connect()
    if (this.isClosed || !connection.isConnected()) throw closed()
    this.state = 'open'
    this.usedAt = now()
    broker.issuesMemberIds = (broker.versions?.[joinGroup.apiKey]?.maxVersion ?? 0) >= joinGroup.issuesIdsSince
    broker.updatesTimeouts = (broker.versions?.[sinceKafka35.apiKey]?.maxVersion ?? 0) >= sinceKafka35.apiVersion
    broker.rotatesFetchSessions = (broker.versions?.[sinceKafka28.apiKey]?.maxVersion ?? 0) >= sinceKafka28.apiVersion
    broker.offsetForLeaderEpoch = epochEndsOf(broker, connectionPool)
    broker.offsetFetch = withStableOffsets(broker)
    Object.assign(broker, recordRequestsOf(broker, wire, this.notePartitionErrors))
    this.broker = broker
    this.ownersBroker = withOptions(broker, this.owner.options)
    return broker
  }
}

export const closed = (): Error => connectionClosed('The connection was closed')
