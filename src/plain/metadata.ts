import { KnownTopics } from '../cluster/known-topics'
import type { Broker, MetadataResponse } from '../cluster/requests'
import type { KafkaJSBroker, KafkaJSCluster, ProtocolRequest } from '../kafkajs/internals'
import { metadataMaxAgeOf } from '../kafkajs/settings'
import { viewOf } from '../kafkajs/steps'

/** The topics as kafkajs knows them. A plain assigner opens no connection of its own. */
export class KafkaJSMetadata extends KnownTopics {
  constructor(private readonly cluster: KafkaJSCluster) {
    super(metadataMaxAgeOf(cluster))
  }

  /** kafkajs replaces this object with each refresh. */
  get latest(): MetadataResponse | null {
    return this.cluster.brokerPool?.metadata ?? null
  }

  catchUp(): void {
    this.updateTopics(this.latest?.topicMetadata ?? [], true)
  }

  /**
   * Takes the topics of a plan from the metadata that kafkajs has just refreshed, and requests only those of other
   * members. kafkajs joins again only when a topic has more partitions than in its own metadata. So if another response
   * lacked a partition, that partition would stay unassigned.
   */
  async forPlan(topics: string[], coordinator: Broker): Promise<MetadataResponse> {
    const { brokers = [], topicMetadata = [] } = this.latest ?? {}
    const others = new Set(topics)
    const known = topicMetadata.filter(each => each.partitionMetadata.length > 0 && others.delete(each.topic))
    if (others.size === 0) return { brokers, topicMetadata: known }
    const response = await requestMetadata(coordinator, [...others])
    return { ...response, topicMetadata: [...known, ...response.topicMetadata] }
  }
}

/** Sends a Metadata request on one of kafkajs' connections. It creates no topic, and does not reject if one has an error. */
export function requestMetadata(on: Broker, topics: string[]): Promise<MetadataResponse> {
  const broker = on as KafkaJSBroker
  const pool = broker.connectionPool
  if (!pool) return broker.metadata(topics)
  const send = (request: ProtocolRequest) =>
    pool.send({ ...request, response: { ...request.response, parse: async data => data } })
  return viewOf(broker, { connectionPool: viewOf(pool, { send }), allowAutoTopicCreation: false }).metadata(topics)
}
