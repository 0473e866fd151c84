import { findCandidates } from './candidates'
import type { Grid } from './grid'
import type { Levels } from './levels'
import { MemberCounts } from './member-counts'
import type { Shares } from './shares'
import { forEach, type Work } from './work'

/**
 * Weights that rank racks above moves, and moves above topic spread. For the spread, a member's x-th partition of a
 * topic costs 2x - 1, so x partitions cost x².
 */
export interface Costs {
  /** The reward for keeping an owned partition. Larger than any difference in spread. */
  readonly keep: number
  /** The penalty for a partition without a replica in the member's rack. Larger than any gain from fewer moves. */
  readonly offRack: number
}

export interface InitialCounts {
  /** By row (see `Grid`): the number of partitions left to assign. Negative if members took more than the row has. */
  readonly surplus: Int32Array
  /**
   * For each member, 1 if it gets h partitions, and 0 if it gets h - 1. Here h is the level of the member: the most
   * partitions that it can get in a balanced plan (see `findLevels` in levels.ts).
   */
  readonly extra: Uint8Array
  /**
   * For each row, a subscriber's partition count if the topic is split evenly. `correctCounts` derives the row's initial
   * price in `MinCostFlow` from this count.
   */
  readonly evenShare: Int32Array
}

/**
 * Computes the starting point for `correctCounts`: each member takes its cheapest partitions as if supply were unlimited. A
 * member of level h first takes h - 1 partitions. The partitions that then remain in the rows of that level go, one each,
 * to the level's members for which one more partition costs least.
 */
export function* initialCounts(grid: Grid, shares: Shares, levels: Levels, costs: Costs): Work<InitialCounts> {
  const { cellsOf, start } = grid
  const { firstShare, classOf } = shares
  const surplus = Int32Array.from(cellsOf, (_, r) => start[r + 1]! - start[r]!)
  /** By level h: how many members get h partitions instead of h - 1. */
  const extras = new Map<number, number>()
  for (let r = 0; r < surplus.length; r++) add(extras, levels.ofRow[r]!, surplus[r]!)
  const evenShare = findEvenShares(grid, levels)
  const candidates = findCandidates(grid, levels, evenShare)
  yield

  const counts = new MemberCounts(grid, shares, candidates, surplus)
  const levelOf = (m: number) => levels.ofClass[classOf[m]!]!
  const members = [...firstShare.keys()].filter(m => levelOf(m) > 0)
  const owned = new Int32Array(firstShare.length)
  yield* forEach(members, m => {
    add(extras, levelOf(m), 1 - levelOf(m))
    owned[m] = counts.keepAll(m)
  })

  const price = new Float64Array(firstShare.length)
  yield* forEach(members, m => {
    const target = levelOf(m) - 1
    const isKept = owned[m]! > target
    price[m] =
      2 * counts.nextHeight(m, target) - (isKept ? costs.keep : 0) + candidates.isOffRack[classOf[m]!]! * costs.offRack
  })
  members.sort((a, b) => price[a]! - price[b]! || owned[b]! - owned[a]! || a - b)
  const extra = new Uint8Array(firstShare.length)
  for (const m of members) {
    if (extras.get(levelOf(m)) === 0) continue
    extra[m] = 1
    add(extras, levelOf(m), -1)
  }

  const targetOf = (m: number) => levelOf(m) - 1 + extra[m]!
  const offTarget = members.filter(m => owned[m] !== targetOf(m))
  yield* forEach(offTarget, m => counts.reserve(m, targetOf(m)))
  yield* forEach(offTarget, m => counts.choose(m, targetOf(m)))
  return { surplus, extra, evenShare }
}

const add = (sums: Map<number, number>, key: number, count: number) => sums.set(key, (sums.get(key) ?? 0) + count)

/** By row: how many partitions of the row's topic each subscriber of that level would get in an even split. */
function findEvenShares({ cellsOf, class: classOf, members, topic, start }: Grid, levels: Levels): Int32Array {
  const sizes = new Int32Array(cellsOf.length)
  for (let r = 0; r < sizes.length; r++) sizes[topic[r]!]! += start[r + 1]! - start[r]!
  return Int32Array.from(cellsOf, (cells, r) => {
    let takers = 0
    for (let i = 0; i < cells.length; i++) {
      const c = classOf[cells[i]!]!
      if (levels.ofClass[c] === levels.ofRow[r]) takers += members[c]!.length
    }
    return Math.floor(sizes[topic[r]!]! / takers)
  })
}
