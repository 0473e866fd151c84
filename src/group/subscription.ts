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

/** What this member subscribes, offers and claims. */
export class Subscription {
  rackId: string | null = null
  topics: readonly string[] = []
  /** The names of the consumer's `partitionAssigners`, in their order. */
  strategies: readonly string[] = []
  /**
   * The assignment and generation of the last successful SyncGroup, which this member claims in the next round. A
   * JoinGroup alone does not update it (KAFKA-13419, KAFKA-14639), and neither does an empty assignment under stock
   * kafkajs' protocol.
   */
  last: { readonly generation: number; readonly partitions: readonly TopicPartitions[] } | null = null

  constructor(
    private readonly partitions: Partitions,
    private readonly cluster: Cluster,
  ) {}

  /** The protocols that this member offers: its own strategies, then that of stock kafkajs. */
  get protocols(): GroupProtocol[] {
    return [...new Set([...this.strategies, stockName])].map(name => this.under(name))
  }

  /** The subscription under a protocol's name, in the bytes that Java's assignors write: always a complete version 3. */
  under(name: string): GroupProtocol {
    const { topics, last } = this
    const { held } = this.partitions
    const generationId = last?.generation ?? null
    const metadata = encodeSubscription({
      topics,
      // A partition that this member's metadata do not list yet is claimed too: the group leader had newer metadata.
      ownedPartitions: this.subscribed(
        listOf(held.filter(partition => !partition.wasInMetadata || this.exists(partition.topic, partition.id))),
      ),
      generationId,
      rackId: this.rackId,
      userData: userDataOf(name, held.length > 0 ? [] : this.subscribed(this.past), generationId),
    })
    return { name, metadata: toBuffer(metadata) }
  }

  /** Leaves out the topics that this member does not subscribe. */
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

  /** False if the topic was recreated too small to have this partition. Claiming the partition would make Java leaders throw. */
  private exists(topic: string, id: number): boolean {
    const known = this.cluster.partitions(topic)
    return known.length === 0 || id in known
  }
}

/** @param released the last assignment of a member that holds no partitions now: it is eager, was stopped or was dropped */
function userDataOf(name: string, released: readonly TopicPartitions[], generation: number | null): Uint8Array | null {
  // Claims are sent under `range` and `roundrobin` too, where the leader needs them only to count the moves.
  if (released.length > 0) return encodeStickyUserData(released, generation)
  return name === cooperativeName ? encodeCooperativeUserData(generation) : null
}

const factories: Readonly<Record<string, string>> = {
  'cooperative-sticky': 'cooperativeStickyAssignor()',
  sticky: 'stickyAssignor()',
  range: 'rangeAssignor()',
  roundrobin: 'roundRobinAssignor()',
}

/** What the user can do about a group that uses this protocol, and refuses this member. */
export const adviceFor = (protocol: string): string =>
  protocol === 'NestReplyPartitionAssigner'
    ? "this is a NestJS ClientKafka, which needs Nest's own assigner. Remove partitionAssigners from its options"
    : `add ${factories[protocol] ?? 'an assigner of that name'} to its partitionAssigners`

/** The strategy for a group protocol. Stock kafkajs' protocol gets `sticky`: its members accept any assignment. */
export const strategyOf = (protocol: string): Strategy => (protocol === stockName ? 'sticky' : (protocol as Strategy))

/** Whether a member says that it may still be working on partitions. */
export const holdsPartitions = ({ memberMetadata }: GroupMember): boolean =>
  decodeSubscription(memberMetadata).ownedPartitions.some(({ partitions }) => partitions.length > 0)

/** kafkajs' encoder takes Buffers only. */
export function toBuffer(bytes: Uint8Array<ArrayBuffer>): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
