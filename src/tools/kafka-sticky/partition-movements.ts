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
  substitute(p: number, holder: number, to: number): number {
    const back = this.byPair.get(this.pairKey(p, to, this.origins.get(p) ?? holder))
    if (!back) return p
    const t = this.topicOf[p]!
    const hashCodeOf = (other: number) => partitionHashCode(this.group.topics[t]!, other - this.group.start[t]!)
    return hashOrder([...back.partitions], hashCodeOf, back.peakSize)[0]!
  }

  record(p: number, from: number, to: number): void {
    const origin = this.origins.get(p) ?? from
    if (this.origins.delete(p)) {
      const oldKey = this.pairKey(p, origin, from)
      const { partitions } = this.byPair.get(oldKey)!
      partitions.delete(p)
      if (partitions.size === 0) this.byPair.delete(oldKey)
    }
    if (origin === to) return
    this.origins.set(p, origin)
    const key = this.pairKey(p, origin, to)
    const { partitions = new Set<number>(), peakSize = 0 } = this.byPair.get(key) ?? {}
    partitions.add(p)
    this.byPair.set(key, { partitions, peakSize: Math.max(peakSize, partitions.size) })
  }

  private pairKey(p: number, from: number, to: number): string {
    return `${this.topicOf[p]} ${from} ${to}`
  }
}
