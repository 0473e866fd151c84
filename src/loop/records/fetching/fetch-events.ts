import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'

/**
 * Decides when kafkajs' events FETCH_START and FETCH are emitted for one broker. They are not simply emitted around
 * each Fetch request, because services rely on two habits of kafkajs:
 * - kafkajs fetches only after all fetched batches are handled. So services take two FETCH_START events without an
 *   END_BATCH_PROCESS between them to mean that everything is read. A prefetch must not give that impression.
 * - kafkajs emits both events every `maxWaitTimeInMs`, even with nothing to fetch. Liveness probes listen to them.
 */
export class FetchEvents {
  /** When the last FETCH_START event was emitted; null once the matching FETCH event has been emitted. */
  private startedAt: number | null = null
  /** Whether a batch has ended since FETCH_START was last due. */
  private hasProgress = true

  constructor(
    private readonly nodeId: number,
    private readonly run: RunState,
  ) {}

  noteBatches(state: PartitionState): void {
    this.hasProgress ||= state.batchesEnded > 0
    state.batchesEnded = 0
  }

  /** @param hasQuiet whether the broker has further partitions, which are not paused and have no records */
  update(states: readonly PartitionState[], hasQuiet: boolean, isFetching: boolean): void {
    const { run } = this
    const unpaused = () => states.filter(({ partition }) => !run.service.isPaused(partition))
    const isIdle = !isFetching && !hasQuiet && unpaused().length === 0
    // No request is sent to a broker whose partitions are all paused. Liveness probes still expect the FETCH event, so
    // it is emitted `maxWaitTimeInMs` after FETCH_START, as if a request had returned no records.
    const idleMs = Math.max(1, run.service.fetch.maxWaitTime)
    if (isIdle && this.startedAt !== null && run.isDueOrWake(this.startedAt + idleMs)) this.ended()
    if (this.startedAt !== null || !(isFetching || isIdle) || !run.isRunning) return
    const { hasProgress } = this
    this.hasProgress = false
    // Services read two FETCH_START events with no batch between them as "everything is consumed". So skip this event
    // if no batch has ended since the previous one, but records may remain.
    if (!hasProgress && unpaused().some(({ buffer }) => buffer.mayHaveRecords)) return
    this.startedAt = now()
    run.service.events.fetchStarted(this.nodeId)
    if (isIdle) run.wake()
  }

  ended(): void {
    const { startedAt, nodeId } = this
    this.startedAt = null
    if (startedAt !== null) this.run.service.events.fetchEnded(nodeId, now() - startedAt)
  }
}
