import { type Ledger, partitionKey, recordKey } from '../../test/support/ledger'

/**
 * Returns the longest pause in ms of any of `partitions`, among the pauses that overlap the interval `from` to `to`. A pause
 * is a period in which a produced record of the partition is waiting, and no handler call starts on the partition. Time
 * without a waiting record does not count, so a stalled producer causes no pause.
 */
export function longestPause({ acked, handlings }: Ledger, partitions: string[], from: number, to: number) {
  if (partitions.length === 0) return undefined
  const lastStarts = new Map(partitions.map(key => [key, -Infinity]))
  const calls = handlings.filter(({ start }) => start < to).sort((a, b) => a.start - b.start)
  const started = new Set(calls.map(recordKey))
  // A record whose handler has not started by `to` is treated as if the handler started at `to`, so that its wait counts too.
  const waiting = [...acked].filter(([key]) => !started.has(key)).map(([, record]) => ({ ...record, start: to }))
  let longest = 0
  for (const call of [...calls, ...waiting]) {
    const lastStart = lastStarts.get(partitionKey(call))
    if (lastStart === undefined) continue
    const waitsSince = Math.max(lastStart, acked.get(recordKey(call))?.at ?? call.start)
    if (call.start > from) longest = Math.max(longest, call.start - waitsSince)
    lastStarts.set(partitionKey(call), call.start)
  }
  return longest
}
