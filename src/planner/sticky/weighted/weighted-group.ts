import { nobody } from '../../input/claims'
import { type NumberedGroup, topicsByPartition } from '../../input/numbered-group'

/** What stays the same while a group is planned by weight. */
export class WeightedGroup {
  /** Whole numbers, so that a load is the same in whichever order it is added up. The next round relies on that. */
  readonly weight: Float64Array
  /** All partitions, lightest first. Equal ones take turns by topic, so that a member gives up some of each topic. */
  readonly byWeight: Int32Array
  /** For each member, its index in `group.classes`. */
  readonly classOf: Int32Array
  private readonly topicOf: Int32Array
  /** For each class, a bit for each topic that it subscribes to. */
  private readonly topicsOf: Int32Array[]

  /** @param planned the members that may gain and lose partitions */
  constructor(
    readonly group: NumberedGroup,
    weights: Float64Array,
    readonly planned: readonly number[],
  ) {
    this.weight = wholeNumbers(weights)
    this.topicOf = topicsByPartition(group)
    this.byWeight = this.sort(byId(group), 1)
    this.classOf = new Int32Array(group.members.length)
    this.topicsOf = group.classes.map(({ topics, members }, c) => {
      for (const m of members) this.classOf[m] = c
      return this.bitsOf(topics)
    })
  }

  subscribes(m: number, p: number): boolean {
    const t = this.topicOf[p]!
    return (this.topicsOf[this.classOf[m]!]![t >> 5]! & (1 << t)) !== 0
  }

  /** Returns a quick test of whether a member subscribes to any of the partitions. */
  subscribersOf(partitions: readonly number[]): (m: number) => boolean {
    const wanted = this.bitsOf(partitions.map(p => this.topicOf[p]!))
    return m => {
      const bits = this.topicsOf[this.classOf[m]!]!
      for (let i = 0; i < bits.length; i++) if (bits[i]! & wanted[i]!) return true
      return false
    }
  }

  /** The partitions without an owner, heaviest first. */
  free(owner: Int32Array): Int32Array {
    const free: number[] = []
    for (let p = owner.indexOf(nobody); p >= 0; p = owner.indexOf(nobody, p + 1)) free.push(p)
    return this.sort(free, -1)
  }

  /** A stable sort by weight. One number holds weight and position, as a sort without a comparator is much faster. */
  private sort(partitions: ArrayLike<number>, direction: 1 | -1): Int32Array {
    const { length } = partitions
    const keys = new Float64Array(length)
    for (let i = 0; i < length; i++) keys[i] = direction * this.weight[partitions[i]!]! * length + i
    keys.sort()
    const sorted = new Int32Array(length)
    for (let i = 0; i < length; i++) sorted[i] = partitions[keys[i]! - Math.floor(keys[i]! / length) * length]!
    return sorted
  }

  private bitsOf(topics: readonly number[]): Int32Array {
    const bits = new Int32Array((this.group.topics.length >> 5) + 1)
    for (const t of topics) bits[t >> 5]! |= 1 << t
    return bits
  }
}

/** Scales the weights so that even the highest, times the number of partitions, is exact. */
function wholeNumbers(weights: Float64Array): Float64Array {
  const steps = Math.floor(2 ** 50 / weights.length)
  let max = 0
  for (let p = 0; p < weights.length; p++) if (weights[p]! > max) max = weights[p]!
  const whole = new Float64Array(weights.length)
  for (let p = 0; p < weights.length; p++) whole[p] = Math.ceil((weights[p]! / max) * steps) || 1
  return whole
}

/** Partition 0 of each topic, then partition 1 of each, and so on. */
function byId({ topics, start }: NumberedGroup): Int32Array {
  const order = new Int32Array(start.at(-1)!)
  const left = [...topics.keys()]
  for (let id = 0, i = 0, count = left.length; count > 0; id++) {
    let longer = 0
    for (let at = 0; at < count; at++) {
      const t = left[at]!
      order[i++] = start[t]! + id
      if (start[t]! + id + 1 < start[t + 1]!) left[longer++] = t
    }
    count = longer
  }
  return order
}
