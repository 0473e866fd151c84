/** Functions on the server's snapshots of a live group: finding what changed, and converting one to a scenario. */

import { namesOf } from '../../src/report/topics'
import type { Snapshot } from '../../src/tools/lab/poller'
import { enumerate, type Scenario, type Topic } from './scenario'

/** Says what changed between two snapshots, if anything. A partition that moved repeatedly in between counts once. */
export function describeChange(before: Snapshot, after: Snapshot): string | undefined {
  const idsBefore = before.members.map(({ memberId }) => memberId)
  const ids = after.members.map(({ memberId }) => memberId)
  const membership = Object.entries({
    joined: ids.filter(id => !idsBefore.includes(id)),
    left: idsBefore.filter(id => !ids.includes(id)),
  }).flatMap(([verb, who]) => (who.length > 0 ? `${enumerate(who)} ${verb}; ` : []))
  const [ownersBefore, owners] = [ownersOf(before), ownersOf(after)]
  const moved = [...owners.keys()].filter(name => ownersBefore.get(name) !== owners.get(name))
  const dropped = [...ownersBefore.keys()].filter(name => !owners.has(name)).length
  if (membership.length + moved.length + dropped === 0) return undefined
  const transferred = moved.filter(name => ids.some(id => id === ownersBefore.get(name))).length
  const moves = `${moved.length} moved (${transferred} from a member that is still there)`
  return `${membership.join('')}${moves}, ${owners.size - moved.length} stayed${dropped ? `, ${dropped} unassigned` : ''}.`
}

/** Maps each assigned partition, such as `orders-3`, to the id of the member that has it. */
export const ownersOf = ({ members }: Snapshot): Map<string, string> =>
  new Map(members.flatMap(({ memberId, assigned }) => namesOf(assigned).map(name => [name, memberId])))

/** Turns a snapshot into a scenario without steps that starts with the live group's topics, members and assignment. */
export function scenarioOf(snapshot: Snapshot): Scenario {
  const { members } = snapshot
  const isRead = (topic: string) => members.some(({ subscription }) => subscription.topics.includes(topic))
  const topics = topicsOf(snapshot).filter(({ topic }) => isRead(topic))
  // A faulty leader can assign a partition to two members. In `ownersOf`, it has one owner.
  const owners = ownersOf(snapshot)
  const consumers = members.map(({ memberId, subscription, assigned }) => ({
    id: memberId,
    topics: topics.every(({ topic }) => subscription.topics.includes(topic)) ? undefined : subscription.topics,
    rackId: subscription.rackId ?? undefined,
    owned: namesOf(assigned).filter(name => owners.get(name) === memberId),
  }))
  return { start: { topics, consumers }, steps: [] }
}

/** Returns the group's topics with their partition counts. Topics that do not exist (count 0) are left out. */
export const topicsOf = ({ topics }: Snapshot): Topic[] =>
  Object.entries(topics).flatMap(([topic, partitions]) => (partitions > 0 ? { topic, partitions } : []))
