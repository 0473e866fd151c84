import type { Cluster } from '../cluster/cluster'
import { partitionsWhere, sizeOf, subtract } from '../planner/partition-lists'
import type { PartitionList } from '../protocol'
import { stockName } from '../protocol'
import type { Subscription } from './subscription'

/**
 * Counts the partitions that move to this member, for the metrics. A move is counted by the partition's new owner and
 * not by the leader, because the new owner keeps running, whereas every deploy replaces the leader.
 */
export class Gains {
  /** The partition count of each subscribed topic at the end of the last round. */
  private sizes = new Map<string, number>()

  constructor(
    private readonly subscription: Pick<Subscription, 'topics' | 'last' | 'revoked'>,
    private readonly cluster: Pick<Cluster, 'partitions' | 'wasAdded'>,
  ) {}

  /** Whether a partition was created after this member's last round, so that no member can have owned it. */
  readonly isNew = (topic: string, id: number): boolean => {
    const size = this.sizes.get(topic) ?? Number.POSITIVE_INFINITY
    // `size` may come from metadata that were already outdated in that round. So a partition that has long been in the
    // cached metadata is not new: the leader knew it then.
    return id >= size && (size === 0 || id >= this.cluster.partitions(topic).length || this.cluster.wasAdded(topic, id))
  }

  /**
   * Counts the moves in a round's assignment. Call it before the subscription remembers that assignment.
   *
   * @param last the assignment that this member reported in the round's JoinGroup
   */
  count(protocol: string, assigned: readonly PartitionList[], last = this.subscription.last): number {
    const { revoked, topics } = this.subscription
    const before = last?.partitions ?? []
    const notNew = partitionsWhere(assigned, (topic, id) => !this.isNew(topic, id))
    this.sizes = new Map(topics.map(topic => [topic, this.cluster.partitions(topic).length]))
    // The leader's metadata may be newer than this member's.
    for (const { topic, partitions } of assigned)
      this.sizes.set(topic, Math.max(this.sizes.get(topic) ?? 0, (partitions.at(-1) ?? -1) + 1))
    // In its first round a member cannot tell a move from a new group's first assignment. Nor can it tell whether
    // others have owned its claims while it was away. The leader counts both kinds of move (leader/owners.ts).
    return last && protocol !== stockName ? sizeOf(subtract(subtract(notNew, before), revoked)) : 0
  }
}
