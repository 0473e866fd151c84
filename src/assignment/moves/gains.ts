import type { KnownTopics } from '../../cluster/known-topics'
import { partitionsWhere } from '../../planner/partition-lists'
import type { PartitionList } from '../../protocol'
import { stockName } from '../../protocol'
import type { Subscription } from '../subscription'
import { countedByNewOwner } from './who-counts'

/** Counts the partitions that move to this member, for the metrics. */
export class Gains {
  /** The partition count of each subscribed topic at the end of the last round. */
  private sizes = new Map<string, number>()

  constructor(
    private readonly subscription: Pick<Subscription, 'topics' | 'last' | 'revoked'>,
    private readonly cluster: Pick<KnownTopics, 'partitions' | 'wasAdded'>,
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
    const notNew = partitionsWhere(assigned, (topic, id) => !this.isNew(topic, id))
    this.sizes = new Map(topics.map(topic => [topic, this.cluster.partitions(topic).length]))
    // The leader's metadata may be newer than this member's.
    for (const { topic, partitions } of assigned)
      this.sizes.set(topic, Math.max(this.sizes.get(topic) ?? 0, (partitions.at(-1) ?? -1) + 1))
    return protocol === stockName ? 0 : countedByNewOwner(notNew, last ? [last.partitions, revoked] : null)
  }
}
