import { connectionClosed, isMisdirected, kindOf } from '../cluster/failures'
import type { Address, Broker, Connect, ConnectionOptions, PartitionResults } from '../cluster/requests'
import { now, timers } from '../timing'
import { failedAssumptions } from './assumptions'
import { epochEndsOf } from './epoch-ends'
import { readFetchResponse } from './fetch-response'
import type { KafkaJSBroker, KafkaJSCluster, KafkaJSConnection, ProtocolRequest } from './internals'
import { closeSilentConnections } from './silent-connections'

/** An idle socket is closed after this time, before a firewall or load balancer silently drops it. */
const maxIdleMs = 60_000
/** JoinGroup's API key, and the version from which a broker issues member ids (KIP-394). */
const joinGroup = { apiKey: 11, issuesIdsSince: 4 }
/** For these requests, kafkajs throws if any partition has an error. `addPartitionErrors` keeps the rest usable. */
const withPartitionErrors = new Set(['Fetch', 'ListOffsets', 'OffsetCommit', 'OffsetFetch'])

/**
 * Makes connections with the kafkajs consumer's own TLS, SASL, timeouts, socket factory and instrumentation events.
 * A connection opens a new `Socket` for the next request when the current one is no longer usable.
 *
 * @param sessionMs returns the consumer's session timeout in ms, or 0 while that is unknown
 */
export function connectionsOf(cluster: KafkaJSCluster, sessionMs: () => number): Connect {
  const closeIfSilent = closeSilentConnections(sessionMs)
  return (address, options = {}) => {
    let socket: Socket | undefined
    let isClosed = false
    const misdirection = new Misdirection()
    return {
      send(request) {
        if (isClosed) return Promise.reject(closed())
        if (!socket?.isUsable) {
          if (socket?.wasClosedByBroker) options.onClosedByBroker?.()
          socket?.close()
          socket = new Socket(cluster, address, options, closeIfSilent, misdirection)
        }
        return socket.send(request)
      },
      close() {
        isClosed = true
        socket?.close()
      },
    }
  }
}

/** Returns the consumer's client id. kafkajs exposes it only on connection pools, so this builds one, unconnected. */
export async function clientIdOf({ connectionPoolBuilder }: KafkaJSCluster): Promise<string> {
  return (await connectionPoolBuilder?.build?.({ host: 'localhost', port: 1 }))?.clientId ?? ''
}

/**
 * A series of responses which say that their requests belong to another broker. Each request was sent after a new
 * lookup. So if the series lasts, the broker's name may have led to the wrong host when the socket was opened.
 */
class Misdirection {
  private series = { count: 0, since: 0, dueAt: 0, lastAt: Number.NEGATIVE_INFINITY }

  /**
   * Counts such a response, and returns whether to replace the socket: after four of them in over 2 s, and then ever
   * more rarely, because a broker that is still creating its partitions responds in the same way.
   */
  isLasting(): boolean {
    const at = now()
    if (at - this.series.lastAt > 10_000) this.series = { count: 0, since: at, dueAt: at + 2000, lastAt: at }
    const { series } = this
    series.lastAt = at
    if (++series.count < 4 || at < series.dueAt) return false
    series.dueAt = at + Math.min(at - series.since, 30_000)
    return true
  }
}

/** A kafkajs `Broker` on a single socket. It never reconnects, so that no half-read response can survive a failure. */
class Socket {
  private readonly broker: Promise<Broker>
  private connection: KafkaJSConnection | undefined
  /**
   * `stale` follows an authorization error for a partition, or a `Misdirection`. The next request reconnects, which
   * resolves the broker's name again and uses fresh credentials.
   */
  private state: 'opening' | 'open' | 'stale' | 'closed' = 'opening'
  /** The `reject` function of each request in flight, so that `close()` can fail them without waiting for responses. */
  private readonly inFlight = new Set<(error: unknown) => void>()
  private usedAt = now()
  private readonly idleTimer = timers
    .setInterval(() => {
      if (this.isExpired) this.close()
    }, maxIdleMs / 2)
    .unref()

  constructor(
    cluster: KafkaJSCluster,
    address: Address | null,
    private readonly options: ConnectionOptions,
    private readonly closeIfSilent: (connection: KafkaJSConnection) => void,
    private readonly misdirection: Misdirection,
  ) {
    this.broker = this.open(cluster, address)
  }

  get isUsable(): boolean {
    return this.state === 'opening' || (this.state === 'open' && this.connection!.isConnected() && !this.isExpired)
  }

  get wasClosedByBroker(): boolean {
    return this.state === 'open' && !this.connection!.isConnected()
  }

  private get isExpired(): boolean {
    return this.inFlight.size === 0 && now() - this.usedAt >= maxIdleMs
  }

  send<Response>(request: (broker: Broker) => Promise<Response>): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.inFlight.add(reject)
      this.broker
        .then(request)
        .then(resolve, error => {
          reject(error)
          if (this.state === 'opening' || kindOf(error) === 'unreachable' || kindOf(error) === 'denied')
            this.close(error)
          else if (isMisdirected(error)) this.noteMisdirection()
        })
        .finally(() => {
          this.inFlight.delete(reject)
          this.usedAt = now()
        })
    })
  }

  close(error: unknown = closed()): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    timers.clearInterval(this.idleTimer)
    for (const reject of this.inFlight) reject(error)
    const socket = this.connection?.socket
    // Emitting `end` makes kafkajs believe that the broker has closed the socket. kafkajs then clears its timers,
    // including the timeout of a pending connect, and logs no error.
    socket?.emit?.('end')
    socket?.destroy()
  }

  private readonly notePartitionErrors = (response: unknown): unknown => {
    const { responses = [] } = response as Partial<PartitionResults<unknown>>
    const has = (test: (error: unknown) => boolean) =>
      responses.some(({ partitions }) => partitions.some(({ error }) => error && test(error)))
    if (this.state === 'open' && has(error => kindOf(error) === 'denied')) this.state = 'stale'
    if (has(isMisdirected)) this.noteMisdirection()
    return response
  }

  private noteMisdirection(): void {
    if (this.state === 'open' && this.misdirection.isLasting()) this.state = 'stale'
  }

  private async open(cluster: KafkaJSCluster, address: Address | null): Promise<Broker> {
    const { instanceId, onClosedByBroker: _, ...settings } = this.options
    const connectionPool = await cluster.connectionPoolBuilder.build(address ?? undefined)
    const connection = connectionPool.pool[0]!
    if (failedAssumptions({ connection }).length === 0) this.closeIfSilent(connection)
    const connect = connection.connect.bind(connection)
    connection.connect = () => (this.state === 'closed' ? Promise.reject(closed()) : connect())
    connectionPool.send = request => connection.send(adapt(request)).then(this.notePartitionErrors, keepMemberId)
    this.connection = connection
    const broker = cluster.brokerPool.createBroker({
      logger: cluster.rootLogger,
      connectionPool,
      nodeId: address?.nodeId,
      ...settings,
    })
    await broker.connect()
    if (this.state === 'opening') this.state = 'open'
    if (instanceId) addInstanceId(broker, instanceId)
    broker.issuesMemberIds = (broker.versions?.[joinGroup.apiKey]?.maxVersion ?? 0) >= joinGroup.issuesIdsSince
    broker.offsetForLeaderEpoch = epochEndsOf(broker, connectionPool)
    return broker
  }
}

/**
 * Returns a copy of a kafkajs request that uses this package's response parsers. It also turns off kafkajs' logging of
 * error responses, because errors such as REBALANCE_IN_PROGRESS are routine, and the callers handle them.
 */
function adapt(protocol: ProtocolRequest): ProtocolRequest {
  const { apiName, apiVersion } = protocol.request
  const response = { ...protocol.response }
  if (apiName === 'Fetch') response.decode = async bytes => readFetchResponse(bytes, apiVersion)
  if (apiName === 'Metadata') response.parse = async data => data
  if (withPartitionErrors.has(apiName)) response.parse = data => addPartitionErrors(data, protocol.response)
  return { ...protocol, response, logResponseError: false }
}

/**
 * Sets `error` on each partition of the response that has an error code. To get the same error object as stock kafkajs,
 * it calls kafkajs' `parse` on a response with only that partition, and catches what that throws.
 */
async function addPartitionErrors(data: unknown, { parse }: ProtocolRequest['response']): Promise<unknown> {
  const response = data as PartitionResults<{ errorCode: number }>
  await parse({ ...response, responses: [] })
  for (const { topic, partitions } of response.responses)
    for (const partition of partitions)
      if (partition.errorCode !== 0)
        partition.error = await parse({
          ...response,
          responses: [{ topic, topicName: topic, partitions: [partition] }],
        }).catch(error => error)
  return response
}

/**
 * A first JoinGroup fails with MEMBER_ID_REQUIRED, which carries the new member id. kafkajs would catch the error by
 * name and retry without revealing the id. Renaming the error lets it reach `Coordinator.joinGroup`, which needs it.
 */
function keepMemberId(error: Error): never {
  if (error?.name === 'KafkaJSMemberIdRequired') error.name = 'MemberIdRequired'
  throw error
}

/** Adds `group.instance.id` (KIP-345) to a broker's requests. kafkajs can encode it, but its `Broker` never sets it. */
function addInstanceId(broker: KafkaJSBroker, groupInstanceId: string): void {
  const { lookupRequest } = broker
  broker.lookupRequest = (apiKey, formats) => {
    const encode = lookupRequest(apiKey, formats)
    return content => encode({ ...content, groupInstanceId })
  }
}

const closed = (): Error => connectionClosed('The connection was closed')
