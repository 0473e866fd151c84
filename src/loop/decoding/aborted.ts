import type { FetchedPartition } from '../../cluster/requests'
import { batchAt, flags } from './batch-format'

/**
 * Returns a function that tells whether the record batch at `at` belongs to an aborted transaction. Call it for each of
 * a partition's fetched batches, in their order. `transactions` lists the aborted ones in the same Fetch response.
 * kafkajs' own filter is not used, as it misses records when transactions of several producers overlap: it expects the
 * list sorted by first offset, and takes at most one entry per record.
 */
export function abortedBatches(view: DataView, transactions: FetchedPartition['abortedTransactions']) {
  const lastFirst = transactions.toSorted((a, b) => Number(b.firstOffset - a.firstOffset))
  const abortingProducers = new Set<bigint>()
  return (at: number): boolean => {
    const bits = view.getInt16(at + batchAt.attributes)
    if (transactions.length === 0 || !(bits & flags.transactional) || view.getInt32(at + batchAt.count) === 0)
      return false
    const lastOffset = view.getBigInt64(at) + BigInt(view.getInt32(at + batchAt.lastOffsetDelta))
    while (lastFirst.length > 0 && lastFirst.at(-1)!.firstOffset <= lastOffset)
      abortingProducers.add(lastFirst.pop()!.producerId)
    const producerId = view.getBigInt64(at + batchAt.producerId)
    if (bits & flags.control) abortingProducers.delete(producerId)
    return abortingProducers.has(producerId)
  }
}
