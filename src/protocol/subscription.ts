import { canonicalPartitions, canonicalTopics, isWritable } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Subscription, TopicPartitions } from './types'
import { Writer } from './writer'

/** A subscription to encode. */
export interface SubscriptionFields {
  readonly topics: readonly string[]
  readonly userData?: Uint8Array | null
  readonly ownedPartitions?: readonly TopicPartitions[]
  readonly generationId?: number | null
  readonly rackId?: string | null
}

/**
 * Decodes a ConsumerProtocolSubscription of version 0 to 3; later versions are read as version 3. Never throws. If the
 * bytes after the topics are malformed, the topics are kept and the owned partitions dropped. If the version or the
 * topics are malformed, the subscription is empty. `problem` says what was wrong.
 *
 * @param names interns topic names across the members of one rebalance
 */
export function decodeSubscription(bytes: Uint8Array | null | undefined, names = new NameTable()): Subscription {
  const reader = new Reader(bytes, names)
  const version = reader.version()
  const topics = reader.topics()
  const userData = reader.nullableBytes('userData')
  const ownedPartitions = version >= 1 ? reader.topicPartitions('ownedPartitions') : []
  const generationId = version >= 2 ? reader.int32('generationId') : -1
  const rackId = version >= 3 ? reader.nullableString('rackId') : null
  const { problem } = reader
  if (problem) return { topics, userData, ownedPartitions: [], generationId: null, rackId: null, problem }
  return { topics, userData, ownedPartitions, generationId: generationId < 0 ? null : generationId, rackId, problem }
}

/** Writes a subscription of version 3, as Java does since 3.4. The form is canonical: equal content gives equal bytes. */
export function encodeSubscription({
  topics,
  userData = null,
  ownedPartitions = [],
  generationId = null,
  rackId = null,
}: SubscriptionFields): Uint8Array<ArrayBuffer> {
  const writer = new Writer()
  writer.int16(3)
  writer.strings(canonicalTopics(topics))
  writer.nullableBytes(userData)
  writer.topicPartitions(canonicalPartitions(ownedPartitions))
  writer.int32(generationId ?? -1)
  writer.nullableString(rackId && isWritable(rackId) ? rackId : null)
  return writer.written
}
