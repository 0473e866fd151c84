import { staysExact } from './min-cost-flow'

/**
 * The weights in the cost that the sticky strategy minimises. A rack mismatch weighs most, then a move, then an uneven
 * spread of a topic. To favour an even spread, a member's first partition of a topic costs 1, its second 3, its third
 * 5, and so on. So splitting four partitions 2 + 2 costs 8, and splitting them 3 + 1 costs 10.
 */
export interface Costs {
  /** The discount for a partition that stays with its owner. It is larger than any saving from a more even spread. */
  readonly keep: number
  /**
   * The extra cost of a partition without a replica in the member's rack. It is larger than any saving from fewer
   * moves.
   */
  readonly offRack: number
}

/**
 * Chooses weights so large that one rack mismatch outweighs all the moves it could save, and one move outweighs any
 * gain in the spread of topics. The weights are integers, so sums of costs can be compared with `===`.
 *
 * A cheapest path in the solver visits each member at most once, which limits the sums. They are certain to stay exact
 * for a million partitions and up to 8,000 members.
 */
export function costsFor(partitions: number, memberCount: number, rows: number): Costs {
  const keep = 2 ** Math.ceil(Math.log2(4 * partitions + 2 * (memberCount + rows) + 8))
  return { keep, offRack: keep * 2 ** Math.ceil(Math.log2(2 * Math.min(memberCount, rows) + 4)) }
}

/**
 * The cost of a partition in `evenCounts`. A partition costs nothing if it stays with its owner, and has a replica in
 * the owner's rack.
 */
export interface EvenCosts {
  readonly offRack: number
  readonly move: number
  /** The cost of leaving a partition with an owner that is already revoking it. */
  readonly keepRevoked: number
}

/**
 * Chooses the weights so that `offRack` outranks `move`, and `move` outranks `keepRevoked`. The solver improves a plan
 * by cycles of transfers, and a cycle visits each row (see `Grid`) at most once. So each weight is larger than the most
 * that one cycle can save in the lower weights.
 *
 * `keepRevoked` only breaks ties. It is set to 0 if the sums could otherwise become inexact, which takes over 100,000
 * rows.
 */
export function evenCostsFor(rows: number, revoking: number): EvenCosts {
  const move = Math.min(revoking, rows) + 1
  const offRack = move * (rows + 1)
  return staysExact(offRack + move, rows)
    ? { offRack, move, keepRevoked: 1 }
    : { offRack: rows + 1, move: 1, keepRevoked: 0 }
}
