/** What a `MemberProcess` and its child send to each other, as JSON lines: commands on stdin, reports on stdout. */
import type { ConsumerConfig, ConsumerRunConfig, KafkaConfig } from 'kafkajs'
import type { AssignorOptions, HandOverOptions, HandOverResult } from '../../../src'
import type { Assignment, RecordAt } from '../ledger'

/** A strategy of this package, `stock` for the client's own default, or `malformed` for an undecodable subscription. */
export type AssignerName = 'cooperative-sticky' | 'sticky' | 'range' | 'roundrobin' | 'stock' | 'malformed'

export interface MemberConfig {
  brokers: string[]
  groupId: string
  clientId: string
  topics: string[]
  assigner: AssignerName
  /** The assignor's options, as far as JSON can carry them. */
  options?: AssignorOptions
  /** Leaves `keepKafkaJSLoop` of an eager assignor at its default. Otherwise the member asks for the package's loop. */
  defaultLoop?: boolean
  /** The callback options whose calls the member reports. */
  observe?: ('onPartitionsRevoked' | 'onPartitionsLost')[]
  mode?: 'eachMessage' | 'eachBatch'
  handlerDelayMs?: number
  /** How long it takes to load a partition's state, for which `eachMessage` waits. `onWarmUp` loads it ahead. */
  loadMs?: number
  /** Leaves `onWarmUp` out, as the README's example does. */
  withoutWarmUp?: boolean
  /** A file that `onPartitionsAssigned` reads, so that it throws while the file is missing. */
  store?: string
  /** Makes a member that runs Confluent's client pause a new partition while its state loads. */
  pausesToLoad?: boolean
  /** Whether the member calls `handOver()` at SIGTERM, before it disconnects. */
  handOver?: boolean
  /** Makes `eachMessage` commit each record with `commitOffsets()`. */
  manualCommit?: boolean
  /** The kafkajs instrumentation events that the member reports. */
  events?: ('HEARTBEAT' | 'REQUEST')[]
  /** Maps each broker's port to the port of a `BrokerProxy`, to which the member connects instead. */
  routes?: Record<number, number>
  /** Keeps kafkajs' default timeouts and retries. Otherwise they are short, so that tests end soon. */
  defaultTimeouts?: boolean
  kafka?: Partial<KafkaConfig>
  consumer?: Partial<ConsumerConfig>
  run?: ConsumerRunConfig
  /** Consumer properties, such as `session.timeout.ms`, for a member that runs Kafka's Java client or Confluent's. */
  properties?: Record<string, string>
}

export interface Commands {
  /** `wallClockAheadMs` is `Date.now() - now()`, from which a member in another language can compute `now()`. */
  create(config: MemberConfig & { wallClockAheadMs: number }): void
  run(): void
  stop(): void
  handOver(options: HandOverOptions): HandOverResult | Promise<HandOverResult>
  delay(handlerDelayMs: number): void
  /** Blocks the event loop, as a long computation would, but without using CPU time. */
  block(ms: number): void
  /** Says what the process has open or allocated. */
  resources(): { sockets: number; timers: number; heapMb: number }
}

export interface Reports {
  response: { id: number; value?: unknown; error?: string }
  handling: RecordAt
  handled: RecordAt
  join: { memberId: string; leader: boolean; protocol: string; assignment: Assignment }
  commit: { generation: number; offsets: RecordAt[] }
  log: { level: string; message: string; fields: Record<string, unknown> }
  callback: { callback: string; partitions: Readonly<Record<string, readonly number[]>> }
  event: { payload: Record<string, unknown> }
  /** A warning that Node has emitted, such as of a leak of listeners. */
  warning: { text: string }
  crash: { error: string; restart: boolean }
}

/** A report as the test receives it. `at` is the time of `now()` in the child. */
export type Report<Type extends keyof Reports = keyof Reports> = {
  [Each in Type]: { type: Each; at: number } & Reports[Each]
}[Type]
