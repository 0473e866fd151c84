import { groupBy } from '../support/lists'
import { retriableError } from './failures'
import type { ByTopic, PartitionResults } from './requests'

/** Groups partition entries by topic, which is how Kafka requests list them. */
export function byTopic<Item extends { readonly topic: string }, Entry>(
  items: Iterable<Item>,
  entryOf: (item: Item) => Entry,
): ByTopic<Entry> {
  const topics: ByTopic<Entry> = []
  groupBy(items, topicOf).forEach((group, topic) => {
    topics.push({ topic, partitions: group.map(entryOf) })
  })
  return topics
}

const topicOf = ({ topic }: { readonly topic: string }) => topic

/** A partition's name as Kafka's tools print it, such as `orders-3`. */
export const nameOf = (topic: string, partition: number | string): string => `${topic}-${partition}`

/** Indexes the per-partition results of a response by partition name, such as `orders-3`. */
export function byName<Result>({ responses }: PartitionResults<Result>) {
  const results = new Map<string, PartitionResults<Result>['responses'][number]['partitions'][number]>()
  for (const { topic, partitions } of responses)
    for (const each of partitions) results.set(nameOf(topic, each.partition), each)
  return results
}

/** The error of one partition in a response, if any. A partition that the response omits gets a retriable error. */
export const errorOf = (result: { error?: unknown } | undefined): unknown =>
  result ? result.error : retriableError('The response leaves the partition out')

export const listOf = (partitions: readonly { readonly topic: string; readonly id: number }[]): ByTopic<number> =>
  byTopic(
    partitions.toSorted((a, b) => a.id - b.id),
    ({ id }) => id,
  ).sort((a, b) => (a.topic < b.topic ? -1 : 1))
