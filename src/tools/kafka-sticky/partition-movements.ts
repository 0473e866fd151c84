import type { KafkaGroup } from './group'
import { hashOrder, partitionHashCode } from './java-hash'

/**
 * Records the partition moves that general.ts makes while balancing, so that two members do not swap partitions of one
 * topic. If orders-1 has moved from A to B, and orders-2 is then to move from B to A, orders-1 moves back instead.
 * Java's StickyAssignor does the same.
 */
export class PartitionMovements {
  /** For each moved partition, the member that had the partition before its first move. */
  private readonly origins = new Map<number, number>()
  /**
   * The moved partitions, grouped by topic, original member and current member. To pick the same partition as Java, `substitute`
   * imitates the order of Java's HashSet. That order depends on the largest size that the set has had, `peakSize`.
   */
  private readonly byPair = new Map<string, { partitions: Set<number>; peakSize: number }>()

  constructor(
    private readonly group: Pick<KafkaGroup, 'topics' | 'start'>,
    private readonly topicOf: Int32Array,
  ) {}

  /**
   * Call this before moving `partition` from `holder` to `to`, and move the returned partition instead. That is a partition of
   * the same topic that earlier moved the opposite way, if there is one, and otherwise `partition` itself.
   */
  substitute(partition: number, holder: number, to: number): number {
    const back = this.byPair.get(this.pairKey(partition, to, this.origins.get(partition) ?? holder))
    if (!back) return partition
    const topic = this.topicOf[partition]!
    const hashCodeOf = (other: number) => partitionHashCode(this.group.topics[topic]!, other - this.group.start[topic]!)
    return hashOrder([...back.partitions], hashCodeOf, back.peakSize)[0]!
  }

  record(partition: number, from: number, to: number): void {
    const origin = this.origins.get(partition) ?? from
    if (this.origins.delete(partition)) {
      const oldKey = this.pairKey(partition, origin, from)
      const { partitions } = this.byPair.get(oldKey)!
      partitions.delete(partition)
      if (partitions.size === 0) this.byPair.delete(oldKey)
    }
    if (origin === to) return
    this.origins.set(partition, origin)
    const key = this.pairKey(partition, origin, to)
    const { partitions = new Set<number>(), peakSize = 0 } = this.byPair.get(key) ?? {}
    partitions.add(partition)
    this.byPair.set(key, { partitions, peakSize: Math.max(peakSize, partitions.size) })
  }

  private pairKey(partition: number, from: number, to: number): string {
    return `${this.topicOf[partition]} ${from} ${to}`
  }
}
