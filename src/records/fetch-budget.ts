import type { PartitionState, RunState } from './state'

/** A partition is prefetched until this share of `maxBytesPerPartition`, nearly a full batch, is waiting in its buffer. */
const fullShare = 0.8

/**
 * Limits the memory for prefetched records. Returns which partitions of one broker may be fetched now, the `maxBytes` of
 * that Fetch, and whether the buffers are full. Together, the buffers of a broker's partitions hold at most twice the
 * consumer's `maxBytes`, plus one batch for each handler that may run concurrently.
 *
 * @param states all partitions that are fetched from this broker
 * @param candidates the partitions among `states` that are ready to be fetched if the memory limit allows
 * @param expectedBytes how many bytes the Fetch requests in flight are expected to return
 */
export function fetchBudget(
  { service, idleWorkers }: RunState,
  states: readonly PartitionState[],
  candidates: readonly PartitionState[],
  expectedBytes: number,
): { fetchable: PartitionState[]; maxBytes: number; isFull: boolean } {
  const { fetch, maxBytesPerPartition, concurrency, eachMessage } = service
  const buffered = states.reduce((sum, { buffer }) => sum + buffer.bytes, 0)

  // Case 1: the buffers hold less than `maxBytes`. Prefetch every partition whose own buffer has room.
  if (buffered + expectedBytes < fetch.maxBytes) {
    const hasRoom = ({ buffer, resolvesInPart }: PartitionState) =>
      buffer.isEmpty || (!resolvesInPart && buffer.waitingBytes < fullShare * maxBytesPerPartition)
    return { fetchable: candidates.filter(hasRoom), maxBytes: fetch.maxBytes, isFull: false }
  }

  // Case 2: the buffers are full, but the records are in so few partitions that some workers (`unfedWorkers`) have nothing to do.
  // Fetch the partitions whose buffer is empty, but only one batch for each of these workers.
  const empty = candidates.filter(({ buffer }) => buffer.isEmpty)
  const unfedWorkers = Math.min(idleWorkers, concurrency - states.filter(({ buffer }) => !buffer.isEmpty).length)
  const maxBytes = Math.min(fetch.maxBytes, Math.max(1, unfedWorkers) * maxBytesPerPartition)
  if (unfedWorkers > 0) return { fetchable: empty, maxBytes, isFull: true }

  // Case 3: the buffers are full, and no worker lacks records. With `eachMessage`, still fetch the partitions without a backlog.
  // A worker can interrupt a long batch to handle their records, so they are not delayed by the backlog of other partitions.
  const mayOvertake = eachMessage && buffered < 2 * fetch.maxBytes
  return { fetchable: mayOvertake ? empty.filter(({ buffer }) => !buffer.mayHaveBacklog) : [], maxBytes, isFull: true }
}
