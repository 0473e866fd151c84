import { byName, byTopic, errorOf, nameOf } from '../../../cluster/by-topic'
import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { OffsetResults } from './offset-responses'

/** How often a member looks whether the added partitions of other members have got their first commit. */
const recheckMs = 20_000

/** Reads the commits of partitions that this member may not own, for what they tell `AddedPartitions`. */
export class GroupCommits {
  private recheckAt = 0

  constructor(private readonly run: RunState) {}

  /**
   * Finds out which of these partitions, if they have no commit, start at their beginning. Any commit of a partition's
   * topic may tell (see `CommitMetadata`), so this asks the coordinator for those that `known` lacks.
   *
   * Returns the answer as a function. It throws if a commit that might have said "added" could not be read.
   */
  async lookUpNew(
    states: readonly PartitionState[],
    known: OffsetResults,
  ): Promise<(state: PartitionState) => boolean> {
    const { cluster, commitMetadata } = this.run
    const results = new Map([...known].filter(([, { error }]) => !error))
    // Every topic begins with partition 0.
    const doubtful = new Set(
      states.filter(({ name, partition }) => partition.id > 0 && Number(results.get(name)?.offset) < 0),
    )
    const sizes = new Map<string, number>()
    // The leader may have assigned a partition that this member's metadata do not list yet.
    for (const { topic, partition } of doubtful)
      sizes.set(topic, Math.max(sizes.get(topic) ?? cluster.partitions(topic).length, partition.id))
    const all = [...sizes].flatMap(([topic, length]) => Array.from({ length }, (_, id) => ({ topic, id })))
    for (const [name, result] of await this.fetch(all.filter(({ topic, id }) => !results.has(nameOf(topic, id)))))
      results.set(name, result)
    const counts = new Map<string, number>()
    const errors = new Map<string, unknown>()
    for (const { topic, id } of all) {
      const result = results.get(nameOf(topic, id))
      const error = errorOf(result)
      if (error) errors.set(topic, error)
      else if (result!.offset !== '-1')
        counts.set(
          topic,
          Math.min(counts.get(topic) ?? Number.POSITIVE_INFINITY, commitMetadata.read(topic, id, result!)),
        )
    }
    return state => {
      const { topic, partition } = state
      if (!doubtful.has(state)) return false
      if (cluster.added.isNew(topic, partition.id, counts.get(topic))) return true
      if (errors.has(topic)) throw errors.get(topic)
      return false
    }
  }

  /** Lets this member's next commits say which added partitions have had one. After an error, the next check does. */
  async recheck(): Promise<void> {
    const { commitMetadata } = this.run
    if (now() < this.recheckAt || !commitMetadata.hasSeenCommit) return
    const { uncommitted } = commitMetadata
    this.recheckAt = Number.POSITIVE_INFINITY
    const results = await this.fetch(uncommitted).catch(() => null)
    this.recheckAt = now() + recheckMs
    for (const { topic, id } of uncommitted) {
      const result = results?.get(nameOf(topic, id))
      if (!errorOf(result) && Number(result!.offset) >= 0) commitMetadata.stored(topic, id)
    }
  }

  private async fetch(partitions: readonly { topic: string; id: number }[]): Promise<OffsetResults> {
    if (partitions.length === 0) return new Map()
    const { coordinator } = this.run
    const topics = byTopic(partitions, ({ id }) => ({ partition: id }))
    return byName(await coordinator.send(broker => broker.offsetFetch({ groupId: coordinator.groupId, topics })))
  }
}
