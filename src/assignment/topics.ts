import { errorCodes, legalName } from '../cluster/codes'
import type { Broker, MetadataResponse, PartitionMetadata } from '../cluster/requests'
import { now } from '../support/timing'

/** For how long a broker's rack is remembered after the metadata last listed that broker, or a replica on it. */
export const rackKeptMs = 3_600_000

/** For each partition of a topic, the distinct racks of its replicas. Null stands for an unknown rack. */
export type TopicRacks = readonly (readonly (string | null)[])[]

const noRacks: readonly string[] = []

export const withoutRacks = (partitions: number): TopicRacks => new Array(partitions).fill(noRacks)

/** Its requests must never create a topic, and must not reject for the error of one topic. */
export type MetadataSource = Pick<Broker, 'metadata'>

export interface TopicStates {
  /** The requested topics that exist and have partitions, with the replica racks of each partition. */
  readonly found: ReadonlyMap<string, TopicRacks>
  /** Kafka's error code for each requested topic that is unavailable, for example because it does not exist. */
  readonly failed: ReadonlyMap<string, number>
}

/** Reads topic metadata for the whole group, including other members' topics. Never auto-creates a topic. */
export class Topics {
  /**
   * The rack of each broker, by broker id. A Metadata response omits a broker that is down. Without this
   * cache the racks of its replicas would seem to change, and partitions could move for that reason alone.
   */
  private readonly racks = new Map<number, { readonly rack: string | null; namedAt: number }>()

  constructor(private readonly source: MetadataSource) {}

  /**
   * Requests the metadata of `topics`. Illegal topic names are reported in `failed` without being sent, so that one
   * member's bad subscription cannot make the whole request fail.
   */
  async read(topics: Iterable<string>): Promise<TopicStates & { response?: MetadataResponse }> {
    const found = new Map<string, TopicRacks>()
    const failed = new Map<string, number>()
    const legal: string[] = []
    for (const topic of new Set(topics))
      if (legalName.test(topic)) legal.push(topic)
      else failed.set(topic, errorCodes.INVALID_TOPIC_EXCEPTION)
    // Without a legal topic name nothing is sent, as a Metadata request with an empty list would return all topics.
    if (legal.length === 0) return { found, failed }
    const response = await this.source.metadata(legal)
    this.updateRacks(response)
    for (const { topic, topicErrorCode, partitionMetadata } of response.topicMetadata)
      if (partitionMetadata.length > 0) found.set(topic, this.racksOf(partitionMetadata))
      else failed.set(topic, topicErrorCode || errorCodes.LEADER_NOT_AVAILABLE)
    for (const topic of legal)
      if (!found.has(topic) && !failed.has(topic)) failed.set(topic, errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
    return { found, failed, response }
  }

  private updateRacks({ brokers, topicMetadata }: MetadataResponse): void {
    const namedAt = now()
    for (const { nodeId, rack } of brokers) this.racks.set(nodeId, { rack: rack || null, namedAt })
    const hasReplica = (nodeId: number) =>
      topicMetadata.some(({ partitionMetadata }) => partitionMetadata.some(({ replicas }) => replicas.includes(nodeId)))
    for (const [nodeId, broker] of this.racks) {
      if (broker.namedAt < namedAt && hasReplica(nodeId)) broker.namedAt = namedAt
      if (namedAt - broker.namedAt > rackKeptMs) this.racks.delete(nodeId)
    }
  }

  private racksOf(partitions: readonly PartitionMetadata[]): TopicRacks {
    const racks = [...withoutRacks(partitions.length)]
    /** Partitions with equal replicas often share one array. */
    const known = new Map<readonly number[], TopicRacks[number]>()
    for (const { partitionId, replicas } of partitions) {
      if (!known.has(replicas)) known.set(replicas, [...new Set(replicas.map(id => this.racks.get(id)?.rack ?? null))])
      racks[partitionId] = known.get(replicas)!
    }
    return Array.from(racks, entry => entry ?? noRacks)
  }
}
