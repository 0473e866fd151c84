import { errorOf } from '../../../cluster/by-topic'
import { isolationLevels } from '../../../cluster/codes'
import { quotaExceeded, retriableError, typeOf } from '../../../cluster/failures'
import type { FetchedPartition } from '../../../cluster/requests'
import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import type { Answer, Asked } from './fetch-session'

/**
 * Whether a response lets the fetch offset advance from `offset`. In a compacted log, the returned batch may end before
 * `offset`. The fetch offset then advances only if it is below the high watermark.
 */
export const advances = (fetched: FetchedPartition | undefined, offset: bigint) =>
  fetched !== undefined && fetched.records.length > 0 && (fetched.nextOffset > offset || offset < fetched.highWatermark)

/** Applies what one broker has answered to a Fetch to the partitions. */
export class FetchResults {
  constructor(
    private readonly nodeId: number,
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {}

  /**
   * The partition that an answer is for. Undefined if the request is outdated, because of a seek, an offset lookup or
   * a response on the other connection while it was in flight.
   */
  stateOf({ name, index, fetchOffset }: Asked): PartitionState | undefined {
    const state = this.run.partitions.get(name)
    return state?.index === index && state.partition.phase !== 'gone' && state.cursor.takesFetchAt(fetchOffset)
      ? state
      : undefined
  }

  apply(state: PartitionState, result: Answer['result'], responseHasRecords: boolean, isThrottled: boolean): void {
    if (result?.error) this.failed(state, result.error)
    else if (result) this.received(state, result, responseHasRecords)
    // A broker leaves partitions out if the client exceeds its quota. That needs no back-off, but the error is saved so
    // that `status()` can show it if it lasts.
    else state.backoff.error = isThrottled ? quotaExceeded : errorOf(result)
  }

  private received(state: PartitionState, fetched: FetchedPartition, responseHasRecords: boolean): void {
    const { cursor, buffer, backoff } = state
    const { preferredReadReplica, lastStableOffset, highWatermark } = fetched
    const hasRecords = advances(fetched, buffer.fetchOffset)
    // Apache Kafka names a preferred read replica only in a response without records, and never names itself. Other
    // broker implementations break both rules, and the replica is then ignored.
    if (preferredReadReplica >= 0 && preferredReadReplica !== this.nodeId && !hasRecords) {
      this.redirected(state, preferredReadReplica)
      return
    }
    backoff.succeeded()
    backoff.retryAt = 0
    state.log.noteResponse(fetched, state.committed.offset)
    if (state.log.needsCheck) return
    if (hasRecords) cursor.recordsFetched(fetched)
    const readsCommitted = this.run.service.fetch.isolationLevel === isolationLevels.readCommitted
    const end = readsCommitted && lastStableOffset >= 0n ? lastStableOffset : highWatermark
    if (end >= 0n) {
      state.meter.logSeen(end)
      state.lag.endSeen(end)
      state.wait.highWatermarkSeen(highWatermark)
    }
    // If the broker sent no records for any partition, no size limit can have held records back. So this partition has
    // nothing left to read, even if its fetch offset is below `end`.
    cursor.backlogSeen(responseHasRecords && end > buffer.fetchOffset)
    if (!responseHasRecords && end > buffer.fetchOffset)
      backoff.error = retriableError(`No records come from offset ${buffer.fetchOffset}, but the log ends at ${end}`)
  }

  /**
   * Switches to the read replica that the broker has named (KIP-392). If a replica redirects the consumer again, or the
   * named broker is unknown, the partition backs off as after a failed request.
   */
  private redirected(state: PartitionState, nodeId: number): void {
    const { service, cluster } = this.run
    const isFromReplica = state.readReplica?.nodeId === this.nodeId
    if (nodeId !== state.readReplica?.nodeId) service.events.readReplicaChanged(state.partition, nodeId)
    state.readReplica = { nodeId, until: now() + cluster.maxAgeMs }
    if (!cluster.brokers.has(nodeId))
      this.retries.requestFailed(state, retriableError(`Replica ${nodeId} is not in the metadata`))
    else if (isFromReplica) this.retries.requestFailed(state, retriableError(`The replica refers to broker ${nodeId}`))
  }

  failed(state: PartitionState, error: unknown): void {
    state.readReplica = null
    if (typeOf(error) === 'OFFSET_OUT_OF_RANGE') state.cursor.offsetOutOfRange()
    else this.retries.requestFailed(state, error)
  }
}
