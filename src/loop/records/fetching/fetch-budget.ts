import type { Service } from '../service'
import type { FetchBuffer } from './fetch-buffer'

/** A partition is prefetched until this share of `maxBytesPerPartition`, nearly a full batch, is in its buffer. */
const fullShare = 0.8

interface Buffered {
  readonly buffer: Pick<FetchBuffer, 'bytes' | 'waitingBytes' | 'isEmpty' | 'mayHaveBacklog'>
  readonly resolvesInPart: boolean
}

/** The partitions of one broker, and the figures that decide how much more may be fetched from that broker. */
interface Load<State> {
  /** The partitions that are fetched from the broker. Those without records may be left out. */
  readonly states: readonly State[]
  /** Those of `states` that are ready to be fetched if the memory limit allows. */
  readonly wanted: readonly State[]
  /** How many bytes the Fetch requests in flight are expected to return. */
  readonly expectedBytes: number
  readonly idleWorkers: number
}

/**
 * Limits the memory for prefetched records. Returns which of the `wanted` partitions may be fetched now, the `maxBytes`
 * of that Fetch, whether the buffers are full, and whether a partition that has caught up may be fetched.
 * Together, the buffers of a broker's partitions hold at most twice
 * the consumer's `maxBytes`, plus one batch for each handler that may run concurrently.
 */
export function fetchBudget<State extends Buffered>(
  { fetch, maxBytesPerPartition, concurrency, eachMessage }: Service,
  { states, wanted, expectedBytes, idleWorkers }: Load<State>,
): { fetchable: State[]; maxBytes: number; isFull: boolean; takesCaughtUp: boolean } {
  const buffered = states.reduce((sum, { buffer }) => sum + buffer.bytes, 0)

  // Case 1: the buffers hold less than `maxBytes`. Prefetch every partition whose own buffer has room.
  if (buffered + expectedBytes < fetch.maxBytes) {
    const hasRoom = ({ buffer, resolvesInPart }: State) =>
      buffer.isEmpty || (!resolvesInPart && buffer.waitingBytes < fullShare * maxBytesPerPartition)
    return { fetchable: wanted.filter(hasRoom), maxBytes: fetch.maxBytes, isFull: false, takesCaughtUp: true }
  }

  // Case 2: the buffers are full, but the records are in so few partitions that some workers (`unfedWorkers`) have
  // nothing to do. Fetch the partitions whose buffer is empty, but only one batch for each of these workers.
  const empty = wanted.filter(({ buffer }) => buffer.isEmpty)
  const withRecords = states.filter(({ buffer }) => !buffer.isEmpty)
  const unfedWorkers = Math.min(idleWorkers, concurrency - withRecords.length)
  const maxBytes = Math.min(fetch.maxBytes, Math.max(1, unfedWorkers) * maxBytesPerPartition)
  if (unfedWorkers > 0) return { fetchable: empty, maxBytes, isFull: true, takesCaughtUp: true }

  // Case 3: the buffers are full, and no worker lacks records. With `eachMessage`, still fetch partitions without a
  // backlog. A worker can interrupt a long batch to handle their new records, so those records need not wait for the
  // backlogs of other partitions.
  const mayOvertake = eachMessage !== undefined && buffered < 2 * fetch.maxBytes
  const fetchable = mayOvertake ? empty.filter(({ buffer }) => !buffer.mayHaveBacklog) : []
  return { fetchable, maxBytes, isFull: true, takesCaughtUp: mayOvertake }
}
