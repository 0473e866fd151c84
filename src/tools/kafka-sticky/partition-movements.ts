import type { KafkaGroup } from './group'
import { hashOrder, partitionHashCode } from './java-hash'

/**
 * Tracks moves during balancing, as Kafka does. If a partition of the same topic already moved in the opposite
 * direction between two members, that move is undone instead of making a new one.
 */
export class PartitionMovements {
  /** The member that each moved partition first came from. */
  private readonly origins = new Map<number, number>()
  /** The moved partitions by topic, origin and present holder. Each entry stands for a HashSet in Java. */
  private readonly byPair = new Map<string, { partitions: Set<number>; peakSize: number }>()

  constructor(
    private readonly group: Pick<KafkaGroup, 'topics' | 'start'>,
    private readonly topicOf: Int32Array,
  ) {}

  /** Chooses the partition to move to member `to`: one whose move undoes an earlier opposite move, or else `p` itself. */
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
