import { plan } from '../../planner'
import { readCoPartitioning, topicsTogether } from '../../planner/co-partitioning'
import { countPartitions, partitionsByTopic, sizeOf, subtract } from '../../report/topics'
import type { LiveGroup } from '../cluster/live-group'

export type Verdict = ReturnType<typeof verdictOn>

/** Finds out whether a stable group's assignment covers every partition once, and compares it with the best possible one. */
export function verdictOn({ topics: sizes, specs, ...group }: LiveGroup) {
  const members = group.members.map(({ memberId, subscription, claims: { coPartitioned }, assignment }) => {
    const subscribed = new Set(subscription.topics.filter(topic => sizes[topic]! > 0))
    const owned = assignment.partitions
      .filter(({ topic }) => subscribed.has(topic))
      .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(p => p < sizes[topic]!) }))
    return { memberId, topics: [...subscribed], owned, coPartitioned, stray: subtract(assignment.partitions, owned) }
  })
  const shares = members.map(({ owned }) => owned)
  const loads = members.filter(({ topics }) => topics.length > 0).map(({ owned }) => countPartitions(owned))
  loads.sort((a, b) => a - b)
  const read = new Set(members.flatMap(({ topics }) => topics))
  const owners = new Map([...read].map(topic => [topic, Array<number>(sizes[topic]!).fill(0)]))
  for (const { topic, partitions } of shares.flat()) for (const p of partitions) owners.get(topic)![p]!++
  const withOwners = (test: (count: number) => boolean) =>
    partitionsByTopic(
      [...owners].map(([topic, counts]) => ({ topic, partitions: counts.flatMap((n, p) => (test(n) ? p : [])) })),
    )
  const assignedTwice = withOwners(count => count > 1)
  const stray = members.flatMap(({ memberId, stray }) =>
    stray.length > 0 ? { memberId, partitions: partitionsByTopic(stray) } : [],
  )
  const best = plan({ strategy: 'sticky', topics: specs, members }).report
  const lists = [...new Set(readCoPartitioning({ topics: specs, members }).values())]
  return {
    /** The lowest and highest partition count among members that subscribe to an existing topic. */
    balance: { min: loads[0] ?? 0, max: loads.at(-1) ?? 0 },
    /** The same in the most even assignment that the subscriptions allow. */
    best: best.balance,
    movesToBest: best.moved,
    optimum: best.moved === 0 && sizeOf(assignedTwice) === 0 && stray.length === 0,
    unassigned: withOwners(count => count === 0),
    assignedTwice,
    /** Assigned partitions that do not exist, or belong to a topic that their member does not subscribe to. */
    stray,
    /** The sets of topics whose equal partition numbers are on one member today, and the parts that must stay so. */
    together: topicsTogether(shares, specs).map(topics => ({
      topics,
      coPartitioned: lists.map(list => list.filter(topic => topics.includes(topic))).filter(list => list.length > 1),
    })),
  }
}
