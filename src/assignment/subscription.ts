import { listOf, nameOf } from '../cluster/by-topic'
import type { KnownTopics } from '../cluster/known-topics'
import type { GroupMember, GroupProtocol } from '../cluster/requests'
import type { AssignorOptions } from '../options'
import type { Strategy } from '../planner/types'
import {
  cooperativeName,
  decodeSubscription,
  encodeCooperativeUserData,
  encodeStickyUserData,
  encodeSubscription,
  extendUserData,
  type LoadReport,
  type PartitionList,
  type SubscriptionExtension,
  stockName,
  type Timeouts,
} from '../protocol'
import { checkSubscription } from './units'

export type HandOverFields = Omit<SubscriptionExtension, 'coPartitioned' | 'revoked' | 'load'>

export const noHandOver: HandOverFields = {
  version: null,
  waiting: false,
  leaving: false,
  warmsUp: false,
  incoming: [],
  warming: [],
  waitingSince: null,
}

/**
 * An assignment and its generation. They are always set together, after SyncGroup. If a member reported an old
 * assignment with a new generation, the leader would take that assignment for current (KAFKA-13419, KAFKA-14639).
 */
export interface LastAssignment {
  readonly generation: number
  readonly partitions: readonly PartitionList[]
}

interface HeldPartition {
  readonly topic: string
  readonly id: number
  readonly name: string
  /** Whether this member's metadata have ever listed the partition. */
  readonly wasInMetadata: boolean
}

/** The partitions that a member may still process while it joins, and those of them that are not being revoked. */
export interface Holdings {
  readonly held: readonly HeldPartition[]
  readonly assigned: readonly HeldPartition[]
}

type SubscriptionOptions = Pick<AssignorOptions, 'rackId' | 'coPartitioned'>

/** Builds what this member sends in JoinGroup: its topics, protocols and claims (the partitions it asks to keep). */
export class Subscription {
  /** Set for a static member whose successor could inherit its timeouts. */
  timeouts: Timeouts | undefined
  /** The names of this package's assignors in the consumer's `partitionAssigners`, in their order. */
  strategies: readonly string[] = []
  /** The last assignment, which the member reports when it rejoins. `rememberAssignment()` sets it. */
  last: LastAssignment | null = null
  /** The partitions that were revoked from this member in its last round. They have no new owner yet. */
  revoked: readonly PartitionList[] = []
  #options: SubscriptionOptions = {}
  /** For each topic of `coPartitioned`, the first topic of its list. */
  #firstTopics = new Map<string, string>()
  #topics: readonly string[] = []
  /** The partitions that this member held for `last`. Empty if `last` was inherited from a crashed process. */
  #lastHeld: readonly HeldPartition[] = []

  constructor(
    private readonly partitions: Holdings,
    private readonly cluster: KnownTopics,
    /** Leaves out the topics whose `subscribe()` has failed. */
    private readonly readable = (topics: readonly string[]) => topics,
  ) {}

  configure(strategies: readonly string[], options: SubscriptionOptions = {}): void {
    this.strategies = strategies
    this.#options = options
    const lists = options.coPartitioned ?? []
    this.#firstTopics = new Map(lists.flatMap(list => list.map(topic => [topic, list[0]!] as const)))
  }

  subscribe(topics: readonly string[]): void {
    this.#topics = topics
  }

  /** Throws if the service has asked for only a part of a `coPartitioned` list. A failed `subscribe()` has asked too. */
  check(topics = this.#topics): void {
    checkSubscription(this.#options.coPartitioned ?? [], topics)
  }

  get topics(): readonly string[] {
    return this.readable(this.#topics)
  }

  get coPartitioned(): readonly (readonly string[])[] {
    return (this.#options.coPartitioned ?? []).map(this.readable).filter(list => list.length > 1)
  }

  /** A key that the partitions of one unit share (see units.ts). */
  readonly unitOf = ({ topic, id }: HeldPartition): string => nameOf(this.#firstTopics.get(topic) ?? topic, id)

  rememberAssignment(generation: number, partitions: readonly PartitionList[]): void {
    this.last = { generation, partitions }
    this.#lastHeld = this.partitions.assigned
  }

  /**
   * The protocols for JoinGroup: the configured assignors, followed by kafkajs' default protocol, so that stock kafkajs
   * members can join the group too.
   *
   * @param isStaticStart true for a static member's first JoinGroup, which then leaves the field `generationId` empty.
   * A follower's JoinGroup starts a round only if it differs from the previous JoinGroup. After a restart the member
   * may have to start a round within the same generation, and filling in the field then makes that difference. The
   * leader can still read the generation from userData.
   */
  protocols(handOver: HandOverFields | null = null, isStaticStart = false, load?: LoadReport): GroupProtocol[] {
    const names = [...new Set([...this.strategies, stockName])]
    const fields = handOver || load ? { ...(handOver ?? noHandOver), load } : null
    return names.map(name => this.encodeFor(name, name === cooperativeName ? fields : null, isStaticStart))
  }

  /** Whether this member may keep partitions in a rebalance. As in Java's client, it must list no eager assignor. */
  get isCooperative(): boolean {
    return this.strategies.every(name => name === cooperativeName)
  }

  /** Encodes this member's subscription for the protocol `name`, in version 3 of the format, as Java's assignors do. */
  encodeFor(name: string, handOver: HandOverFields | null = null, isStaticStart = false): GroupProtocol {
    const { topics, last } = this
    const { held } = this.partitions
    const generationId = last?.generation ?? null
    // A member with no partitions (it rebalances eagerly, stopped or lost its membership) sends its last assignment.
    const released = held.length > 0 ? [] : this.subscribed(this.past)
    const subscribed = new Set(topics)
    const coPartitioned = this.coPartitioned.filter(list => list.every(topic => subscribed.has(topic)))
    const revoked = name === cooperativeName ? this.revoked : []
    const hasExtension = handOver || this.timeouts || coPartitioned.length + revoked.length > 0
    const extension = hasExtension ? { ...(handOver ?? noHandOver), coPartitioned, revoked } : null
    // Report the held partitions, except those that no longer exist. A partition that was never in this member's
    // metadata is reported too: the leader assigned it from newer metadata, and would otherwise move it.
    const claimed = held.filter(({ topic, id, wasInMetadata }) => !wasInMetadata || this.exists(topic, id))
    // The previous partitions are sent even for `range` and `roundrobin`, which ignore them, so that the leader can
    // count the moves. An extension has to follow userData in a standard format, which other clients read. So with an
    // extension, a member that holds no partitions sends its list even if the list is empty.
    const sendsReleased = extension ? held.length === 0 : released.length > 0
    const standard = sendsReleased
      ? encodeStickyUserData(released, generationId)
      : encodeCooperativeUserData(generationId)
    const withoutExtension = sendsReleased || name === cooperativeName ? standard : null
    const metadata = encodeSubscription({
      topics,
      ownedPartitions: this.subscribed(listOf(claimed)),
      generationId: isStaticStart ? null : generationId,
      rackId: this.#options.rackId ?? null,
      userData: extension ? extendUserData(standard, extension, this.timeouts) : withoutExtension,
    })
    return { name, metadata: toBuffer(metadata) }
  }

  subscribed<List extends { readonly topic: string }>(partitions: readonly List[]): List[] {
    const topics = new Set(this.topics)
    return partitions.filter(({ topic }) => topics.has(topic))
  }

  /** The last assignment, without partitions that no longer exist. A partition that was never in the metadata stays. */
  private get past(): PartitionList[] {
    const unlisted = new Set(this.#lastHeld.filter(({ wasInMetadata }) => !wasInMetadata).map(({ name }) => name))
    return (this.last?.partitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter(id => this.exists(topic, id) || unlisted.has(nameOf(topic, id))),
    }))
  }

  /**
   * False if the topic is known but has no partition `id`, as happens when a topic is recreated with fewer partitions.
   * A Java group leader throws if a member reports such a partition as its own.
   */
  private exists(topic: string, id: number): boolean {
    const known = this.cluster.partitions(topic)
    return known.length === 0 || id in known
  }
}

/** The call that creates the assignor of each protocol, for messages. */
export const factories: Readonly<Record<string, string>> = {
  'cooperative-sticky': 'cooperativeStickyAssignor()',
  sticky: 'stickyAssignor()',
  range: 'rangeAssignor()',
  roundrobin: 'roundRobinAssignor()',
}

export const customAssignerAdvice =
  "Before you replace a custom assigner, read the guide in this package's repository: docs/migrating.md#replacing-a-custom-assigner"

/** The advice to log when the coordinator rejects this member for not offering the group's `protocol`. */
export function adviceFor(protocol: string): string {
  if (protocol === 'NestReplyPartitionAssigner')
    return "this is a NestJS ClientKafka, which needs Nest's own assigner. Remove partitionAssigners from its options"
  // The first assignor of the list chooses the consume loop, so the new assignor must not come first.
  if (factories[protocol]) return `add ${factories[protocol]} to its partitionAssigners, as the last entry`
  return `add an assigner of that name to its partitionAssigners, after this package's assignor. ${customAssignerAdvice}`
}

/** The leader's planning strategy. For kafkajs' default protocol it is `sticky`, as kafkajs accepts any assignment. */
export const strategyOf = (protocol: string): Strategy => (protocol === stockName ? 'sticky' : (protocol as Strategy))

/** Whether a member's subscription lists any `ownedPartitions`, meaning that it may still be processing them. */
export const holdsPartitions = ({ memberMetadata }: GroupMember): boolean =>
  decodeSubscription(memberMetadata).ownedPartitions.some(({ partitions }) => partitions.length > 0)

/** Wraps the bytes in a Buffer without copying them, as kafkajs' request encoder does not accept a plain Uint8Array. */
export function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
