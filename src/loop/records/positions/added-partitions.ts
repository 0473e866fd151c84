import { byName, byTopic, errorOf, nameOf } from '../../../cluster/by-topic'
import { groupBy } from '../../../support/lists'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { OffsetResults } from './offset-responses'
import { countIn } from './partition-counts'

/**
 * Finds out which of these partitions, if they have no commit, are younger than their group. Any commit of a
 * partition's topic may tell (see `PartitionCounts`), so this asks the coordinator for those that `known` lacks.
 *
 * Returns a function that marks a partition as added. It throws if a commit that might have told could not be read.
 */
export async function lookUpAdded(
  { coordinator, cluster, partitionCounts }: RunState,
  states: readonly PartitionState[],
  known: OffsetResults,
): Promise<(state: PartitionState) => void> {
  const results = new Map([...known].filter(([, { error }]) => !error))
  // Every topic begins with partition 0.
  const doubtful = new Set(
    states.filter(({ name, partition }) => partition.id > 0 && Number(results.get(name)?.offset) < 0),
  )
  const all = [...groupBy(doubtful, ({ topic }) => topic)].flatMap(([topic, some]) => {
    // The leader may have assigned a partition that this member's metadata do not list yet.
    const length = some.reduce((most, { partition }) => Math.max(most, partition.id), cluster.partitions(topic).length)
    return Array.from({ length }, (_, partition) => ({ topic, partition, name: nameOf(topic, partition) }))
  })
  const topics = byTopic(
    all.filter(({ name }) => !results.has(name)),
    ({ partition }) => ({ partition }),
  )
  if (topics.length > 0) {
    const response = await coordinator.send(broker => broker.offsetFetch({ groupId: coordinator.groupId, topics }))
    for (const [name, result] of byName(response)) results.set(name, result)
  }
  const counts = new Map<string, number>()
  const errors = new Map<string, unknown>()
  for (const { topic, name } of all) {
    const result = results.get(name)
    partitionCounts.note(topic, result?.metadata)
    counts.set(topic, Math.min(counts.get(topic) ?? Number.POSITIVE_INFINITY, countIn(result?.metadata)))
    errors.set(topic, errors.get(topic) ?? errorOf(result))
  }
  return state => {
    if (!doubtful.has(state)) return
    if (state.partition.id >= counts.get(state.topic)!) state.partition.wasAdded = true
    else if (errors.get(state.topic)) throw errors.get(state.topic)
  }
}
