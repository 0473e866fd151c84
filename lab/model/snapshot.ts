/** Functions on the server's snapshots of a live group: who is in one, and converting one to a scenario. */

import { namesOf } from '../../src/planner/partition-lists'
import type { Snapshot } from '../../src/tools/lab/poller'
import type { Scenario, Topic } from '../../src/tools/scenario/scenario'

export type Member = Snapshot['members'][number]

/** Maps each assigned partition, such as `orders-3`, to the id of the member that has it. */
export const ownersOf = ({ members }: Snapshot): Map<string, string> =>
  new Map(members.flatMap(({ memberId, assigned }) => namesOf(assigned).map(name => [name, memberId])))

/**
 * A member's client id. If others in the snapshot have the same one, its instance id or the start of its UUID tells them
 * apart. So the names sort like the member ids, on which the assignments of kafkajs and `range` depend.
 */
export function nameOf({ clientId, instanceId, memberId }: Member, { members }: Snapshot): string {
  const isShared = members.some(other => other.clientId === clientId && other.memberId !== memberId)
  return isShared ? `${clientId} #${instanceId ?? memberId.slice(clientId.length + 1, clientId.length + 5)}` : clientId
}

/** Turns a snapshot into a scenario without steps that starts with the live group's topics, members and assignment. */
export function scenarioOf(snapshot: Snapshot): Scenario {
  const leads = ({ memberId }: Member) => Number(memberId === snapshot.stockLeader?.memberId)
  const members = snapshot.members.toSorted((a, b) => leads(b) - leads(a))
  const topics = topicsOf(snapshot).filter(({ topic }) => members.length === 0 || isRead(topic, snapshot))
  // A faulty leader can assign a partition to two members. In `ownersOf`, it has one owner.
  const owners = ownersOf(snapshot)
  const consumers = members.map(member => {
    const { memberId, subscription, assigned } = member
    return {
      id: nameOf(member, snapshot),
      topics: topics.every(({ topic }) => subscription.topics.includes(topic)) ? undefined : subscription.topics,
      rackId: subscription.rackId ?? undefined,
      owned: namesOf(assigned).filter(name => owners.get(name) === memberId),
    }
  })
  const weights = snapshot.weights === 'unknown' ? undefined : (snapshot.weights ?? undefined)
  const coPartitioned = snapshot.coPartitioned.length > 0 ? snapshot.coPartitioned : undefined
  const options = (weights || coPartitioned) && { weights, coPartitioned }
  const isMeasured = (weights && snapshot.isMeasured) || undefined
  return { start: { topics, consumers, options, isMeasured, topicOrder: snapshot.stockLeader?.topics }, steps: [] }
}

const isRead = (topic: string, { members }: Snapshot) =>
  members.some(({ subscription }) => subscription.topics.includes(topic))

/**
 * Returns the group's existing topics with their partition counts. Their places decide their letters, so those that a
 * scenario leaves out come last.
 */
export function topicsOf(snapshot: Snapshot): Topic[] {
  const all = Object.entries(snapshot.topics).flatMap(([topic, partitions]) =>
    partitions > 0 ? { topic, partitions } : [],
  )
  return [true, false].flatMap(read => all.filter(({ topic }) => isRead(topic, snapshot) === read))
}
