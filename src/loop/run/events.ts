import { listOf } from '../../cluster/by-topic'
import type { MemberIdentity, Offsets } from '../../cluster/requests'
import type { Runner } from '../../kafkajs/internals'
import { guardListeners } from '../../report/listeners'
import type { Round } from '../../report/reporter'
import type { Group } from '../group/group'
import type { Partition } from '../group/partitions'
import type { BatchSummary, RecordEvents } from '../records/service'

/** Emits the instrumentation events and log lines of a kafkajs consumer, with the payloads and texts of kafkajs. */
export class Events implements RecordEvents {
  constructor(
    private readonly runner: Runner,
    private readonly group: Group,
  ) {}

  emit(event: `consumer.${string}`, payload?: object): void {
    guardListeners(this.group.reporter, () => this.runner.instrumentationEmitter.emit(event, payload))
  }

  hasListeners(event: `consumer.${string}`): boolean {
    return this.runner.instrumentationEmitter.emitter.listenerCount(event) > 0
  }

  unknownMember(error: string): void {
    this.runner.logger.error('The coordinator is not aware of this member, re-joining the group', {
      ...this.member,
      error,
    })
  }

  rebalancing(reason: string): void {
    // In a cooperative group this event follows an ordinary change of partitions, so it deserves no warning.
    const level = this.group.subscription.isCooperative ? 'debug' : 'warn'
    this.runner.logger[level]('The group is rebalancing, re-joining', { ...this.member, error: reason })
    this.emit('consumer.rebalancing', this.member)
  }

  groupJoin(round: Round, assigned: readonly Partition[]): void {
    const { memberId, leaderId, protocol: groupProtocol, durationMs: duration } = round
    const { groupId, logger } = this.runner.consumerGroup
    const memberAssignment = Object.fromEntries(listOf(assigned).map(({ topic, partitions }) => [topic, partitions]))
    const isLeader = leaderId === memberId
    const payload = { groupId, memberId, leaderId, isLeader, memberAssignment, groupProtocol, duration }
    this.emit('consumer.group_join', payload)
    logger.info('Consumer has joined the group', payload)
  }

  assignedTopics(generationId: number, assignedTopics: readonly string[]): void {
    const { topicsSubscribed, logger } = this.runner.consumerGroup
    const subscribed = new Set(topicsSubscribed)
    const topicsNotSubscribed = assignedTopics.filter(topic => !subscribed.has(topic))
    if (topicsNotSubscribed.length === 0) return
    const payload = { ...this.member, generationId, assignedTopics, topicsSubscribed, topicsNotSubscribed }
    this.emit('consumer.received_unsubscribed_topics', payload)
    logger.warn('Consumer group received unsubscribed topics', payload)
  }

  fetchStarted(nodeId: number): void {
    if (this.hasListeners('consumer.fetch_start')) this.emit('consumer.fetch_start', { nodeId: String(nodeId) })
  }

  /** Emits FETCH. Its field `numberOfBatches` is always 0, because kafkajs 2.2 always reports 0 too. */
  fetchEnded(nodeId: number, duration: number): void {
    if (this.hasListeners('consumer.fetch'))
      this.emit('consumer.fetch', { numberOfBatches: 0, duration, nodeId: String(nodeId) })
  }

  batchStarted(batch: BatchSummary): void {
    if (this.hasListeners('consumer.start_batch_process')) this.emit('consumer.start_batch_process', payloadOf(batch))
  }

  batchEnded(batch: BatchSummary, duration: number): void {
    if (this.hasListeners('consumer.end_batch_process'))
      this.emit('consumer.end_batch_process', { ...payloadOf(batch), duration })
  }

  committed(request: () => MemberIdentity & Offsets): void {
    if (this.hasListeners('consumer.commit_offsets')) this.emit('consumer.commit_offsets', request())
  }

  handlerFailed({ topic, id: partition }: Partition, offset: bigint, error: unknown): void {
    const fields = { topic, partition, offset: String(offset), stack: (error as Error).stack, error }
    this.runner.logger.error(`Error when calling ${this.runner.eachMessage ? 'eachMessage' : 'eachBatch'}`, fields)
  }

  offsetOutOfRange({ topic, id: partition, name }: Partition, offset: bigint, resetTo: bigint): void {
    const { logger } = this.runner.consumerGroup
    logger.error('Offset out of range, resetting to default offset', { topic, partition, ...this.member })
    this.group.reporter.warn(
      'offset-reset',
      { topic, partition, offset: String(offset), resetTo: String(resetTo) },
      offset < resetTo
        ? `Offsets ${offset} to ${resetTo - 1n} of ${name} were deleted before they were read; it goes on at its oldest record`
        : `Offset ${offset} is beyond the end of ${name}, or its log was truncated before it; it goes on at ${resetTo}`,
    )
  }

  readReplicaChanged({ topic, id: partition }: Partition, nodeId: number): void {
    const { logger } = this.runner.consumerGroup
    logger.info(`Preferred read replica is now ${nodeId}`, { ...this.member, topic, partition })
  }

  private get member() {
    const { groupId, memberId } = this.group.coordinator
    return { groupId, memberId }
  }
}

const payloadOf = ({ partition, size, firstOffset, lastOffset, nextOffset, highWatermark }: BatchSummary) => ({
  topic: partition.topic,
  partition: partition.id,
  highWatermark: String(highWatermark),
  offsetLag: String(highWatermark - nextOffset),
  offsetLagLow: String(highWatermark - 1n - firstOffset),
  batchSize: size,
  firstOffset: String(firstOffset),
  lastOffset: String(lastOffset),
})
