import type { ModeSteps } from '../loop/patches'
import type { PartitionList } from '../protocol'
import type { ConsumerStatus, HandOverResult } from '../report/status'

/**
 * What differs between the two ways to run a consumer: with this package's consume loop (`own-loop.ts`), or with
 * kafkajs' consume loop (`kafkajs-loop.ts`).
 */
export interface Mode {
  status(): ConsumerStatus
  /** Implements `Assignor.handOver()`. Never rejects. */
  handOver(timeoutMs: number): Promise<HandOverResult>
  readonly assigned: readonly PartitionList[]
  /** The functions with which this mode intercepts kafkajs' calls to kafkajs' own `Cluster` object. */
  readonly steps: ModeSteps
}
