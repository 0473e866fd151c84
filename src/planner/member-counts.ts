import type { Candidates } from './candidates'
import type { Grid } from './grid'
import type { Shares } from './shares'

/**
 * Chooses how many partitions of each topic a member gets, one member at a time. Together the members may take more partitions
 * than a topic has. `correctCounts` repairs that afterwards.
 *
 * A member's *target* is the total number of partitions that it must get. A topic's *height* is how many more of its partitions
 * the member has than an even split would give it: with 5 instead of 3, the height is 2. A member above its target gives up
 * partitions where the height is greatest. A member below its target takes partitions where the height is least.
 */
export class MemberCounts {
  /**
   * These five fields describe the member last passed to `selectMember`. It may get the topics at the indexes `from` to `to - 1`
   * in `Candidates`. It owned `owned` partitions of those topics, and must get `target`. For `shareOffset`, see `shareOffsetOf`.
   */
  private from = 0
  private to = 0
  private shareOffset = 0
  private owned = 0
  private target = 0
  /** For each topic in `Candidates`, how many partitions the selected member owned (`own`) and will get (`counts`). */
  private readonly own: Int32Array
  private readonly counts: Int32Array
  private readonly sortKeys: Float64Array
  /** For each topic, how many partitions are expected to go to members that `choose` has not handled yet (see `reserve`). */
  private readonly reserved: Int32Array

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly candidates: Candidates,
    /** For each row (a topic or part of one, see `Grid`), the partitions left to assign. Negative if members took too many. */
    private readonly surplus: Int32Array,
  ) {
    this.own = new Int32Array(candidates.evenShare.length)
    this.counts = new Int32Array(candidates.evenShare.length)
    this.sortKeys = new Float64Array(surplus.length)
    this.reserved = new Int32Array(surplus.length)
  }

  /** Gives member `m` all its previous partitions of the topics that it may get (`Candidates`), and returns their number. */
  keepAll(m: number): number {
    const { surplus } = this
    const { row } = this.grid
    const { own, planned, classOf } = this.shares
    const { start, first, cells } = this.candidates
    const shareOffset = this.shareOffsetOf(m)
    const end = first[start[classOf[m]! + 1]!]!
    let owned = 0
    for (let k = first[start[classOf[m]!]!]!; k < end; k++) {
      const cell = cells[k]!
      const count = own[shareOffset + cell]!
      if (count === 0) continue
      planned[shareOffset + cell] = count
      surplus[row[cell]!]! -= count
      owned += count
    }
    return owned
  }

  /** `Shares` and `Grid` list a member's topics in the same order. A `Grid` index plus this offset is the `Shares` index. */
  private shareOffsetOf(m: number): number {
    return this.shares.firstShare[m]! - this.grid.first[this.shares.classOf[m]!]!
  }

  /**
   * Returns the cost of giving member `m` one partition more than `target`: how far the member would then be above an even split
   * of that partition's topic. The members with the lowest cost get the partitions that are left over after an even division.
   */
  nextHeight(m: number, target: number): number {
    this.selectMember(m, target)
    return this.findHeight() + 1
  }

  /**
   * Notes how many partitions of each topic member `m` lacks for an even split, so that `choose` steers other members to other
   * topics where it can. Does nothing if the member owned more than `target`.
   */
  reserve(m: number, target: number): void {
    this.selectMember(m, target)
    this.changeReserved(1)
  }

  private changeReserved(sign: number): void {
    if (this.owned > this.target) return
    const { own, reserved } = this
    const { topic, evenShare } = this.candidates
    for (let i = this.from; i < this.to; i++)
      if (evenShare[i]! > own[i]!) reserved[topic[i]!]! += sign * (evenShare[i]! - own[i]!)
  }

  /** Removes or adds partitions until member `m` has exactly `target` of them. Call `keepAll` for the member first. */
  choose(m: number, target: number): void {
    this.selectMember(m, target)
    this.changeReserved(-1)
    const height = this.findHeight()
    const missing = target - this.sumAt(height)
    for (let i = this.from; i < this.to; i++) this.counts[i] = this.countAt(height, i)
    // The last `missing` partitions could come from several topics with an equally even result. Prefer the topics with the most
    // partitions left, because if members take more than a topic has, `correctCounts` must repair that.
    if (missing > 0) this.addFromLargestSurplus(height + 1, missing)
    for (let i = this.from; i < this.to; i++) this.give(i, this.counts[i]! - this.own[i]!)
  }

  private selectMember(m: number, target: number): void {
    const { start, first, cells } = this.candidates
    const c = this.shares.classOf[m]!
    this.from = start[c]!
    this.to = start[c + 1]!
    this.shareOffset = this.shareOffsetOf(m)
    this.target = target
    this.owned = 0
    for (let i = this.from; i < this.to; i++) {
      let count = 0
      for (let k = first[i]!; k < first[i + 1]!; k++) count += this.shares.own[this.shareOffset + cells[k]!]!
      this.own[i] = count
      this.owned += count
    }
  }

  /**
   * Returns how many partitions of topic `i` the selected member gets if it aims for an even split plus `height`. A member above
   * its target only gives partitions up, so the result is at most what it owned. For other members it is at least what they
   * owned.
   */
  private countAt(height: number, i: number): number {
    const mark = this.candidates.evenShare[i]! + height
    return this.owned > this.target ? Math.max(0, Math.min(mark, this.own[i]!)) : Math.max(mark, this.own[i]!)
  }

  private sumAt(height: number): number {
    let sum = 0
    for (let i = this.from; i < this.to; i++) sum += this.countAt(height, i)
    return sum
  }

  /** The greatest `height` (partitions per topic beyond an even split) that keeps the selected member within its target. */
  private findHeight(): number {
    const { own, owned, target } = this
    const { evenShare } = this.candidates
    const isAboveTarget = owned > target
    // The search starts at the topic that changes first. For a member with too many partitions, that is the topic furthest
    // above its even split. For any other member, it is the topic furthest below.
    let from = isAboveTarget ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
    for (let i = this.from; i < this.to; i++) {
      const height = own[i]! - evenShare[i]!
      if (isAboveTarget ? height > from && own[i]! > 0 : height < from) from = height
    }
    // A shortcut for the usual cases: the member changes nothing, or gives up a single partition.
    if (owned === target) return from
    if (owned === target + 1) return from - 1
    const sign = isAboveTarget ? -1 : 1
    let step = 1
    while (this.sumAt(from + sign * step) > target === isAboveTarget) {
      from += sign * step
      step *= 2
    }
    let low = isAboveTarget ? from - step : from
    let high = low + step
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (this.sumAt(middle) > target) high = middle
      else low = middle
    }
    return low
  }

  /**
   * Picks `missing` topics, and gives the selected member one more partition of each. Only topics whose `countAt` grows at the
   * height `next` qualify. Those with the most unreserved partitions left are picked first, and ties go by topic name.
   */
  private addFromLargestSurplus(next: number, missing: number): void {
    const { own, counts, sortKeys, surplus, reserved, from, to } = this
    const { cells, first, topic } = this.candidates
    const { row } = this.grid
    let size = 0
    for (let i = from; i < to; i++) {
      if (this.countAt(next, i) === counts[i]) continue
      let left = own[i]! - counts[i]! - reserved[topic[i]!]!
      for (let k = first[i]!; k < first[i + 1]!; k++) left += surplus[row[cells[k]!]!]!
      sortKeys[size++] = (2 ** 31 - left) * (to - from) + i - from
    }
    sortKeys.subarray(0, size).sort()
    for (let k = 0; k < missing; k++) counts[from + (sortKeys[k]! % (to - from))]!++
  }

  /**
   * Gives the selected member `more` partitions of topic `i`, or takes some away if `more` is negative. Rack-aware planning
   * splits a topic into parts (the rows of `Grid`). A partition then comes from the part with the most left, or returns to the
   * one with the fewest.
   */
  private give(i: number, more: number): void {
    const { surplus, shareOffset } = this
    const { cells, first } = this.candidates
    const { row } = this.grid
    const { planned } = this.shares
    const isWhole = first[i]! + 1 === first[i + 1]
    const sign = Math.sign(more)
    const step = isWhole ? more : sign
    for (let left = more; left !== 0; left -= step) {
      let best = -1
      for (let k = first[i]!; k < first[i + 1]!; k++) {
        const cell = cells[k]!
        if (sign < 0 && planned[shareOffset + cell] === 0) continue
        if (best < 0 || sign * surplus[row[cell]!]! > sign * surplus[row[best]!]!) best = cell
      }
      planned[shareOffset + best]! += step
      surplus[row[best]!]! -= step
    }
  }
}
