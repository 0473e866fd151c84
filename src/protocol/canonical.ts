import type { PartitionList } from './types'

const utf8 = new TextEncoder()

/**
 * Returns the list in canonical form: one entry per topic, topics sorted by UTF-16 code unit as in Java, and partition ids
 * unique and ascending. The broker compares subscriptions as bytes and rebalances if they differ, so equal content must always
 * give equal bytes (KAFKA-12898).
 *
 * Drops ids that are not integers from 0 to 2^31 - 1, topics without partitions, and names longer than 32,767 bytes.
 */
export function canonicalPartitions(list: readonly PartitionList[]): readonly PartitionList[] {
  if (isCanonical(list)) return list
  const byTopic = new Map<string, number[]>()
  for (const { topic, partitions } of list) {
    const valid = partitions.filter(isPartitionId)
    if (valid.length === 0 || !isWritable(topic)) continue
    const known = byTopic.get(topic)
    if (known) for (const partition of valid) known.push(partition)
    else byTopic.set(topic, valid)
  }
  return [...byTopic.keys()].sort().map(topic => ({ topic, partitions: ascending(byTopic.get(topic)!) }))
}

/** Sorts and deduplicates topic names, so that equal subscriptions give equal bytes. Drops names too long to encode. */
export function canonicalTopics(topics: readonly string[]): readonly string[] {
  return [...new Set(topics)].filter(isWritable).sort()
}

/**
 * Whether a name fits into a string of Kafka's protocol, which holds at most 32,767 (0x7fff) bytes of UTF-8. A UTF-16 code
 * unit takes at most 3 bytes, so a name of up to 10,922 units fits without being encoded first.
 */
export const isWritable = (name: string): boolean => name.length <= 10_922 || utf8.encode(name).length <= 0x7fff

function isCanonical(list: readonly PartitionList[]): boolean {
  let previousTopic: string | undefined
  for (const { topic, partitions } of list) {
    if (previousTopic !== undefined && !(previousTopic < topic)) return false
    previousTopic = topic
    if (partitions.length === 0 || !isWritable(topic)) return false
    let previous = -1
    for (const partition of partitions) {
      if (!(partition > previous) || !isPartitionId(partition)) return false
      previous = partition
    }
  }
  return true
}

function isPartitionId(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= 0x7fffffff
}

function ascending(partitions: number[]): number[] {
  partitions.sort((a, b) => a - b)
  return partitions.filter((partition, i) => i === 0 || partition !== partitions[i - 1])
}
