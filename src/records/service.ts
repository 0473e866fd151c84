import type { FetchedPartition, FetchSettings, MemberIdentity, Offsets } from '../cluster/requests'
import type { Partition } from '../group/partitions'

/** The consuming service as this folder needs it: its options and handlers. `src/kafkajs/service.ts` takes them from kafkajs. */
export interface Service {
  readonly fetch: FetchSettings
  readonly maxBytesPerPartition: number
  /** `partitionsConsumedConcurrently`. */
  readonly concurrency: number
  readonly autoCommit: boolean
  readonly autoCommitInterval: number | null
  readonly autoCommitThreshold: number | null
  readonly eachBatchAutoResolve: boolean
  /** As in kafkajs, `eachBatch` is ignored if the service has this handler too. */
  readonly eachMessage: ((payload: object) => unknown) | undefined
  readonly eachBatch: ((payload: object) => unknown) | undefined
  readonly events: RecordEvents
  fromBeginning(topic: string): boolean
  isPaused(partition: Partition): boolean
  /** Pauses the partition, and returns a function that resumes it. */
  pause(partition: Partition): () => void
  /** The offset that a producer of the same Kafka instance has sent with a transaction since the last call. */
  takeTransactionOffset(partition: Partition): bigint | undefined
  /** Repeats `attempt` by the consumer's `retry` option. Rejects with the error that kafkajs would crash with. */
  retry(attempt: () => Promise<void>): Promise<void>
  /** Decompresses and decodes records with the service's codecs. */
  decode(topic: string, fetchOffset: bigint, fetched: FetchedPartition): Promise<Batch>
  /** Concatenates consecutive batches of one partition. */
  join(batches: readonly Batch[]): Batch
  /** The error that stock kafkajs' `heartbeat()` and commits reject with in a rebalance. */
  rebalanceError(): Error
}

/** What the service gets to see as kafkajs' events and log lines. None of these throws. */
export interface RecordEvents {
  fetchStarted(nodeId: number): void
  fetchEnded(nodeId: number, durationMs: number): void
  batchStarted(batch: BatchSummary): void
  batchEnded(batch: BatchSummary, durationMs: number): void
  committed(request: MemberIdentity & Offsets): void
  handlerFailed(partition: Partition, offset: bigint, error: unknown): void
  offsetOutOfRange(partition: Partition, offset: bigint, resetTo: bigint): void
  readReplicaChanged(partition: Partition, nodeId: number): void
}

/** kafkajs' Batch. */
export interface Batch {
  highWatermark: string
  /** Without control records and records of aborted transactions. */
  messages: { offset: string }[]
  /** Both offsets include control records and aborted records. `firstOffset()` is null if compaction has left no record. */
  firstOffset(): string | null
  lastOffset(): string
}

export interface BatchSummary {
  readonly partition: Partition
  readonly size: number
  readonly firstOffset: bigint
  readonly lastOffset: bigint
  /** The offset after the batch. Beyond `lastOffset + 1` where compaction has removed the last records. */
  readonly nextOffset: bigint
  readonly highWatermark: bigint
}
