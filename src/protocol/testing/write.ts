/** Encoders that let tests imitate other clients, with older versions, other layouts, unsorted lists and duplicates. */
import type { PartitionList, SubscriptionFields } from '..'

type Layout = 'v0' | 'v1' | 'kafka-python'

const int16 = (value: number) => Buffer.from(Int16Array.of(value).buffer).swap16()
const int32 = (value: number) => Buffer.from(Int32Array.of(value).buffer).swap32()
const string = (value: string | null) =>
  value === null ? int16(-1) : Buffer.concat([int16(Buffer.byteLength(value)), Buffer.from(value)])
const bytes = (value: Uint8Array | null) => (value ? Buffer.concat([int32(value.length), value]) : int32(-1))
const array = <T>(items: readonly T[], write: (item: T) => Buffer) =>
  Buffer.concat([int32(items.length), ...items.map(write)])
const entries = (list: readonly PartitionList[]) =>
  array(list, ({ topic, partitions }) => Buffer.concat([string(topic), array(partitions, int32)]))
const joined = (...parts: Buffer[]) => new Uint8Array(Buffer.concat(parts))

export function subscriptionBytes(fields: SubscriptionFields & { version?: number }): Uint8Array {
  const { version = 3, topics, userData = null, ownedPartitions = [], generationId, rackId = null } = fields
  const later = [entries(ownedPartitions), int32(generationId ?? -1), string(rackId)]
  return joined(int16(version), array(topics, string), bytes(userData), ...later.slice(0, version))
}

export const assignmentBytes = (partitions: readonly PartitionList[], userData: Uint8Array | null = null) =>
  joined(int16(0), entries(partitions), bytes(userData))

/**
 * Encodes the userData of the `sticky` strategy. `v1` is Java's layout since Kafka 2.3, `v0` is Java's older layout
 * without a generation, and `kafka-python` is `v1` preceded by a version number.
 */
export function stickyUserDataBytes(partitions: readonly PartitionList[], generation: number, layout: Layout = 'v1') {
  if (layout === 'v0') return joined(entries(partitions))
  return joined(...(layout === 'v1' ? [] : [int16(1)]), entries(partitions), int32(generation))
}

/** Converts a hex string to bytes. Spaces are ignored, so tests can use them to separate fields. */
export const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex.replaceAll(' ', ''), 'hex'))
