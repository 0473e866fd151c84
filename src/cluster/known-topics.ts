import { AddedPartitions } from './added-partitions'
import { errorCodes } from './codes'
import type { MetadataResponse, PartitionMetadata } from './requests'

/** What is kept of a partition's metadata. */
export interface Leadership {
  readonly leader: number
  /** -1 if the metadata have none. */
  readonly leaderEpoch: number
  readonly isUnderReplicated: boolean
}

/** The partitions of a consumer's topics, as of the last Metadata response. */
export class KnownTopics {
  private readonly topics = new Map<string, readonly Leadership[]>()
  readonly added = new AddedPartitions(this)

  /** @param maxAgeMs the consumer's `metadataMaxAge` */
  constructor(readonly maxAgeMs: number) {}

  /** Returns the cached metadata of a topic's partitions, indexed by partition id. Empty for an unknown topic. */
  partitions(topic: string): readonly Leadership[] {
    return this.topics.get(topic) ?? []
  }

  /** @param mayBeOld see `AddedPartitions.noteSize` */
  updateTopics(topicMetadata: MetadataResponse['topicMetadata'], mayBeOld = false): void {
    for (const { topic, topicErrorCode, partitionMetadata } of topicMetadata) {
      // If the client is not authorized for a topic, the response lists no partitions. The cached leaders are kept, so
      // that the next Fetch is still sent and fails with the authorization error, which the user then sees.
      if (topicErrorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) continue
      this.topics.set(topic, leadershipsOf(partitionMetadata))
      this.added.noteSize(topic, partitionMetadata.length, mayBeOld)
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
