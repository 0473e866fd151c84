import { forEach, type Work } from '../../../work'
import type { Costs } from '../../model/costs'
import type { Grid } from '../../model/grid'
import type { Shares } from '../../model/shares'
import type { Levels } from '../levels'
import type { Pools } from '../pools'
import { findCandidates } from './candidates'
import { MemberCounts } from './member-counts'

export interface InitialCounts {
  /** How many partitions each member takes of each row, with the indexes of `Shares.own`. */
  readonly planned: Int32Array
  /** For each row (a topic or part of one, see `Grid`), the partitions left. Negative if members took too many. */
  readonly surplus: Int32Array
  /** For each member, 1 if it gets one of the partitions that remain after an even division, and otherwise 0. */
  readonly extra: Uint8Array
  /** For each row (a topic or part of one), how many partitions a subscriber gets if the topic is split evenly. */
  readonly evenShare: Int32Array
}

/**
 * Makes a first choice of how many partitions of each topic each member gets. Each member takes the partitions that are
 * cheapest for it (see `Costs`), as if no topic could run out. If members take more than a topic has, `correctCounts`
 * corrects that later.
 *
 * `levels` fixes each member's total to within one: a member of *level* 5 gets 4 or 5 partitions. Each such member
 * first gets 4. The remaining partitions go, one each, to the members for which a fifth costs least. A tie goes to the
 * member that owned more partitions, and then to the smaller member id.
 */
export function* initialCounts(grid: Grid, shares: Shares, levels: Levels, costs: Costs): Work<InitialCounts> {
  const { topic, start } = grid
  const { pools } = levels
  const { firstShare, classOf } = shares
  const surplus = topic.map((_, r) => start[r + 1]! - start[r]!)
  /**
   * For each pool, how many partitions are left to give out. Once every member of level n has been counted with n - 1
   * partitions, this is the number of members that get one extra.
   */
  const extras = new Int32Array(pools.count)
  for (let r = 0; r < surplus.length; r++) extras[pools.ofRow[r]!]! += surplus[r]!
  const evenShare = findEvenShares(grid, pools)
  const candidates = findCandidates(grid, pools, evenShare)
  yield

  const counts = new MemberCounts(grid, shares, candidates, surplus)
  const levelOf = (m: number) => levels.ofClass[classOf[m]!]!
  const poolOf = (m: number) => pools.ofClass[classOf[m]!]!
  const members = [...firstShare.keys()].filter(m => levelOf(m) > 0)
  const owned = new Int32Array(firstShare.length)
  yield* forEach(members, m => {
    extras[poolOf(m)]! -= levelOf(m) - 1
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
    if (extras[poolOf(m)] === 0) continue
    extra[m] = 1
    extras[poolOf(m)]!--
  }

  const targetOf = (m: number) => levelOf(m) - 1 + extra[m]!
  const offTarget = members.filter(m => owned[m] !== targetOf(m))
  yield* forEach(offTarget, m => counts.reserve(m, targetOf(m)))
  yield* forEach(offTarget, m => counts.choose(m, targetOf(m)))
  return { planned: counts.planned, surplus, extra, evenShare }
}

/**
 * Returns, for each row, its topic's partition count divided by the number of members that can get the row. Those are
 * the subscribers in the row's pool (see `Pools`).
 */
function findEvenShares({ byRow, members, topic, start }: Grid, pools: Pools): Int32Array {
  const sizes = new Int32Array(topic.length)
  for (let r = 0; r < sizes.length; r++) sizes[topic[r]!]! += start[r + 1]! - start[r]!
  return topic.map((t, r) => {
    let takers = 0
    for (let i = byRow.start[r]!; i < byRow.start[r + 1]!; i++) {
      const c = byRow.class[i]!
      if (pools.ofClass[c] === pools.ofRow[r]) takers += members[c]!.length
    }
    return Math.floor(sizes[t]! / takers)
  })
}
