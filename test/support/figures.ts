/** Computes what a comparison of two groups shows: how often partitions moved, and how long records waited. */
import type { Owners } from './broker-view'
import type { Ledger } from './ledger'

/** Says that a member had these partitions, written like "orders-3", at the time `at`. */
export interface Holding {
  at: number
  member: string
  partitions: string[]
}

/** Counts how often, from the time `since` on, a partition passed from one member to another. */
export function countMoves(holdings: Holding[], since: number): number {
  const owners = new Map<string, string>()
  let moves = 0
  for (const { at, member, partitions } of holdings.toSorted((a, b) => a.at - b.at))
    for (const partition of partitions) {
      if (at >= since && (owners.get(partition) ?? member) !== member) moves++
      owners.set(partition, member)
    }
  return moves
}

/** The fewest partitions to move from `before` to balance `members`, if they all subscribe to the same topics. */
export function fewestMoves(before: Owners, members: string[]): number {
  const owned = members.map(name => [...before.values()].filter(owner => owner === name).length).sort((a, b) => b - a)
  // A member can keep as many partitions as it gets in a balanced assignment. Where the count does not divide evenly (7
  // partitions over 3 members: 3, 2, 2), the larger shares go to the members that own the most now.
  const share = (rank: number) => Math.ceil((before.size - rank) / members.length)
  return before.size - owned.reduce((kept, count, rank) => kept + Math.min(count, share(rank)), 0)
}

/**
 * Returns an entry for each record that was acknowledged between `from` and `to`: the time until its first handler call
 * started (Infinity if none has finished), and whether it was handled again.
 */
export function waitsOf({ acked, finished }: Ledger, from = -Infinity, to = Infinity) {
  return [...acked]
    .filter(([, { at }]) => at >= from && at <= to)
    .map(([key, { topic, partition, at }]) => {
      const starts = (finished.get(key) ?? []).map(({ start }) => start)
      return { topic, partition, waitMs: Math.max(0, Math.min(...starts) - at), isRepeated: starts.length > 1 }
    })
}

/** Returns the value that `share` of the values do not exceed: 0.5 gives the median, and 1 the largest. */
export const percentile = (values: number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? Number.NaN
