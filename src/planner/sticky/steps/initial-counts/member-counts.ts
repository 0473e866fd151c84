import type { Grid } from '../../model/grid'
import type { Shares } from '../../model/shares'
import type { Candidates } from './candidates'

/**
 * Chooses how many partitions of each topic a member gets, one member at a time. Together the members may take more
 * partitions than a topic has. `correctCounts` corrects that afterwards.
 *
 * A member's *target* is how many partitions it must get in all. A topic's *height* is how many more of its partitions
 * the member has than an even split would give it: with 5 instead of 3, the height is 2. A member above its target
 * gives up partitions of the topics with the greatest height. A member below its target takes partitions of the topics
 * with the least height.
 */
export class MemberCounts {
  /** The counts chosen so far, with the indexes of `Shares.own`. */
  readonly planned: Int32Array
  /**
   * The *selected member* is the one last passed to `selectMember`. It may get partitions of the topics that have the
   * indexes `from` to `to - 1` in `Candidates`.
   */
  private from = 0
  private to = 0
  private shareOffset = 0
  /** How many partitions the selected member had before (`owned`), and how many it must get (`target`). */
  private owned = 0
  private target = 0
  /** For each topic in `Candidates`, how many partitions the selected member owned (`own`) and will get (`counts`). */
  private readonly own: Int32Array
  private readonly counts: Int32Array
  private readonly sortKeys: Float64Array
  /** For each topic, how many partitions will likely go to members that `choose` has yet to handle (see `reserve`). */
  private readonly reserved: Int32Array

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly candidates: Candidates,
    /**
     * For each row (a topic, or its partitions with the same racks), the partitions left to assign. Members choose in
     * turn, so together they may take more than a row has. The count is then negative until `correctCounts` runs.
     */
    private readonly surplus: Int32Array,
  ) {
    this.planned = new Int32Array(shares.own.length)
    this.own = new Int32Array(candidates.evenShare.length)
    this.counts = new Int32Array(candidates.evenShare.length)
    this.sortKeys = new Float64Array(surplus.length)
    this.reserved = new Int32Array(surplus.length)
  }

  /**
   * Lets member `m` keep the partitions that it owned in the rows that it may use (see `Candidates`). Returns how many
   * partitions it keeps.
   */
  keepAll(m: number): number {
    const { surplus, planned } = this
    const { row } = this.grid
    const { own, classOf } = this.shares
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

  /**
   * Returns the offset that converts the index of a cell in `Grid` to the index of member `m`'s share of the same row.
   */
  private shareOffsetOf(m: number): number {
    return this.shares.firstShare[m]! - this.grid.first[this.shares.classOf[m]!]!
  }

  /**
   * Returns the height that a topic would reach if member `m` got one partition more than `target`. The greater the
   * height, the more that partition would harm the even spread of topics.
   */
  nextHeight(m: number, target: number): number {
    this.selectMember(m, target)
    return this.findHeight() + 1
  }

  /**
   * Reserves the partitions that member `m` lacks for an equal share of each topic. `choose` then prefers other topics
   * for the members that it handles before `m`.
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
    // The member still lacks `missing` partitions, and several topics would do equally well. Take from those with the
    // most partitions left. If members take more than a topic has, `correctCounts` must repair that later.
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
   * How many partitions of topic `i` the selected member gets if it aims for an equal share of the topic plus `height`.
   * A member above its target never gets more than it owned, and any other member never gets fewer.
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

  /** Returns the greatest height that the selected member can aim for in every topic without exceeding its target. */
  private findHeight(): number {
    const { own, owned, target } = this
    const { evenShare } = this.candidates
    const isAboveTarget = owned > target
    // Choose where the search starts. A member above its target gives up partitions, so start at the greatest height
    // among its topics and search downwards. For any other member, start at the least height and search upwards.
    let from = isAboveTarget ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
    for (let i = this.from; i < this.to; i++) {
      const height = own[i]! - evenShare[i]!
      if (isAboveTarget ? height > from && own[i]! > 0 : height < from) from = height
    }
    // The usual cases need no search: the member already has the right total, or just one partition too many.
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
   * Gives the selected member one more partition in each of `missing` topics. A topic qualifies if `countAt(next)`
   * exceeds its current count. The topics with the most partitions left, not counting reserved ones, are picked first.
   */
  private addFromLargestSurplus(next: number, missing: number): void {
    const { own, counts, sortKeys, surplus, reserved, from, to } = this
    const { cells, first, topic } = this.candidates
    const { row } = this.grid
    let size = 0
    let worst = Number.POSITIVE_INFINITY
    for (let i = from; i < to; i++) {
      if (this.countAt(next, i) === counts[i]) continue
      let left = own[i]! - counts[i]! - reserved[topic[i]!]!
      for (let k = first[i]!; k < first[i + 1]!; k++) left += surplus[row[cells[k]!]!]!
      const key = (2 ** 31 - left) * (to - from) + i - from
      if (key > worst) continue
      sortKeys[size++] = key
      if (size < 4 * missing + 64) continue
      // Few of many topics are needed, so drop those that can no longer be picked, instead of sorting all.
      sortKeys.subarray(0, size).sort()
      size = missing
      worst = sortKeys[missing - 1]!
    }
    sortKeys.subarray(0, size).sort()
    for (let k = 0; k < missing; k++) counts[from + (sortKeys[k]! % (to - from))]!++
  }

  /** Gives the selected member `more` partitions of topic `i`. A negative `more` takes partitions away. */
  private give(i: number, more: number): void {
    const { surplus, planned, shareOffset } = this
    const { cells, first } = this.candidates
    const { row } = this.grid
    const isWhole = first[i]! + 1 === first[i + 1]
    const sign = Math.sign(more)
    const step = isWhole ? more : sign
    for (let left = more; left !== 0; left -= step) {
      // Rack-aware planning splits a topic into several rows. Take a partition from the row with the most partitions
      // left, or give one back to the row with the fewest left.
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
