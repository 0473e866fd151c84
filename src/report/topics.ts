import { listsOf } from '../planner/claims'
import type { ClaimedPartitions, PartitionList } from '../planner/types'

/** Ascending partition ids by topic. It has no prototype, so that a topic may be named `constructor` or `__proto__`. */
export type PartitionsByTopic = Record<string, number[]>

/** Copies a list into a new `PartitionsByTopic`, with topics and partition ids sorted. Leaves out empty topics. */
export function partitionsByTopic(list: readonly PartitionList[]): PartitionsByTopic {
  const byTopic = Object.create(null) as PartitionsByTopic
  for (const { topic, partitions } of list.toSorted((a, b) => (a.topic < b.topic ? -1 : 1)))
    if (partitions.length > 0) byTopic[topic] = [...(byTopic[topic] ?? []), ...partitions].sort((a, b) => a - b)
  return byTopic
}

/** The partitions' names, such as `orders-3`. */
export const namesOf = (all: ClaimedPartitions): string[] =>
  listsOf(all).flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${id}`))

export const sizeOf = (all: ClaimedPartitions): number =>
  listsOf(all).reduce((sum, { partitions }) => sum + partitions.length, 0)

/** Formats a count with its noun: `1 partition`, `2 partitions`. */
export const counted = (n: number, thing: string): string => `${n} ${thing}${n === 1 ? '' : 's'}`

/** The partitions that pass `test`. Leaves out topics without any. */
export const partitionsWhere = (list: readonly PartitionList[], test: (topic: string, id: number) => boolean) =>
  list
    .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(id => test(topic, id)) }))
    .filter(({ partitions }) => partitions.length > 0)

export function subtract(from: readonly PartitionList[], without: readonly PartitionList[]): PartitionList[] {
  const removed = new Map(without.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  return partitionsWhere(from, (topic, id) => !removed.get(topic)?.has(id))
}

/** Formats partitions as `orders 0-3,7 · audit 1`, truncated after `limit` characters. */
export function describePartitions(all: ClaimedPartitions, limit = 300): string {
  const list = listsOf(all)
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
