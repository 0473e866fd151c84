import { staysExact } from './min-cost-flow'

/**
 * The weights in the cost that the sticky strategy minimises. A rack mismatch weighs most, then a move, then an uneven
 * spread of a topic. To favour an even spread, a member's first partition of a topic costs 1, its second 3, its third
 * 5, and so on. So splitting four partitions 2 + 2 costs 8, and splitting them 3 + 1 costs 10.
 */
export interface Costs {
  /** The discount for a partition that stays with its owner. It exceeds anything that a more even spread can save. */
  readonly keep: number
  /** The extra cost of a partition without a replica in the member's rack. It exceeds all that fewer moves can save. */
  readonly offRack: number
}

/**
 * Chooses weights so large that one rack mismatch outweighs all the moves it could save, and one move outweighs any
 * gain in the spread of topics. The weights are integers, so sums of costs are exact and can be compared with `===`.
 * For a million partitions that is certain with up to 8,000 members, as a cheapest path meets each once at most.
 */
export function costsFor(partitions: number, memberCount: number, rows: number): Costs {
  const keep = 2 ** Math.ceil(Math.log2(4 * partitions + 2 * (memberCount + rows) + 8))
  return { keep, offRack: keep * 2 ** Math.ceil(Math.log2(2 * Math.min(memberCount, rows) + 4)) }
}

/** What a partition costs in `evenCounts`. One that stays with its owner, in the rack of a replica, costs nothing. */
export interface EvenCosts {
  readonly offRack: number
  readonly move: number
  /** For a partition that stays with its owner, although that member is revoking it. */
  readonly keepRevoked: number
}

/**
 * Each weight exceeds what a cycle of transfers, which visits each row once at most, can save in the later goals.
 * `keepRevoked` only breaks ties. It is left out if the sums could become inexact, which takes over 100,000 rows.
 */
export function evenCostsFor(rows: number, revoking: number): EvenCosts {
  const move = Math.min(revoking, rows) + 1
  const offRack = move * (rows + 1)
  return staysExact(offRack + move, rows)
    ? { offRack, move, keepRevoked: 1 }
    : { offRack: rows + 1, move: 1, keepRevoked: 0 }
}
