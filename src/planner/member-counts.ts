import type { Candidates } from './candidates'
import type { Grid } from './grid'
import type { Shares } from './shares'

/**
 * Chooses the cheapest partition counts for one member, as if every topic had unlimited partitions.
 *
 * The *height* of a topic is the member's count minus the topic's even share. Owned partitions are cheapest, and
 * otherwise cost grows with height. So a member above its target gives up partitions of its highest topics, and a member
 * below its target takes partitions of its lowest topics.
 */
export class MemberCounts {
  /**
   * The current member, set by `selectMember`. Its candidates are `from` .. `to` - 1, and its share of a cell has the
   * index `at + cell`. `owned` and `target` are its partition counts before and after.
   */
  private from = 0
  private to = 0
  private shareOffset = 0
  private owned = 0
  private target = 0
  /** By candidate: how many partitions the current member owned (`own`) and gets (`counts`). */
  private readonly own: Int32Array
  private readonly counts: Int32Array
  private readonly sortKeys: Float64Array
  /** By topic: partitions set aside for members that have not chosen yet. */
  private readonly reserved: Int32Array

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly candidates: Candidates,
    /** By row: the number of partitions left to assign. Negative if members took more than the row has. */
    private readonly surplus: Int32Array,
  ) {
    this.own = new Int32Array(candidates.evenShare.length)
    this.counts = new Int32Array(candidates.evenShare.length)
    this.sortKeys = new Float64Array(surplus.length)
    this.reserved = new Int32Array(surplus.length)
  }

  /** Assigns member m all candidate partitions that it owned, and returns their number. */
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

  private shareOffsetOf(m: number): number {
    return this.shares.firstShare[m]! - this.grid.first[this.shares.classOf[m]!]!
  }

  /** The height that a topic would reach if member m took one more partition than `target`, choosing the cheapest. */
  nextHeight(m: number, target: number): number {
    this.selectMember(m, target)
    return this.findHeight() + 1
  }

  /**
   * If member m is below its target, reserves what m lacks of each topic's even share, so that members that call `choose`
   * before m avoid taking those partitions.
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

  /** After `keepAll`: removes or adds partitions until member m has exactly `target`. */
  choose(m: number, target: number): void {
    this.selectMember(m, target)
    this.changeReserved(-1)
    const height = this.findHeight()
    const missing = target - this.sumAt(height)
    for (let i = this.from; i < this.to; i++) this.counts[i] = this.countAt(height, i)
    // Several topics cost the same. Prefer those with the most partitions left, to leave less work for `correctCounts`.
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
   * How many partitions of candidate i the current member gets if its topics are brought to `height`. A member above its
   * target only gives up partitions, and any other member only takes more.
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

  /** The greatest height at which the member has no more than its target. */
  private findHeight(): number {
    const { own, owned, target } = this
    const { evenShare } = this.candidates
    const isAboveTarget = owned > target
    // Search down from the member's highest topic, or up from its lowest.
    let from = isAboveTarget ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
    for (let i = this.from; i < this.to; i++) {
      const height = own[i]! - evenShare[i]!
      if (isAboveTarget ? height > from && own[i]! > 0 : height < from) from = height
    }
    // Fast path: most members are at their target or one above it.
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
   * Adds one partition to each of `missing` topics that would grow at height `next`. Topics with the most partitions left
   * come first; ties go by name.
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
   * Changes the member's count of candidate i by `more`. Takes from the row with the most partitions left, and returns
   * to the row with the fewest.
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
