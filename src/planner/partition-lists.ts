import { listsOf } from './input/claims'
import type { ClaimedPartitions, PartitionList } from './types'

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

/** The partitions that pass `test`. Leaves out topics without any. */
export const partitionsWhere = (list: readonly PartitionList[], test: (topic: string, id: number) => boolean) =>
  list
    .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(id => test(topic, id)) }))
    .filter(({ partitions }) => partitions.length > 0)

export function subtract(from: readonly PartitionList[], without: readonly PartitionList[]): PartitionList[] {
  const removed = new Map(without.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  return partitionsWhere(from, (topic, id) => !removed.get(topic)?.has(id))
}
