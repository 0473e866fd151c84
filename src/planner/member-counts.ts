import type { Candidates } from './candidates'
import type { Grid } from './grid'
import type { Shares } from './shares'

/**
 * Chooses, for one member at a time, how many partitions of each topic the member gets, as if no topic could run out.
 *
 * The *height* of a topic is the member's partition count of it, minus the count that an even split would give. The *target*
 * is the total that the member must reach. A member keeps as many owned partitions as its target allows. Above its target, it
 * gives up partitions of its highest topics. Below its target, it takes partitions of its lowest topics.
 */
export class MemberCounts {
  /**
   * These five fields describe the member that `selectMember` chose last. `from` (inclusive) and `to` (exclusive) bound the
   * topics that the member can take from, as indexes in `Candidates`. `shareOffset` is the member's result of `shareOffsetOf`.
   * `owned` is how many partitions of those topics the member owned, and `target` is how many it must get.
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
  /** For each topic, the number of partitions that `reserve` has set aside for members that `choose` has not handled yet. */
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

  /**
   * Lets member `m` keep, for now, all partitions that it owned of the topics that it may take from (see `Candidates`).
   * Returns the number of those partitions.
   */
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

  /** Returns the number to add to a cell index of `Grid` to get the matching index of member `m` in the arrays of `Shares`. */
  private shareOffsetOf(m: number): number {
    return this.shares.firstShare[m]! - this.grid.first[this.shares.classOf[m]!]!
  }

  /**
   * Measures how much one more partition than `target` would hurt the spread of topics for member `m`. Returns the height of
   * the topic that would supply that partition: the member's count of the topic, minus its count in an even split.
   */
  nextHeight(m: number, target: number): number {
    this.selectMember(m, target)
    return this.findHeight() + 1
  }

  /**
   * Sets partitions aside for member `m` if it has fewer than `target`: of each topic, as many as it lacks compared with an
   * even split. When `choose` handles other members first, it then prefers topics with unreserved partitions.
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
    // The member still lacks `missing` partitions, and several topics are equally cheap. Prefer the topics with the most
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
   * Returns the selected member's partition count of topic `i` (an index in `Candidates`) if the member aims at `height`
   * partitions more than an even split of each topic. A member that owned more than its target never gets more of a topic than
   * it owned, and any other member never gets fewer.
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

  /**
   * Finds how far above an even split of every topic the selected member can go without exceeding its target: returns the
   * greatest `height` for which `sumAt(height)` is at most `target`.
   */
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
    // Most members owned exactly their target or one partition more. The search below is not needed for them.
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
   * Gives the selected member one more partition of `missing` different topics. A topic is eligible if `countAt` gives it more
   * partitions at the height `next`. Topics with the most unreserved partitions left come first, and ties go by topic name.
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
   * Changes the selected member's partition count of topic `i` (an index in `Candidates`) by `more`, which may be negative. If
   * racks split the topic into several rows (see `Grid`), each partition is taken from the row with the most partitions left,
   * or returned to the row with the fewest.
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
