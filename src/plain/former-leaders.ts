import { isWrongBroker, retriableError, typeOf } from '../cluster/failures'
import type { KafkaJSCluster } from '../kafkajs/internals'
import type { Step } from '../kafkajs/steps'
import { timers } from '../support/timing'

/** The delay before kafkajs requests the metadata, which may still be stale. Java's `retry.backoff.ms` is the same. */
const retryBackoffMs = 100

/** A new leader answers a ListOffsets with LEADER_NOT_AVAILABLE until it is sure of the log's end (KIP-207). */
const isLeaderChange = (error: Error): boolean => isWrongBroker(error) || typeOf(error) === 'LEADER_NOT_AVAILABLE'

/** After an error of this name, kafkajs refreshes its metadata, and then fetches again from the same positions. */
const brokerNotFound = (cause: Error): Error =>
  Object.assign(retriableError(cause.message), { name: 'KafkaJSBrokerNotFound', cause })

/**
 * Makes kafkajs refresh its metadata and read on when a Fetch or ListOffsets meets a partition's former leader, as
 * Java's consumer does. kafkajs itself would also join its group again. Each such join would start a rebalance, because
 * this package's subscription has the member's claims, which change with each generation.
 */
export class FormerLeaders {
  /** A missing topic may have been created again, and only a join makes kafkajs drop its old positions. */
  private hasMissedTopic = false

  /** Call this when kafkajs has dropped its positions, as it does after each SyncGroup. */
  positionsDropped(): void {
    this.hasMissedTopic = false
  }

  readonly findBroker: Step<KafkaJSCluster['findBroker']> = async (find, options) => {
    const broker = await find(options)
    const view: typeof broker = {
      fetch: request => broker.fetch(request).catch(this.avoidJoin),
      listOffsets: request => broker.listOffsets(request).catch(this.avoidJoin),
    }
    return Object.assign(Object.create(broker), view)
  }

  readonly refreshMetadata: Step<KafkaJSCluster['brokerPool']['refreshMetadata']> = (refresh, topics) =>
    refresh(topics).catch(this.noteMissingTopic)

  private readonly avoidJoin = async (error: Error): Promise<never> => {
    if (this.hasMissedTopic || !isLeaderChange(error)) return this.noteMissingTopic(error)
    await new Promise(resolve => timers.setTimeout(resolve, retryBackoffMs))
    throw brokerNotFound(error)
  }

  private readonly noteMissingTopic = (error: Error): never => {
    if (typeOf(error) === 'UNKNOWN_TOPIC_OR_PARTITION') this.hasMissedTopic = true
    throw error
  }
}
