import { now } from '../timing'
import type { PartitionState, RunState } from './state'

/**
 * When FETCH_START and FETCH are emitted for one broker. Not simply with each request, because services rely on two things that
 * stock kafkajs does:
 * - two FETCH_START without an END_BATCH_PROCESS between them mean that all is read. So prefetching may emit no event;
 * - the events come every `maxWaitTimeInMs` even with nothing to fetch. Liveness probes listen to them.
 */
export class FetchEvents {
  /** When FETCH_START was emitted; null once FETCH has followed. */
  private startedAt: number | null = null
  /** How many batches of this broker's partitions had ended at the last FETCH_START. */
  private batchesEnded = -1

  constructor(
    private readonly nodeId: number,
    private readonly run: RunState,
  ) {}

  update(states: readonly PartitionState[], isFetching: boolean): void {
    const { run } = this
    const unpaused = () => states.filter(({ partition }) => !run.service.isPaused(partition))
    const isIdle = !isFetching && unpaused().length === 0
    // With nothing to fetch, FETCH follows FETCH_START after `maxWaitTimeInMs`, as if a request had returned empty.
    const idleMs = Math.max(1, run.service.fetch.maxWaitTime)
    if (isIdle && this.startedAt !== null && run.isDueOrWake(this.startedAt + idleMs)) this.ended()
    if (this.startedAt !== null || !(isFetching || isIdle) || !run.isRunning) return
    const batchesEnded = states.reduce((sum, state) => sum + state.batchesEnded, 0)
    const hasProgress = batchesEnded > this.batchesEnded
    this.batchesEnded = batchesEnded
    // A second FETCH_START without a finished batch would tell the service that it has read everything.
    if (!hasProgress && unpaused().some(({ buffer }) => buffer.mayHaveRecords)) return
    this.startedAt = now()
    run.service.events.fetchStarted(this.nodeId)
    if (isIdle) run.wake()
  }

  ended(): void {
    const { startedAt } = this
    this.startedAt = null
    if (startedAt !== null) this.run.service.events.fetchEnded(this.nodeId, now() - startedAt)
  }
}
