import { byName, nameOf } from '../cluster/by-topic'
import type { Broker, FetchRequest } from '../cluster/requests'
import type { KafkaJSCluster, OffsetsQuery } from '../kafkajs/internals'
import { type Step, viewOf } from '../kafkajs/steps'
import { namesOf } from '../planner/partition-lists'
import type { Round } from '../report/reporter'
import { maxOf } from '../support/lists'
import { now } from '../support/timing'
import { type KafkaJSMetadata, requestMetadata } from './metadata'

/** The least time between two requests for the sizes, which are costly while a large group starts in many rounds. */
const recheckMs = 15_000

/** A Fetch response as kafkajs decodes it. */
interface KafkaJSFetchResponse {
  readonly responses: { topicName: string; partitions: { partition: number; messages: unknown[] }[] }[]
}

/**
 * Decides where a partition without a committed offset starts. With `fromBeginning: false`, kafkajs starts it at the
 * log's end after every join, and skips what was produced meanwhile. Here, a member that keeps the partition goes on
 * where it was, and a partition that was added to its topic starts at its first record.
 *
 * Both would repeat records for a service that never commits, and a plain assigner cannot see `autoCommit`. So until a
 * member has seen a commit in its topic, a partition starts as with kafkajs if any member may have had its records.
 */
export class Starts {
  /** The next offset of each partition that this member reads without a commit. */
  private readonly positions = new Map<string, string>()
  /** The partitions that this member has seen a commit for. kafkajs asks for those only after a seek or a reset. */
  private readonly committed = new Set<string>()
  /** The topics for which it has seen a commit. A service may commit some of its topics, and only watch others. */
  private readonly committedTopics = new Set<string>()
  /** The partitions from which kafkajs has fetched records, for as long as their topic has no commit. */
  private readonly fetched = new Set<string>()
  /** The sizes of the topics without a commit, as far as they were read after the last round, and after the one before. */
  private sizes = { last: new Map<string, number>(), before: new Map<string, number>() }
  /** The topics whose sizes have yet to be requested after the last round. */
  private unread: readonly string[] = []
  private recheckAt = 0
  private coordinator: Broker | undefined

  constructor(
    private readonly metadata: Pick<KafkaJSMetadata, 'catchUp' | 'added'>,
    private readonly groupId: string,
  ) {}

  /** For a `run()` of the service, which may have reset or deleted the group's offsets since its `stop()`. */
  beginAnew(): void {
    this.metadata.added.forgetSizes()
    this.sizes.last.clear()
    this.recheckAt = 0
  }

  synced({ before, assigned, afterLoss }: Round, topics: readonly string[], coordinator: Broker): void {
    const { added } = this.metadata
    this.coordinator = coordinator
    const [had, has] = [new Set(namesOf(afterLoss ? [] : before)), new Set(namesOf(assigned))]
    for (const name of this.positions.keys()) if (!had.has(name) || !has.has(name)) this.positions.delete(name)

    this.sizes = { last: new Map(), before: this.sizes.last }
    this.unread = topics.filter(topic => !this.committedTopics.has(topic) || added.oldSize(topic) === undefined)
    this.recheck(coordinator)
  }

  /** Called after each round and heartbeat. kafkajs' own metadata can be minutes old. */
  recheck(coordinator: Broker): void {
    if (this.unread.length === 0 || now() < this.recheckAt) return
    this.recheckAt = now() + recheckMs
    // If the request fails, the next round repeats it.
    this.readSizes([...this.unread], this.sizes.last, coordinator).catch(() => {})
    this.unread = []
  }

  private async readSizes(names: string[], sizes: Map<string, number>, coordinator: Broker): Promise<void> {
    for (const { topic, partitionMetadata } of (await requestMetadata(coordinator, names)).topicMetadata) {
      this.metadata.added.noteSize(topic, partitionMetadata.length)
      sizes.set(topic, partitionMetadata.length)
    }
  }

  /** kafkajs asks only for the offsets of this member's partitions, and it may have had none of a topic that has grown. */
  private lookForCommits(queries: readonly OffsetsQuery[]): Promise<unknown> | undefined {
    const { added } = this.metadata
    const topics = queries.flatMap(({ topic, partitions }) => {
      const ids = partitions.map(({ partition }) => partition)
      if (this.committedTopics.has(topic) || !ids.some(id => added.isNew(topic, id))) return []
      return { topic, partitions: Array.from({ length: maxOf(ids) }, (_, partition) => ({ partition })) }
    })
    if (topics.length === 0 || !this.coordinator) return undefined
    return this.watchOffsets(this.coordinator.offsetFetch({ groupId: this.groupId, topics })).catch(() => {})
  }

  /** Another member may have read what existed in the round before this one, and without commits nothing shows that. */
  private isNew(topic: string, id: number): boolean {
    const isUnread = this.committedTopics.has(topic) || id >= (this.sizes.before.get(topic) ?? Number.POSITIVE_INFINITY)
    return isUnread && this.metadata.added.isNew(topic, id)
  }

  readonly fetchTopicsOffset: Step<KafkaJSCluster['fetchTopicsOffset']> = async (lookUp, queries) => {
    this.metadata.catchUp()
    const fromEnd = queries.filter(({ fromBeginning }) => !fromBeginning)
    const looking = this.lookForCommits(fromEnd)
    if (looking) await looking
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
        if (this.committed.has(name) || (!this.committedTopics.has(topic) && this.fetched.has(name))) continue
        const start = this.positions.get(name) ?? beginnings.get(name)?.offset ?? entry.offset
        // The log is shorter than the position if it was truncated, or its topic was recreated.
        if (BigInt(start) < BigInt(entry.offset)) entry.offset = start
        this.positions.set(name, entry.offset)
      }
    return found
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
    const response = broker.fetch(request)
    response.then(this.noteRecords, () => {})
    return response
  }

  private readonly noteRecords = (response: unknown): void => {
    for (const { topicName, partitions } of (response as KafkaJSFetchResponse).responses)
      for (const { partition, messages } of partitions) {
        const name = nameOf(topicName, partition)
        if (messages.length > 0 && this.positions.has(name)) this.fetched.add(name)
      }
  }

  /** Returns the same promise, so that kafkajs gets the response no later. */
  watchOffsets(response: ReturnType<Broker['offsetFetch']>): ReturnType<Broker['offsetFetch']> {
    const note = ({ responses }: Awaited<typeof response>) => {
      for (const { topic, partitions } of responses)
        for (const { partition, offset } of partitions)
          if (Number(offset) >= 0) this.noteCommit(topic, partition, offset)
    }
    response.then(note, () => {})
    return response
  }

  async commit(
    coordinator: Broker,
    request: Parameters<Broker['offsetCommit']>[0],
  ): ReturnType<Broker['offsetCommit']> {
    // A refused commit shows too that the service commits.
    for (const { topic, partitions } of request.topics)
      if (partitions.some(({ offset }) => Number(offset) >= 0)) this.committedTopics.add(topic)
    const response = await coordinator.offsetCommit(request)
    for (const { topic, partitions } of request.topics)
      for (const { partition, offset } of partitions) this.noteCommit(topic, partition, offset)
    return response
  }

  private noteCommit(topic: string, partition: number | string, offset: unknown): void {
    const name = nameOf(topic, partition)
    if (Number(offset) >= 0) this.committedTopics.add(topic)
    this.committed.add(name)
    this.positions.delete(name)
  }
}
