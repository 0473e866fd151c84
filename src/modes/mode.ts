import type { HandOverResult } from '../group/hand-over/hand-over'
import type { ModeSteps } from '../kafkajs/patches'
import type { PartitionList } from '../protocol'
import type { ConsumerStatus } from './status'

/** Who runs a consumer: this package's loop (`own-loop.ts`) or kafkajs' (`plans-only.ts`). */
export interface Mode {
  status(): ConsumerStatus
  /** Implements `Assignor.handOver()`. Never rejects. */
  handOver(timeoutMs: number): Promise<HandOverResult>
  readonly assigned: readonly PartitionList[]
  /** The mode's part in kafkajs' calls of its cluster object. */
  readonly steps: ModeSteps
}
