import { now } from '../support/timing'
import { topicErrors } from './codes'
import type { MetadataResponse, PartitionMetadata } from './requests'

/**
 * How long an added partition counts as new. A new partition without a committed offset is read from its first record.
 * That must end, or an application that never commits would read it from the start whenever it moves to another member.
 */
const newForMs = 300_000

/** What is kept of a partition's metadata. */
export interface Leadership {
  readonly leader: number
  /** -1 if the metadata have none. */
  readonly leaderEpoch: number
  readonly isUnderReplicated: boolean
}

/** The partitions of a consumer's topics, as of the last Metadata response, and which of them were added recently. */
export class KnownTopics {
  private readonly topics = new Map<string, readonly Leadership[]>()
  /** By topic: its partition count (`size`), the count `before` partitions were added and when that was seen (`at`). */
  private readonly growth = new Map<string, { size: number; before: number; at: number }>()

  /** @param maxAgeMs the consumer's `metadataMaxAge` */
  constructor(readonly maxAgeMs: number) {}

  /** Returns the cached metadata of a topic's partitions, indexed by partition id. Empty for an unknown topic. */
  partitions(topic: string): readonly Leadership[] {
    return this.topics.get(topic) ?? []
  }

  /** Whether the partition counts as new, because this consumer has recently seen its topic grow to include it. */
  wasAdded(topic: string, id: number): boolean {
    return id >= (this.oldSize(topic) ?? Number.POSITIVE_INFINITY)
  }

  /** A topic's partition count before partitions were added, or its current count once those are no longer new. */
  oldSize(topic: string): number | undefined {
    const growth = this.growth.get(topic)
    return growth && (now() - growth.at > newForMs + 2 * this.maxAgeMs ? growth.size : growth.before)
  }

  /**
   * @param mayBeOld true for metadata that may be from before the group's start. They do not set a topic's first size,
   * because a partition that they lack may have records that are older than the group.
   */
  updateTopics(topicMetadata: MetadataResponse['topicMetadata'], mayBeOld = false): void {
    for (const { topic, topicErrorCode, partitionMetadata } of topicMetadata) {
      // If the client is not authorized for a topic, the response lists no partitions. The cached leaders are kept, so
      // that the next Fetch is still sent and fails with the authorization error, which the user then sees.
      if (topicErrorCode === topicErrors.unauthorized) continue
      const size = partitionMetadata.length
      this.topics.set(topic, leadershipsOf(partitionMetadata))
      if (mayBeOld && !this.growth.has(topic)) continue
      // A topic that has shrunk was deleted and created again, so its former size says nothing about what is new.
      if (size > 0 && size < (this.oldSize(topic) ?? 0)) this.growth.delete(topic)
      if (size > (this.growth.get(topic)?.size ?? 0))
        this.growth.set(topic, { size, before: this.oldSize(topic) ?? size, at: now() })
    }
  }
}

/** Each member knows all partitions of its topics, so those with the same leader share an object where they can. */
function leadershipsOf(partitions: readonly PartitionMetadata[]): Leadership[] {
  const byId = new Array<Leadership>(partitions.length)
  const byLeader = new Map<number, Leadership>()
  for (const { partitionId, leader, leaderEpoch = -1, replicas, isr } of partitions) {
    const isUnderReplicated = isr.length < replicas.length
    const known = byLeader.get(leader)
    if (known?.leaderEpoch !== leaderEpoch || known.isUnderReplicated !== isUnderReplicated)
      byLeader.set(leader, { leader, leaderEpoch, isUnderReplicated })
    byId[partitionId] = byLeader.get(leader)!
  }
  return byId
}
