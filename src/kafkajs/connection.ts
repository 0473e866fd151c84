import { connectionClosed, kindOf } from '../cluster/failures'
import type { Address, Broker, Connect, ConnectionOptions, PartitionResults } from '../cluster/requests'
import { now, timers } from '../timing'
import { failedAssumptions } from './assumptions'
import { epochEndsOf } from './epoch-ends'
import { readFetchResponse } from './fetch-response'
import type { KafkaJSBroker, KafkaJSCluster, KafkaJSConnection, ProtocolRequest } from './internals'
import { closeSilentConnections } from './silent-connections'

/** An idle socket is closed after this time, before a firewall or load balancer silently drops it. */
const defaultMaxIdleMs = 60_000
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
    return {
      send(request) {
        if (isClosed) return Promise.reject(closed())
        if (!socket?.isUsable) {
          socket?.close()
          socket = new Socket(cluster, address, options, closeIfSilent)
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

/** A kafkajs `Broker` on a single socket. It never reconnects, so that no half-read response can survive a failure. */
class Socket {
  private readonly broker: Promise<Broker>
  private connection: KafkaJSConnection | undefined
  /** `denied` follows an authorization error for a partition. The next request reconnects with fresh credentials. */
  private state: 'opening' | 'open' | 'denied' | 'closed' = 'opening'
  /** The `reject` function of each request in flight, so that `close()` can fail them without waiting for responses. */
  private readonly inFlight = new Set<(error: unknown) => void>()
  private usedAt = now()
  private readonly idleTimer = timers
    .setInterval(() => {
      if (this.isExpired) this.close()
    }, defaultMaxIdleMs / 2)
    .unref()

  constructor(
    cluster: KafkaJSCluster,
    address: Address | null,
    private readonly options: ConnectionOptions,
    private readonly closeIfSilent: (connection: KafkaJSConnection) => void,
  ) {
    this.broker = this.open(cluster, address)
  }

  get isUsable(): boolean {
    return this.state === 'opening' || (this.state === 'open' && this.connection!.isConnected() && !this.isExpired)
  }

  private get isExpired(): boolean {
    return this.inFlight.size === 0 && now() - this.usedAt >= (this.options.maxIdleMs ?? defaultMaxIdleMs)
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

  private readonly noteDenial = (response: unknown): unknown => {
    const { responses = [] } = response as Partial<PartitionResults<unknown>>
    for (const { partitions } of responses)
      if (this.state === 'open' && partitions.some(({ error }) => error && kindOf(error) === 'denied'))
        this.state = 'denied'
    return response
  }

  private async open(cluster: KafkaJSCluster, address: Address | null): Promise<Broker> {
    const { instanceIdOf, maxIdleMs: _, ...settings } = this.options
    const connectionPool = await cluster.connectionPoolBuilder.build(address ?? undefined)
    const connection = connectionPool.pool[0]!
    if (failedAssumptions({ connection }).length === 0) this.closeIfSilent(connection)
    const connect = connection.connect.bind(connection)
    connection.connect = () => (this.state === 'closed' ? Promise.reject(closed()) : connect())
    connectionPool.send = request => connection.send(adapt(request)).then(this.noteDenial, keepMemberId)
    this.connection = connection
    const broker = cluster.brokerPool.createBroker({
      logger: cluster.rootLogger,
      connectionPool,
      nodeId: address?.nodeId,
      ...settings,
    })
    await broker.connect()
    if (this.state === 'opening') this.state = 'open'
    if (instanceIdOf) addInstanceId(broker, instanceIdOf)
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
function addInstanceId(broker: KafkaJSBroker, instanceIdOf: NonNullable<ConnectionOptions['instanceIdOf']>): void {
  const { lookupRequest } = broker
  broker.lookupRequest = (apiKey, formats) => {
    const encode = lookupRequest(apiKey, formats)
    return content => encode({ ...content, groupInstanceId: instanceIdOf(content?.memberId) })
  }
}

const closed = (): Error => connectionClosed('The connection was closed')
