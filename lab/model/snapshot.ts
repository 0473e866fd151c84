/** Functions on the snapshots of a live group that the server sends: finding what changed, and converting one to a scenario. */

import type { Snapshot } from '../../src/tools/lab/poller'
import type { Scenario, Topic } from './scenario'

/** What changed between two snapshots of a group. A partition that moved several times in between counts as one move at most. */
export interface Change extends Pick<Snapshot, 'at'> {
  readonly joined: readonly string[]
  readonly left: readonly string[]
  readonly kept: number
  /** Maps each moved partition, such as `orders-3`, to the member id of its previous owner, or to undefined if it had none. */
  readonly moved: ReadonlyMap<string, string | undefined>
  /** The number of moved partitions whose previous owner is still in the group. */
  readonly transferred: number
  /** The number of partitions that had an owner and now have none. */
  readonly dropped: number
}

/** Compares two snapshots of a group. Returns undefined if both have the same members and the same assignment. */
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

/** Maps each assigned partition, such as `orders-3`, to the id of the member that has it. */
export function ownersOf({ members }: Snapshot): Map<string, string> {
  const owners = new Map<string, string>()
  for (const { memberId, assigned } of members)
    for (const [topic, partitions] of Object.entries(assigned))
      for (const partition of partitions) owners.set(`${topic}-${partition}`, memberId)
  return owners
}

/** Converts a snapshot into a scenario without steps, which starts with the live group's topics, members and assignment. */
export function scenarioOf(snapshot: Snapshot): Scenario {
  const { members } = snapshot
  const isRead = (topic: string) => members.some(({ subscription }) => subscription.topics.includes(topic))
  const topics = topicsOf(snapshot).filter(({ topic }) => isRead(topic))
  // A faulty leader can assign a partition to two members. In `ownersOf`, it has one owner.
  const owners = [...ownersOf(snapshot)]
  const consumers = members.map(({ memberId, subscription }) => ({
    id: memberId,
    topics: topics.every(({ topic }) => subscription.topics.includes(topic)) ? undefined : subscription.topics,
    rackId: subscription.rackId ?? undefined,
    owned: owners.flatMap(([name, owner]) => (owner === memberId ? name : [])),
  }))
  return { start: { topics, consumers }, steps: [] }
}

/** Returns the group's topics with their partition counts. Topics that do not exist, which have the count 0, are left out. */
export const topicsOf = ({ topics }: Snapshot): Topic[] =>
  Object.entries(topics).flatMap(([topic, partitions]) => (partitions > 0 ? { topic, partitions } : []))
