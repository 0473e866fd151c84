import type { FetchedPartition, MemberIdentity, Offsets } from '../../cluster/requests'
import type { Batch } from '../../kafkajs/internals'
import type { Settings } from '../../kafkajs/settings'
import type { Slice } from '../decoding/slices'
import type { Partition } from '../group/partitions'

/** The options and handlers of the application ("the service"). `src/loop/run/service.ts` reads them from kafkajs. */
export interface Service extends Readonly<Settings['loop']> {
  /** If the service passes both `eachMessage` and `eachBatch`, only `eachMessage` is called, as in kafkajs. */
  readonly eachMessage: ((payload: object) => unknown) | undefined
  readonly eachBatch: ((payload: object) => unknown) | undefined
  readonly events: RecordEvents
  isPaused(partition: Pick<Partition, 'topic' | 'id'>): boolean
  /** Pauses the partition, and returns a function that resumes it. */
  pause(partition: Partition): () => void
  /** Returns and forgets any offset that a producer of the same `Kafka` instance committed with `sendOffsets()`. */
  takeTransactionOffset(partition: Partition): bigint | undefined
  /**
   * Calls `attempt` until it resolves, with the delays of the consumer's `retry` option. If the retries are used up or
   * the error is not retriable, rejects with the error that kafkajs would report in its CRASH event.
   */
  retry(attempt: Attempt): Promise<void>
  /** Cuts fetched records into slices of at least `minRecords`, which can be decoded one by one. */
  slice(topic: string, fetchOffset: bigint, fetched: FetchedPartition, minRecords: number): Slice[]
  /** Makes the argument of `eachBatch` from consecutive slices of one partition. */
  batchOf(partition: Partition, fetchOffset: bigint, highWatermark: bigint, slices: readonly Batch[]): Batch
  /** The error that kafkajs' `heartbeat()` and commits reject with in a rebalance. */
  rebalanceError(): Error
}

/** The consume loop calls these methods to emit kafkajs' instrumentation events and log lines. No method throws. */
export interface RecordEvents {
  fetchStarted(nodeId: number): void
  fetchEnded(nodeId: number, durationMs: number): void
  batchStarted(batch: BatchSummary): void
  batchEnded(batch: BatchSummary, durationMs: number): void
  /** @param request is called only if the event has a listener */
  committed(request: () => MemberIdentity & Offsets): void
  handlerFailed(partition: Partition, offset: bigint, error: unknown): void
  offsetOutOfRange(partition: Partition, offset: bigint, resetTo: bigint): void
  readReplicaChanged(partition: Partition, nodeId: number): void
}

export interface BatchSummary {
  readonly partition: Partition
  readonly size: number
  readonly firstOffset: bigint
  readonly lastOffset: bigint
  /** Where the next batch begins. It exceeds `lastOffset + 1` if compaction has removed this batch's last records. */
  readonly nextOffset: bigint
  readonly highWatermark: bigint
}

/** One try of `Service.retry`. `retryCount` is 0 for the first. */
export type Attempt = (retryCount: number) => Promise<void>
