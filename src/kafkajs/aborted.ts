import type { FetchedPartition } from '../cluster/requests'
import type { DecodedMessage } from './internals'

/**
 * The records of aborted transactions among those of one response. kafkajs' own filter lets some through where transactions
 * overlap: it expects `transactions` to be sorted by first offset, and takes at most one transaction for each record.
 */
export function abortedAmong(
  messages: readonly DecodedMessage[],
  transactions: FetchedPartition['abortedTransactions'],
): ReadonlySet<object> {
  const lastFirst = transactions
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset: BigInt(firstOffset) }))
    .sort((a, b) => Number(b.firstOffset - a.firstOffset))
  const abortingProducers = new Set<string>()
  const aborted = new Set<object>()
  for (const message of messages) {
    const { offset, isControlRecord, batchContext } = message
    if (!batchContext?.inTransaction) continue
    while (lastFirst.length > 0 && lastFirst.at(-1)!.firstOffset <= BigInt(offset))
      abortingProducers.add(lastFirst.pop()!.producerId)
    if (isControlRecord) abortingProducers.delete(batchContext.producerId)
    else if (abortingProducers.has(batchContext.producerId)) aborted.add(message)
  }
  return aborted
}
