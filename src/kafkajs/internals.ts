import type { Broker, GroupConfig, MetadataResponse, Offsets } from '../cluster/requests'
import type { TopicPartitions } from '../protocol'
import type { Batch } from '../records/service'
import type { KafkaJSLogger } from './assigner-types'

// The parts of kafkajs 2.2 that this package touches and that kafkajs' own types leave out. assumptions.ts checks them.

/** Made for each `consumer.run()` and each restart. The consumer calls only `start`, `stop` and `commitOffsets`. */
export interface Runner {
  start(): Promise<void>
  stop(): Promise<void>
  commitOffsets(offsets: Offsets): Promise<void>
  /** Logs, disconnects, emits CRASH, and schedules a restart. */
  onCrash(error: unknown): Promise<void>
  retrier(attempt: () => Promise<void>): Promise<void>
  eachMessage: ((payload: object) => unknown) | null
  eachBatch: ((payload: object) => unknown) | null
  eachBatchAutoResolve: boolean
  autoCommit: boolean
  heartbeatInterval: number
  logger: KafkaJSLogger
  instrumentationEmitter: {
    emit(event: string, payload?: object): void
    emitter: { listenerCount(event: string): number }
  }
  fetchManager: {
    start(): Promise<void>
    stop(): Promise<void>
    getFetchers(): { getWorkerQueue(): { getWorkers(): unknown[] } }[]
  }
  consumerGroup: ConsumerGroup
}

/** Holds the consumer's options, and receives its `seek()`, `pause()` and `resume()`. */
export interface ConsumerGroup extends GroupConfig {
  cluster: KafkaJSCluster
  logger: KafkaJSLogger
  assigners: { name: string }[]
  topicsSubscribed: string[]
  topicConfigurations: Record<string, { fromBeginning?: boolean }>
  maxBytesPerPartition: number
  minBytes: number
  maxBytes: number
  maxWaitTime: number
  isolationLevel: number
  rackId: string
  autoCommitInterval: number | null
  autoCommitThreshold: number | null
  subscriptionState: { assign(partitions: TopicPartitions[]): void; isPaused(topic: string, id: number): boolean }
  getNodeIds(): string[]
  seek(target: { topic: string; partition: number; offset: string }): void
  pause(partitions: TopicPartitions[]): void
  resume(partitions: TopicPartitions[]): void
}

export interface KafkaJSBatch extends Batch {
  rawMessages: Batch['messages']
  messagesWithinOffset: Batch['messages']
}

/** A record as kafkajs decodes it. In the message formats before Kafka 0.11, the two optional fields are missing. */
export interface DecodedMessage {
  offset: string
  isControlRecord?: boolean
  batchContext?: { producerId: string; inTransaction: boolean }
}

/** Modules of the copy of kafkajs that has made a consumer. */
export interface Modules {
  Runner: new (options: object) => Runner
  Batch: new (topic: string, fetchOffset: string, partitionData: object) => KafkaJSBatch
  Decoder: new (bytes: Buffer) => object
  decodeMessages(decoder: object): Promise<DecodedMessage[]>
  protocolErrors: { createErrorFromCode(code: number): Error }
}

/** kafkajs makes one cluster object for each consumer, and passes it to the assigner factories. */
export interface KafkaJSCluster {
  connect(): Promise<void>
  disconnect(): Promise<void>
  findGroupCoordinator(options: { groupId: string }): Promise<Broker>
  refreshMetadataIfNecessary(): Promise<void>
  addMultipleTargetTopics(topics: string[]): Promise<void>
  /** Offsets by topic and partition, shared within a Kafka instance. A transaction's `sendOffsets()` writes them. */
  committedOffsets(options: { groupId: string }): Record<string, Record<string, string>>
  brokerPool: {
    brokers: Record<number, KafkaJSBroker>
    metadata: MetadataResponse | null
    metadataMaxAge?: number
    /** Calls `attempt` until it succeeds, calls `bail`, or has failed too often. */
    retrier<Result>(
      attempt: (bail: (error: unknown) => void, count: number, ms: number) => Promise<Result>,
    ): Promise<Result>
    createBroker(options: object): KafkaJSBroker
  }
  connectionPoolBuilder: { build(options?: { host: string; port: number }): Promise<ConnectionPool> }
  rootLogger: unknown
}

export interface KafkaJSBroker extends Broker {
  connect(): Promise<void>
  disconnect(): Promise<void>
  /** Set by `connect()`: finds the encoder of a request, in the highest version that both sides know. */
  lookupRequest(
    apiKey: number,
    formats: unknown,
  ): (content: { memberId?: string; groupInstanceId?: string | null }) => ProtocolRequest
}

export interface ProtocolRequest {
  request: { apiName: string; apiVersion: number }
  response: { decode(bytes: Buffer): Promise<unknown>; parse(data: unknown): Promise<unknown> }
  /** For a Fetch, kafkajs sets this timeout to a little more than `maxWaitTime`. */
  requestTimeout?: number
  logResponseError?: boolean
}

export interface ConnectionPool {
  send(request: ProtocolRequest): Promise<unknown>
  pool: KafkaJSConnection[]
  clientId?: string
}

/** One socket of a pool. */
export interface KafkaJSConnection {
  /** `host:port`. */
  broker: string
  send(request: ProtocolRequest): Promise<unknown>
  requestQueue: {
    throttledUntil: number
    /** Requests that are not sent yet. */
    pending: readonly unknown[]
    scheduleCheckPendingRequests(): void
  }
  /** The very `sasl` object that the service has passed to `new Kafka()`. */
  sasl: {
    oauthBearerProvider?: () => Promise<unknown>
    authenticationProvider?: (place: unknown) => { authenticate(): Promise<void> }
  } | null
  isConnected(): boolean
  connect(): Promise<unknown>
  disconnect(): Promise<unknown>
  rejectRequests(error: Error): void
  /** The chunks of a partly received response, their total length, and the length that completes the response. */
  chunks: Buffer[]
  bytesBuffered: number
  bytesNeeded: number
  socket?:
    | { destroy(error?: Error): unknown; emit?(event: string): unknown; destroyed?: boolean; bytesRead?: number }
    | undefined
}
