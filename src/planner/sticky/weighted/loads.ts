import { nobody } from '../../input/claims'
import { loadByMember } from '../../input/weights'
import type { WeightedGroup } from './weighted-group'

/** An assignment while it is being balanced: who has what, and how heavy each member is. */
export class Loads {
  readonly owners: Int32Array
  readonly load: Float64Array
  /** The planned members, lightest first. Ties go by member id. */
  readonly members: Int32Array
  /** For each member, the partitions that it may give up, lightest first. */
  movable: number[][] = []

  constructor(
    readonly weighted: WeightedGroup,
    owners: Int32Array,
  ) {
    this.owners = owners.slice()
    const load = (this.load = loadByMember(weighted.group, weighted.weight, owners))
    this.members = Int32Array.from(weighted.planned).sort((a, b) => load[a]! - load[b]! || a - b)
  }

  /** @param partitions lightest first */
  allowMoves(partitions: Int32Array): void {
    this.movable = this.weighted.group.members.map(() => [])
    for (let i = 0; i < partitions.length; i++) this.movable[this.owners[partitions[i]!]!]!.push(partitions[i]!)
  }

  /** Gives a partition without an owner to its lightest subscriber. */
  place(p: number): void {
    let i = 0
    while (!this.weighted.subscribes(this.members[i]!, p)) i++
    this.owners[p] = this.members[i]!
    this.add(i, this.weighted.weight[p]!)
  }

  move(p: number, to: number): void {
    const [from, weight] = [this.owners[p]!, this.weighted.weight[p]!]
    const [given, taken] = [this.movable[from]!, this.movable[to]!]
    given.splice(given.lastIndexOf(p, this.countUpTo(given, weight) - 1), 1)
    taken.splice(this.countUpTo(taken, weight), 0, p)
    this.owners[p] = to
    this.add(this.members.lastIndexOf(from), -weight)
    this.add(this.members.indexOf(to), weight)
  }

  /**
   * Finds the partition that `from` may give to `to` whose weight is nearest to `ideal`, and differs from it by at most
   * `tolerance`. Returns `nobody` if there is none.
   */
  nearest(from: number, to: number, ideal: number, tolerance: number): number {
    const list = this.movable[from]!
    const distance = (i: number) =>
      i >= 0 && i < list.length ? Math.abs(this.weighted.weight[list[i]!]! - ideal) : Number.POSITIVE_INFINITY
    let above = this.countUpTo(list, ideal)
    let below = above - 1
    for (;;) {
      const i = distance(below) <= distance(above) ? below-- : above++
      if (distance(i) > tolerance) return nobody
      if (this.weighted.subscribes(to, list[i]!)) return list[i]!
    }
  }

  /** How many partitions of a sorted list weigh at most `limit`. */
  countUpTo(list: readonly number[], limit: number): number {
    let [low, high] = [0, list.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.weighted.weight[list[middle]!]! <= limit) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Changes the load of `members[i]`, and keeps that list sorted. */
  private add(i: number, weight: number): void {
    const { members, load } = this
    const m = members[i]!
    const own = (load[m]! += weight)
    let low = weight > 0 ? i + 1 : 0
    let high = weight > 0 ? members.length : i
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = members[middle]!
      if (load[other]! < own || (load[other] === own && other < m)) low = middle + 1
      else high = middle
    }
    if (weight > 0) members.copyWithin(i, i + 1, low--)
    else members.copyWithin(low + 1, low, i)
    members[low] = m
  }
}
