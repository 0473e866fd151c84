import type { Address, Broker } from './requests'

/** Makes one request. `mayWait` says whether a Fetch may wait at the broker for records. */
export type Request<Response> = (broker: Broker, mayWait: boolean) => Promise<Response>

/**
 * Marks the requests that can block a socket:
 * - `fetch` waits at the broker for records, unless several connections share the socket;
 * - `round`, a JoinGroup or SyncGroup, waits for the other members;
 * - `isolated` is a request that the broker may ignore, or answer by closing the socket. It never uses a shared socket.
 */
export type RequestKind = 'fetch' | 'round' | 'isolated'

/**
 * A connection to one broker, which responds in the order of the requests. If the connection has no open socket, a
 * request opens one, or borrows the socket of another connection (see src/loop/sockets/connection.ts).
 */
export interface Connection {
  /** Sends a request, without retries. */
  send<Response>(request: Request<Response>, kind?: RequestKind): Promise<Response>
  /** Closes the connection permanently, and rejects the requests in flight at once. */
  close(): void
}

/** Creates a connection to the broker at `address`. If `address` is null, it connects to a bootstrap broker. */
export type Connect = (address: Address | null, options?: ConnectionOptions) => Connection

export interface ConnectionOptions {
  /** The `group.instance.id` that the requests of a static member carry. */
  readonly instanceId?: string | null
  /** Called when a request finds that the broker has closed the idle socket, and opens a new one. */
  readonly onClosedByBroker?: () => void
  /** If false, Metadata requests on this connection never create a topic, whatever the consumer's option says. */
  readonly allowAutoTopicCreation?: false
  /**
   * True if the requests answer a call of the service, such as `subscribe()`. As with kafkajs, only `requestTimeout`
   * limits them, and the service gets their errors.
   */
  readonly isForService?: true
}
