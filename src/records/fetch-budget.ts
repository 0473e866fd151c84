import type { PartitionState, RunState } from './state'

/** A partition is not fetched while this share of `maxBytesPerPartition` waits in its buffer: that is a whole batch already. */
const fullShare = 0.8

/**
 * Which partitions of one broker may be fetched now, and how much. Their buffers hold twice `maxBytes` at most, plus one batch for
 * each worker.
 *
 * @param candidates the partitions among `states` that are ready to be fetched if the memory limit allows
 * @param expectedBytes what the requests in flight will bring
 */
export function fetchBudget(
  { service, idleWorkers }: RunState,
  states: readonly PartitionState[],
  candidates: readonly PartitionState[],
  expectedBytes: number,
): { fetchable: PartitionState[]; maxBytes: number; isFull: boolean } {
  const { fetch, maxBytesPerPartition, concurrency, eachMessage } = service
  const buffered = states.reduce((sum, { buffer }) => sum + buffer.bytes, 0)

  // 1. There is room: fetch ahead.
  if (buffered + expectedBytes < fetch.maxBytes) {
    const hasRoom = ({ buffer, resolvesInPart }: PartitionState) =>
      buffer.isEmpty || (!resolvesInPart && buffer.waitingBytes < fullShare * maxBytesPerPartition)
    return { fetchable: candidates.filter(hasRoom), maxBytes: fetch.maxBytes, isFull: false }
  }

  // 2. The buffers are full, but some workers have nothing to do: fetch one batch for each of them.
  const empty = candidates.filter(({ buffer }) => buffer.isEmpty)
  const unfedWorkers = Math.min(idleWorkers, concurrency - states.filter(({ buffer }) => !buffer.isEmpty).length)
  const maxBytes = Math.min(fetch.maxBytes, Math.max(1, unfedWorkers) * maxBytesPerPartition)
  if (unfedWorkers > 0) return { fetchable: empty, maxBytes, isFull: true }

  // 3. The workers are busy too. `eachMessage` alternates between partitions, so fetch those without a backlog.
  const mayOvertake = eachMessage && buffered < 2 * fetch.maxBytes
  return { fetchable: mayOvertake ? empty.filter(({ buffer }) => !buffer.mayHaveBacklog) : [], maxBytes, isFull: true }
}
