import { type Ledger, partitionKey, recordKey } from '../../testkit/ledger'

/**
 * Returns the longest pause of any of `partitions` that overlaps the interval `from` to `to`. A partition pauses while an
 * acknowledged record waits and no handler call starts. Unlike the gap between two calls, this excludes producer stalls.
 */
export function longestPause({ acked, handlings }: Ledger, partitions: string[], from: number, to: number) {
  if (partitions.length === 0) return undefined
  const lastStarts = new Map(partitions.map(key => [key, -Infinity]))
  const calls = handlings.filter(({ start }) => start < to).sort((a, b) => a.start - b.start)
  const started = new Set(calls.map(recordKey))
  // A record that still waits is counted as if its handler started at the end of the interval.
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
