import { plan } from '../../planner'
import { readCoPartitioning, topicsTogether } from '../../planner/co-partitioning'
import { countPartitions, type PartitionsByTopic, partitionsByTopic, subtract } from '../../report/topics'
import type { LiveGroup } from '../cluster/live-group'
import { specsOf } from './leader-request'

/** An evaluation of a group's current assignment: whether it covers every partition once, and whether it is balanced. */
export interface Verdict {
  /** The lowest and highest partition count among members that subscribe to an existing topic. */
  readonly balance: { readonly min: number; readonly max: number }
  /** The lowest and highest partition count of a member in the most even assignment that the subscriptions allow. */
  readonly best: { readonly min: number; readonly max: number }
  /** How many partitions would have to move, or get their first owner, to reach the balance `best`. */
  readonly movesToBest: number
  /** True if every partition is assigned to exactly one subscriber, and no other assignment is better balanced. */
  readonly optimum: boolean
  /** Partitions of subscribed topics that are not assigned to any subscriber. */
  readonly unassigned: PartitionsByTopic
  readonly assignedTwice: PartitionsByTopic
  /** For each affected member, its assigned partitions that do not exist or belong to a topic that it does not subscribe to. */
  readonly stray: readonly { readonly memberId: string; readonly partitions: PartitionsByTopic }[]
  /**
   * The sets of topics that are together today: they have one partition count, and equal partition numbers are on one
   * member. `coPartitioned` has the parts of a set that the members ask the leader to keep together.
   */
  readonly together: readonly { readonly topics: readonly string[]; readonly coPartitioned: readonly string[][] }[]
}

/** Compares a stable group's assignment with the best possible one. */
export function verdictOn(group: LiveGroup): Verdict {
  const sizes = new Map(group.topics.flatMap(({ topic, partitions }) => (partitions > 0 ? [[topic, partitions]] : [])))
  const members = group.members.map(({ memberId, subscription, claims: { coPartitioned }, assignment }) => {
    const subscribed = new Set(subscription.topics.filter(topic => sizes.has(topic)))
    const owned = assignment.partitions
      .filter(({ topic }) => subscribed.has(topic))
      .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(p => p < sizes.get(topic)!) }))
    return { memberId, topics: [...subscribed], owned, coPartitioned, stray: subtract(assignment.partitions, owned) }
  })
  const assigned = members.flatMap(({ owned }) => owned)
  const loads = members.filter(({ topics }) => topics.length > 0).map(({ owned }) => countPartitions(owned))
  loads.sort((a, b) => a - b)
  const read = new Set(members.flatMap(({ topics }) => topics))
  const ownerCounts = new Map([...read].map(topic => [topic, Array<number>(sizes.get(topic)!).fill(0)]))
  for (const { topic, partitions } of assigned) for (const p of partitions) ownerCounts.get(topic)![p]!++
  const withOwnerCount = (test: (count: number) => boolean) =>
    partitionsByTopic(
      [...ownerCounts].map(([topic, counts]) => ({
        topic,
        partitions: counts.flatMap((n, p) => (test(n) ? [p] : [])),
      })),
    )
  const assignedTwice = withOwnerCount(count => count > 1)
  const stray = members.flatMap(({ memberId, stray }) =>
    stray.length > 0 ? [{ memberId, partitions: partitionsByTopic(stray) }] : [],
  )
  const topics = specsOf(group)
  const best = plan({ strategy: 'sticky', topics, members }).report
  const lists = [...new Set(readCoPartitioning({ topics, members }).values())]
  const together = topicsTogether(
    members.map(({ owned }) => owned),
    topics,
  ).map(topics => ({
    topics,
    coPartitioned: lists.map(list => list.filter(topic => topics.includes(topic))).filter(list => list.length > 1),
  }))
  return {
    balance: { min: loads[0] ?? 0, max: loads.at(-1) ?? 0 },
    best: best.balance,
    movesToBest: best.moved,
    optimum: best.moved === 0 && Object.keys(assignedTwice).length === 0 && stray.length === 0,
    unassigned: withOwnerCount(count => count === 0),
    assignedTwice,
    stray,
    together,
  }
}
