import { canonicalPartitions, canonicalTopics, isWritable } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Subscription } from './types'
import { Writer } from './writer'

/** The fields that a member sends in JoinGroup. Only the topics are required. */
export type SubscriptionFields = Pick<Subscription, 'topics'> & Partial<Omit<Subscription, 'problem'>>

/**
 * Decodes a member's subscription from JoinGroup (Kafka's ConsumerProtocolSubscription). Versions above 3 are read as
 * version 3. Never throws. If a field after the topics is malformed, the topics are kept and the owned partitions
 * dropped. If the version or the topics are malformed, the subscription is empty. Its `problem` says what was wrong.
 *
 * @param names a cache of decoded topic names. Pass the same one for all members of a group, to share the strings.
 */
export function decodeSubscription(bytes: Uint8Array | null | undefined, names = new NameTable()): Subscription {
  const reader = new Reader(bytes, names)
  const version = reader.version()
  const topics = reader.topics()
  const userData = reader.nullableBytes('userData')
  const ownedPartitions = version >= 1 ? reader.topicPartitions('ownedPartitions') : []
  const generationId = version >= 2 ? reader.generation('generationId') : null
  const rackId = version >= 3 ? reader.nullableString('rackId') : null
  const { problem } = reader
  if (problem) return { topics, userData, ownedPartitions: [], generationId: null, rackId: null, problem }
  return { topics, userData, ownedPartitions, generationId, rackId, problem }
}

/**
 * Encodes a subscription in version 3, as Kafka's Java client does since release 3.4. Topics and partitions are sorted
 * and deduplicated, because the broker starts a rebalance if a member rejoins with different bytes.
 */
export function encodeSubscription(fields: SubscriptionFields): Uint8Array {
  const { topics, userData = null, ownedPartitions = [], generationId, rackId } = fields
  const writer = new Writer()
  writer.int16(3)
  writer.strings(canonicalTopics(topics))
  writer.nullableBytes(userData)
  writer.topicPartitions(canonicalPartitions(ownedPartitions))
  writer.int32(generationId ?? -1)
  writer.nullableString(rackId && isWritable(rackId) ? rackId : null)
  return writer.written
}
