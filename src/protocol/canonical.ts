import type { PartitionList } from './types'

const utf8 = new TextEncoder()

/**
 * Returns the list in canonical form: one entry per topic, topics sorted by UTF-16 code unit as in Java, and partition
 * ids unique and ascending. The broker compares subscriptions as bytes and rebalances if they differ, so equal content
 * must always give equal bytes (KAFKA-12898).
 *
 * Drops ids that are not integers from 0 to 2^31 - 1, topics without partitions, and names longer than 32,767 bytes.
 */
export function canonicalPartitions(list: readonly PartitionList[]): readonly PartitionList[] {
  if (isCanonical(list)) return list
  const byTopic = new Map<string, Set<number>>()
  for (const { topic, partitions } of list)
    for (const id of partitions) if (isPartitionId(id)) byTopic.set(topic, (byTopic.get(topic) ?? new Set()).add(id))
  const idsOf = (topic: string) => [...byTopic.get(topic)!].sort((a, b) => a - b)
  return canonicalTopics([...byTopic.keys()]).map(topic => ({ topic, partitions: idsOf(topic) }))
}

/** Sorts and deduplicates topic names, so that equal subscriptions give equal bytes. Drops names too long to encode. */
export function canonicalTopics(topics: readonly string[]): readonly string[] {
  return [...new Set(topics)].filter(isWritable).sort()
}

/**
 * Whether a name fits into a string of Kafka's protocol, which holds at most 32,767 (0x7fff) bytes of UTF-8. A UTF-16
 * code unit takes at most 3 bytes, so a name of up to 10,922 units fits without being encoded first.
 */
export const isWritable = (name: string): boolean => name.length <= 10_922 || utf8.encode(name).length <= 0x7fff

const isCanonical = (list: readonly PartitionList[]): boolean =>
  list.every(({ topic, partitions }, i) => {
    const follows = i === 0 || list[i - 1]!.topic < topic
    return follows && isWritable(topic) && partitions.length > 0 && partitions.every(isNextId)
  })

const isNextId = (id: number, i: number, ids: readonly number[]) => isPartitionId(id) && (i === 0 || id > ids[i - 1]!)

const isPartitionId = (value: number): boolean => Number.isInteger(value) && value >= 0 && value <= 0x7fffffff
