import type { Cluster } from '../cluster/cluster'
import type { GroupMember, GroupProtocol } from '../cluster/requests'
import type { Strategy } from '../planner/types'
import {
  decodeSubscription,
  encodeCooperativeUserData,
  encodeStickyUserData,
  encodeSubscription,
  type TopicPartitions,
} from '../protocol'
import { stockName } from '../report/rebalance-report'
import { listOf, type Partitions } from './partitions'

export const cooperativeName = 'cooperative-sticky'

/** Builds what this member sends in JoinGroup: its topics, the protocols that it offers, and the partitions that it claims. */
export class Subscription {
  rackId: string | null = null
  topics: readonly string[] = []
  /** The names of the consumer's `partitionAssigners`, in their order. */
  strategies: readonly string[] = []
  /**
   * The assignment and generation of the last successful SyncGroup, which this member claims in the next round. A JoinGroup
   * response does not update the generation: if the SyncGroup then failed, outdated claims would carry the newest
   * generation (KAFKA-13419, KAFKA-14639). An empty assignment under stock kafkajs' protocol is not stored either (see
   * `Rounds.apply`).
   */
  last: { readonly generation: number; readonly partitions: readonly TopicPartitions[] } | null = null

  constructor(
    private readonly partitions: Partitions,
    private readonly cluster: Cluster,
  ) {}

  /**
   * The protocol list for JoinGroup: the configured assignors, then stock kafkajs' protocol, so that stock members can
   * share the group.
   */
  get protocols(): GroupProtocol[] {
    return [...new Set([...this.strategies, stockName])].map(name => this.under(name))
  }

  /**
   * Encodes this member's subscription for the protocol `name`, in the format of Java's assignors: version 3, with all its
   * fields.
   */
  under(name: string): GroupProtocol {
    const { topics, last } = this
    const { held } = this.partitions
    const generationId = last?.generation ?? null
    const metadata = encodeSubscription({
      topics,
      // Claim the held partitions, except those that have vanished from their topic. A partition that this member's
      // metadata have never listed is claimed too: the group leader assigned it from newer metadata, and would move it if
      // it were not claimed.
      ownedPartitions: this.subscribed(
        listOf(held.filter(partition => !partition.wasInMetadata || this.exists(partition.topic, partition.id))),
      ),
      generationId,
      rackId: this.rackId,
      userData: userDataOf(name, held.length > 0 ? [] : this.subscribed(this.past), generationId),
    })
    return { name, metadata: toBuffer(metadata) }
  }

  /** Returns `partitions` without the topics that this member does not subscribe to. */
  subscribed(partitions: readonly TopicPartitions[]): TopicPartitions[] {
    const topics = new Set(this.topics)
    return partitions.filter(({ topic }) => topics.has(topic))
  }

  /** The last assignment, without partitions that no longer exist. */
  private get past(): TopicPartitions[] {
    return (this.last?.partitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter(id => this.exists(topic, id)),
    }))
  }

  /**
   * False if the metadata list the topic without this partition, as happens when a topic is recreated with fewer
   * partitions. Such a partition must not be claimed, because the claim would make a Java group leader throw.
   */
  private exists(topic: string, id: number): boolean {
    const known = this.cluster.partitions(topic)
    return known.length === 0 || id in known
  }
}

/**
 * Encodes the userData field of the subscription for the protocol `name`.
 *
 * @param released the last assignment of a member that holds no partitions now, because it rebalances eagerly, was stopped
 * or lost its membership. Empty while the member holds partitions.
 */
function userDataOf(name: string, released: readonly TopicPartitions[], generation: number | null): Uint8Array | null {
  // Released partitions are claimed under every protocol. `range` and `roundrobin` do not plan by claims, but the leader
  // uses the claims to count how many partitions moved.
  if (released.length > 0) return encodeStickyUserData(released, generation)
  return name === cooperativeName ? encodeCooperativeUserData(generation) : null
}

const factories: Readonly<Record<string, string>> = {
  'cooperative-sticky': 'cooperativeStickyAssignor()',
  sticky: 'stickyAssignor()',
  range: 'rangeAssignor()',
  roundrobin: 'roundRobinAssignor()',
}

/**
 * Returns advice for the log when the coordinator rejects this member because it does not offer `protocol`, which the group
 * uses.
 */
export const adviceFor = (protocol: string): string =>
  protocol === 'NestReplyPartitionAssigner'
    ? "this is a NestJS ClientKafka, which needs Nest's own assigner. Remove partitionAssigners from its options"
    : `add ${factories[protocol] ?? 'an assigner of that name'} to its partitionAssigners`

/**
 * Returns the strategy with which the leader plans under the group's protocol. Under stock kafkajs' protocol it plans with
 * `sticky`, which is possible because stock members accept any assignment.
 */
export const strategyOf = (protocol: string): Strategy => (protocol === stockName ? 'sticky' : (protocol as Strategy))

/** Whether a member's subscription lists any `ownedPartitions`, which means that the member may still be processing them. */
export const holdsPartitions = ({ memberMetadata }: GroupMember): boolean =>
  decodeSubscription(memberMetadata).ownedPartitions.some(({ partitions }) => partitions.length > 0)

/** Wraps the bytes in a Buffer without copying them, because kafkajs' request encoder does not accept a plain Uint8Array. */
export function toBuffer(bytes: Uint8Array<ArrayBuffer>): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
