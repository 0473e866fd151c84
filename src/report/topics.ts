import type { PartitionList } from '../planner/types'

/** Ascending partition ids by topic. The object has no prototype, so that a topic may be named `constructor` or `__proto__`. */
export type PartitionsByTopic = Record<string, number[]>

/** Copies a list into a new `PartitionsByTopic`, with topics and partition ids sorted. Leaves out topics without partitions. */
export function partitionsByTopic(list: readonly PartitionList[]): PartitionsByTopic {
  const byTopic = Object.create(null) as PartitionsByTopic
  for (const { topic, partitions } of [...list].sort((a, b) => compare(a.topic, b.topic)))
    if (partitions.length > 0) byTopic[topic] = [...(byTopic[topic] ?? []), ...partitions].sort((a, b) => a - b)
  return byTopic
}

export const partitionLists = (byTopic: PartitionsByTopic): PartitionList[] =>
  Object.entries(byTopic).map(([topic, partitions]) => ({ topic, partitions }))

export function sizeOf(byTopic: Readonly<Record<string, readonly number[]>>): number {
  return Object.values(byTopic).reduce((sum, { length }) => sum + length, 0)
}

/** Formats a count with its noun: `1 partition`, `2 partitions`. */
export const counted = (n: number, thing: string): string => `${n} ${thing}${n === 1 ? '' : 's'}`

export function countPartitions(list: readonly PartitionList[]): number {
  return list.reduce((sum, { partitions }) => sum + partitions.length, 0)
}

export function subtract(from: readonly PartitionList[], without: readonly PartitionList[]): PartitionList[] {
  const removed = new Map(without.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  return from
    .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(p => !removed.get(topic)?.has(p)) }))
    .filter(({ partitions }) => partitions.length > 0)
}

/** Formats partitions as `orders 0-3,7 · audit 1`, truncated after `limit` characters. */
export function describePartitions(list: readonly PartitionList[], limit = 300): string {
  const text = list.map(({ topic, partitions }) => `${topic} ${ranges(partitions)}`).join(' · ')
  return text.length > limit ? `${text.slice(0, limit)}…` : text
}

/** Formats ascending partition ids as `0-3,7`. */
function ranges(partitions: readonly number[]): string {
  const parts: string[] = []
  for (let i = 0; i < partitions.length; i++) {
    const first = partitions[i]!
    while (partitions[i + 1] === partitions[i]! + 1) i++
    parts.push(partitions[i] === first ? `${first}` : `${first}-${partitions[i]}`)
  }
  return parts.join(',')
}

/** Compares two strings by UTF-16 code unit, which is the order that Kafka uses. */
const compare = (a: string, b: string) => (a < b ? -1 : a > b ? 1 : 0)
