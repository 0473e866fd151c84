import { nobody, type StickyClaims } from '../../input/claims'
import { append } from '../../input/numbered-group'
import { forEach, type Work } from '../../work'
import type { Grid } from '../model/grid'
import type { Shares } from '../model/shares'

/**
 * Turns the planned counts into actual partitions. `lacking` says how many partitions each member gets of each row (a
 * topic or part of one), and is overwritten. Returns the member index for each partition.
 *
 * Members first keep the partitions that they owned, lowest ids first, up to their planned count. The remaining
 * partitions of each row are then given out in ascending order. Each goes to the member with the fewest partitions so
 * far, among the members that still lack a partition of that row. A tie goes to the smaller member id.
 */
export function* pickPartitions(grid: Grid, shares: Shares, lacking: Int32Array, owner: Int32Array): Work<Int32Array> {
  const { partitions, start, topic } = grid
  const { ofOwner } = shares
  const plan = new Int32Array(owner.length).fill(nobody)
  const load = new Int32Array(shares.firstShare.length)
  yield* forEach(topic, (_, r) => {
    for (let i = start[r]!; i < start[r + 1]!; i++) {
      const p = partitions[i]!
      const share = ofOwner[p]!
      if (share === nobody || lacking[share] === 0) continue
      lacking[share]!--
      plan[p] = owner[p]!
      load[owner[p]!]!++
    }
  })
  yield* forEach(topic, (_, r) => {
    const sortKeys = sortKeysOfTakers(grid, shares, lacking, r, load)
    for (let i = start[r]!, next = 0; next < sortKeys.length; i++)
      if (plan[partitions[i]!] === nobody) plan[partitions[i]!] = sortKeys[next++]! % load.length
  })
  return plan
}

/**
 * Returns one sort key for each unassigned partition of row `r`, in the order in which members take the partitions. A
 * key is `load * memberCount + memberIndex`, where `load` is how many partitions the member has at that point. So a
 * numeric sort puts the member with the fewest partitions first, and `key % memberCount` gives the member.
 */
function sortKeysOfTakers(grid: Grid, { firstShare }: Shares, lacking: Int32Array, r: number, load: Int32Array) {
  const { byRow, first, members } = grid
  const sortKeys: number[] = []
  let highest = 0
  let isInOrder = true
  for (let i = byRow.start[r]!; i < byRow.start[r + 1]!; i++) {
    const c = byRow.class[i]!
    const place = byRow.cell[i]! - first[c]!
    const classMembers = members[c]!
    for (let k = 0; k < classMembers.length; k++) {
      const m = classMembers[k]!
      for (let lacks = lacking[firstShare[m]! + place]!; lacks > 0; lacks--) {
        const key = load[m]!++ * load.length + m
        if (key < highest) isInOrder = false
        else highest = key
        sortKeys.push(key)
      }
    }
  }
  // Integers are sorted and divided faster.
  return isInOrder ? sortKeys : new (highest < 2 ** 31 ? Int32Array : Float64Array)(sortKeys).sort()
}

/**
 * Gives members that rejoin after an absence their former partitions back where possible, by swapping partitions of the
 * same row (a topic or part of one, see `Grid`) in `plan`. A swap changes neither the balance nor the number of moves.
 */
export function restoreFormerOwners(
  { partitions, start }: Grid,
  plan: Int32Array,
  { owner, former }: StickyClaims,
): void {
  if (former.size === 0) return
  for (let r = 0; r + 1 < start.length; r++) {
    const row = partitions.subarray(start[r], start[r + 1])
    if (!row.some(p => former.has(p))) continue
    /**
     * For each member, the planned partitions that it may give away in a swap, because it neither owns them nor is
     * their former owner. The inner map groups them by their current owner.
     */
    const swappable = new Map<number, Map<number, number[]>>()
    const addIfSwappable = (p: number) => {
      const m = plan[p]!
      if (owner[p] === m || former.get(p) === m) return
      if (!swappable.has(m)) swappable.set(m, new Map())
      append(swappable.get(m)!, owner[p]!, p)
    }
    for (const p of row) addIfSwappable(p)
    for (const p of row) {
      const m = former.get(p)
      const plannedFor = plan[p]!
      const lists = m === undefined || m === plannedFor ? undefined : swappable.get(m)
      if (!lists) continue
      // Member `m` gets `p` back, and gives `other` in exchange. If `p` was to stay with its current owner, the swap
      // adds a move. In that case `other` must come from the same owner, who then keeps `other`, which saves a move.
      const givers = plannedFor === owner[p] ? [plannedFor] : lists.keys()
      const other = takeFrom(lists, givers, each => plan[each] === m)
      if (other === undefined) continue
      plan[p] = m!
      plan[other] = plannedFor
      addIfSwappable(other)
    }
  }
}

/**
 * Removes partitions from the lists under `keys` until one passes `isValid`, and returns that partition. The test is
 * needed because the lists still contain partitions that earlier swaps have given to other members.
 */
function takeFrom(lists: Map<number, number[]>, keys: Iterable<number>, isValid: (p: number) => boolean) {
  for (const key of keys) {
    const list = lists.get(key) ?? []
    for (let p = list.pop(); p !== undefined; p = list.pop()) if (isValid(p)) return p
    lists.delete(key)
  }
  return undefined
}
