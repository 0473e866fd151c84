import { errorOf } from '../../../cluster/by-topic'
import type { PartitionState } from '../partition-state'

/**
 * While a ListOffsets or OffsetForLeaderEpoch request is unanswered, the metadata are refreshed at this interval, in
 * case the partition has a new leader.
 */
export const lookupOverdueMs = 1000

/** The results in an OffsetFetch, ListOffsets or OffsetForLeaderEpoch response, keyed by `topic-partition`. */
export type OffsetResults = ReadonlyMap<
  string,
  { offset: string; metadata?: string | null; error?: unknown; errorCode?: number }
>

/** Returns a partition's offset from a response. Throws if the response omits the partition or has an error for it. */
export function offsetOf(results: OffsetResults, { name }: PartitionState): bigint {
  const result = results.get(name)
  const error = errorOf(result)
  if (error) throw error
  return BigInt(result!.offset)
}
