/** Compares two snapshots of a live group. */

import type { Snapshot } from '../../src/tools/lab/poller'
import { partitionsOf, type Scenario, type Topic } from '../../src/tools/scenario/scenario'

/** The difference between two snapshots. Intermediate moves are not visible. */
export interface Change extends Pick<Snapshot, 'at'> {
  readonly joined: readonly string[]
  readonly left: readonly string[]
  readonly kept: number
  /** The previous owner, if any, of each moved `topic-partition`. */
  readonly moved: ReadonlyMap<string, string | undefined>
  /** The number of moved partitions whose previous owner is still in the group. */
  readonly transferred: number
  /** The number of partitions that had an owner and now have none. */
  readonly dropped: number
}

/** Returns undefined if members and assignment are unchanged. */
export function changeBetween(before: Snapshot, after: Snapshot): Change | undefined {
  const idsBefore = new Set(before.members.map(({ memberId }) => memberId))
  const ids = new Set(after.members.map(({ memberId }) => memberId))
  const joined = [...ids].filter(id => !idsBefore.has(id))
  const left = [...idsBefore].filter(id => !ids.has(id))
  const [ownersBefore, owners] = [ownersOf(before), ownersOf(after)]
  const moved = new Map<string, string | undefined>()
  for (const [key, owner] of owners) if (ownersBefore.get(key) !== owner) moved.set(key, ownersBefore.get(key))
  const dropped = [...ownersBefore.keys()].filter(key => !owners.has(key)).length
  if (joined.length + left.length + moved.size + dropped === 0) return undefined
  const transferred = [...moved.values()].filter(from => from && ids.has(from)).length
  return { at: after.at, joined, left, kept: owners.size - moved.size, moved, transferred, dropped }
}

/** The owner's member id by `topic-partition`. */
export function ownersOf({ members }: Snapshot): Map<string, string> {
  const owners = new Map<string, string>()
  for (const { memberId, assigned } of members)
    for (const [topic, partitions] of Object.entries(assigned))
      for (const partition of partitions) owners.set(`${topic}-${partition}`, memberId)
  return owners
}

/** Converts a snapshot into the start of a scenario. */
export function scenarioOf(snapshot: Snapshot): Scenario {
  const { members } = snapshot
  const isRead = (topic: string) => members.some(({ subscription }) => subscription.topics.includes(topic))
  const topics = topicsOf(snapshot).filter(({ topic }) => isRead(topic))
  const consumers = members.map(({ memberId, subscription }) => {
    const subscribed = topics.map(({ topic }) => topic).filter(topic => subscription.topics.includes(topic))
    return {
      id: memberId,
      topics: subscribed.length < topics.length ? subscribed : null,
      rackId: subscription.rackId ?? undefined,
    }
  })
  // A live assignment can name a partition twice, or one that does not exist. A scenario cannot.
  const owners = ownersOf(snapshot)
  const owned = Object.fromEntries(members.map(({ memberId }) => [memberId, Object.create(null)]))
  for (const { topic, partition } of partitionsOf(topics)) {
    const owner = owners.get(`${topic}-${partition}`)
    if (owner !== undefined) (owned[owner][topic] ??= []).push(partition)
  }
  return { start: { topics, consumers, owned }, steps: [] }
}

/** The group's topics that exist. */
export const topicsOf = ({ topics }: Snapshot): Topic[] =>
  Object.entries(topics).flatMap(([topic, partitions]) => (partitions > 0 ? { topic, partitions } : []))
