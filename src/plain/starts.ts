import { byName, nameOf } from '../cluster/by-topic'
import type { Broker, FetchRequest } from '../cluster/requests'
import type { KafkaJSCluster } from '../kafkajs/internals'
import { type Step, viewOf } from '../kafkajs/steps'
import { namesOf } from '../planner/partition-lists'
import type { Round } from '../report/reporter'
import { type KafkaJSMetadata, requestMetadata } from './metadata'

/**
 * Decides where a partition without a committed offset starts. With `fromBeginning: false`, kafkajs starts it at the
 * log's end after every join, and skips what was produced meanwhile. Here, a member that keeps the partition goes on
 * where it was, and a partition that was added to its topic starts at its first record.
 */
export class Starts {
  /** The next offset of each partition that this member reads without a commit. */
  private readonly positions = new Map<string, string>()
  /** The partitions for which this member has committed. kafkajs asks for those only after a seek or a reset. */
  private readonly committed = new Set<string>()
  /** The size of each topic after this member's first round. Older partitions can have records from before the group. */
  private readonly firstSizes = new Map<string, number>()

  constructor(private readonly metadata: Pick<KafkaJSMetadata, 'catchUp' | 'wasAdded'>) {}

  /** For a `run()` of the service, which may have reset or deleted the group's offsets since its `stop()`. */
  beginAnew(): void {
    this.firstSizes.clear()
  }

  synced({ before, assigned, afterLoss }: Round, topics: readonly string[], coordinator: Broker): void {
    const [had, has] = [new Set(namesOf(afterLoss ? [] : before)), new Set(namesOf(assigned))]
    for (const name of this.positions.keys()) if (!had.has(name) || !has.has(name)) this.positions.delete(name)

    // kafkajs' own metadata can be minutes old. If the request fails, the next round repeats it.
    const unknown = topics.filter(topic => !this.firstSizes.has(topic))
    if (unknown.length > 0) this.readSizes(unknown, coordinator).catch(() => {})
  }

  private async readSizes(topics: string[], coordinator: Broker): Promise<void> {
    for (const { topic, partitionMetadata } of (await requestMetadata(coordinator, topics)).topicMetadata)
      if (partitionMetadata.length > 0) this.firstSizes.set(topic, partitionMetadata.length)
  }

  readonly fetchTopicsOffset: Step<KafkaJSCluster['fetchTopicsOffset']> = async (lookUp, queries) => {
    this.metadata.catchUp()
    const fromEnd = queries.filter(({ fromBeginning }) => !fromBeginning)
    const added = fromEnd
      .map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.filter(each => this.isNew(topic, each.partition)),
      }))
      .flatMap(query => (query.partitions.length > 0 ? { ...query, fromBeginning: true } : []))
    const [found, responses] = await Promise.all([lookUp(queries), added.length > 0 ? lookUp(added) : []])
    const beginnings = byName({ responses })
    const startsAtEnd = new Set(fromEnd.map(({ topic }) => topic))
    for (const { topic, partitions } of found)
      for (const entry of startsAtEnd.has(topic) ? partitions : []) {
        const name = nameOf(topic, entry.partition)
        if (this.committed.has(name)) continue
        const start = this.positions.get(name) ?? beginnings.get(name)?.offset ?? entry.offset
        // The log is shorter than the position if it was truncated, or its topic was recreated.
        if (BigInt(start) < BigInt(entry.offset)) entry.offset = start
        this.positions.set(name, entry.offset)
      }
    return found
  }

  private isNew(topic: string, id: number): boolean {
    return id >= (this.firstSizes.get(topic) ?? Number.POSITIVE_INFINITY) && this.metadata.wasAdded(topic, id)
  }

  /** Follows the positions in kafkajs' fetches. It changes nothing while all partitions have a commit. */
  readonly findBroker: Step<KafkaJSCluster['findBroker']> = (find, options) => {
    if (this.positions.size === 0) return find(options)
    return find(options).then(broker => viewOf(broker, { fetch: request => this.fetch(broker, request) }))
  }

  private fetch(broker: Broker, request: FetchRequest): ReturnType<Broker['fetch']> {
    for (const { topic, partitions } of request.topics)
      for (const { partition, fetchOffset } of partitions) {
        const name = nameOf(topic, partition)
        if (this.positions.has(name)) this.positions.set(name, String(fetchOffset))
      }
    return broker.fetch(request)
  }

  async commit(
    coordinator: Broker,
    request: Parameters<Broker['offsetCommit']>[0],
  ): ReturnType<Broker['offsetCommit']> {
    const response = await coordinator.offsetCommit(request)
    for (const { topic, partitions } of request.topics)
      for (const { partition } of partitions) {
        const name = nameOf(topic, partition)
        this.committed.add(name)
        this.positions.delete(name)
      }
    return response
  }
}
