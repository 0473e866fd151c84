import type { FetchedPartition } from '../../cluster/requests'
import type { DecodedMessage } from '../../kafkajs/internals'

/**
 * Returns a partition's fetched `messages` that belong to no aborted transaction. `transactions` lists the aborted ones
 * in the same Fetch response. kafkajs' own filter is not used, as it misses records when transactions of several
 * producers overlap: it expects the list sorted by first offset, and takes at most one entry per record.
 */
export function withoutAborted(
  messages: readonly DecodedMessage[],
  transactions: FetchedPartition['abortedTransactions'],
): DecodedMessage[] {
  const lastFirst = transactions
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset: BigInt(firstOffset) }))
    .sort((a, b) => Number(b.firstOffset - a.firstOffset))
  const abortingProducers = new Set<string>()
  return messages.filter(({ offset, isControlRecord, batchContext }) => {
    if (!batchContext?.inTransaction) return true
    while (lastFirst.length > 0 && lastFirst.at(-1)!.firstOffset <= BigInt(offset))
      abortingProducers.add(lastFirst.pop()!.producerId)
    if (isControlRecord) abortingProducers.delete(batchContext.producerId)
    return !abortingProducers.has(batchContext.producerId)
  })
}
