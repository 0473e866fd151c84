import { isDeepStrictEqual } from 'node:util'
import type { Subscription } from '../assignment/subscription'
import { retriableError, typeOf } from '../cluster/failures'
import type { Broker, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest } from '../cluster/requests'
import type { KafkaJSBroker } from '../kafkajs/internals'
import { partitionsByTopic } from '../planner/partition-lists'
import { decodeAssignment, stockName } from '../protocol'
import type { KafkaJSMetadata } from './metadata'

/** An error after which kafkajs sends another JoinGroup. */
export const joinAgain = (message: string): Error =>
  Object.assign(retriableError(message), { type: 'REBALANCE_IN_PROGRESS' })

interface LastRound {
  readonly joined: JoinGroupResponse
  /** What the JoinGroup said besides the claims, and where it went. */
  readonly terms: unknown
  /** The sizes of this member's topics for which the round's plan is right. Undefined until a SyncGroup has succeeded. */
  sizes?: number[]
  /** kafkajs' metadata at the latest SyncGroup. They list all partitions, so they must not outlive their next refresh. */
  metadata?: WeakRef<object>
  /** Settles when `sizes` have been replaced by the numbers of assigned partitions. They are requested only once. */
  counting?: Promise<unknown>
}

/**
 * Answers a JoinGroup that nobody has asked for with the last round's response, if the group is still in that round's
 * generation. kafkajs joins like that when it meets a partition's former leader, or a handler rethrows an old error.
 *
 * Kafka does the same for a follower that repeats its subscription, as stock kafkajs does. But this package's
 * subscription has the member's claims, which change with each generation, so Kafka would start a rebalance.
 */
export class RepeatedRounds {
  /** Null while a JoinGroup is pending, and after one has failed. */
  private last: LastRound | null = null

  constructor(
    private readonly subscription: Pick<Subscription, 'topics' | 'strategies'>,
    private readonly metadata: Pick<KafkaJSMetadata, 'latest'>,
  ) {}

  /** Whether the group has its assignments for this generation, so that Kafka would ignore another plan. */
  get hasEnded(): boolean {
    return this.last?.sizes !== undefined
  }

  async join(coordinator: Broker, request: JoinGroupRequest, mustSend: boolean): Promise<JoinGroupResponse> {
    const { last } = this
    const terms = this.termsOf(coordinator, request)
    const mayRepeat = !mustSend && last?.sizes && isDeepStrictEqual(last.terms, terms)
    if (mayRepeat && (await this.stands(last, coordinator, request)) && last === this.last) return last.joined
    this.last = null
    const joined = await coordinator.joinGroup(request)
    this.last = { joined, terms }
    return joined
  }

  async sync(coordinator: Broker, request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }> {
    const { sizes } = this
    const last = this.last?.joined.generationId === request.generationId ? this.last : null
    // kafkajs may have refreshed its metadata since a repeated join, and would take new partitions for assigned.
    if (last?.sizes && !this.fits(last)) throw joinAgain('A topic has changed')
    if (last && this.metadata.latest) last.metadata = new WeakRef(this.metadata.latest)
    const synced = await coordinator.syncGroup(request)
    if (last) last.sizes ??= sizes
    return synced
  }

  private async stands(last: LastRound, coordinator: Broker, request: JoinGroupRequest): Promise<boolean> {
    // After a failed fetch, kafkajs refreshes its metadata and joins. The leader then rebalances, as with stock kafkajs.
    // That makes all members drop their positions, which matters if the topic was recreated, and stop their fetches,
    // which can double records after a move.
    const { leaderId, memberId } = last.joined
    if (leaderId === memberId && last.metadata?.deref() !== this.metadata.latest) return false
    if (!(await isCurrent(last, coordinator, request)) || last !== this.last) return false
    // A follower can notice that a topic has grown minutes after the group has rebalanced for that.
    if (!this.fits(last)) await (last.counting ??= this.countAssigned(last, coordinator, request).catch(() => {}))
    return this.fits(last)
  }

  private async countAssigned(last: LastRound, coordinator: Broker, { groupId }: JoinGroupRequest): Promise<void> {
    const { groups } = await coordinator.describeGroups({ groupIds: [groupId] })
    const lists = groups[0]!.members.flatMap(({ memberAssignment }) => decodeAssignment(memberAssignment).partitions)
    const assigned = partitionsByTopic(lists)
    last.sizes = this.subscription.topics.map(topic => assigned[topic]?.length ?? 0)
  }

  /** A new coordinator knows only the chosen protocol, and refuses stock kafkajs until all members have joined again. */
  private termsOf(coordinator: Broker, { groupProtocols }: JoinGroupRequest) {
    const { topics, strategies } = this.subscription
    const custom = groupProtocols.filter(({ name }) => name !== stockName && !strategies.includes(name))
    return { nodeId: (coordinator as KafkaJSBroker).nodeId, topics, custom }
  }

  private fits(last: LastRound): boolean {
    return isDeepStrictEqual(last.sizes, this.sizes)
  }

  /** The sizes of this member's topics, as kafkajs knows them. */
  private get sizes(): number[] {
    const known = this.metadata.latest?.topicMetadata ?? []
    const sizes = new Map(known.map(({ topic, partitionMetadata }) => [topic, partitionMetadata.length]))
    return this.subscription.topics.map(topic => sizes.get(topic) ?? 0)
  }
}

/** Asks with a SyncGroup, because a coordinator that is still loading accepts every heartbeat. */
async function isCurrent({ joined }: LastRound, coordinator: Broker, { groupId, memberId }: JoinGroupRequest) {
  try {
    await coordinator.syncGroup({ groupId, memberId, generationId: joined.generationId, groupAssignment: [] })
    return true
  } catch (error) {
    // Without a response, the JoinGroup would only wait for a second timeout.
    if (typeOf(error) === undefined) throw error
    return false
  }
}
