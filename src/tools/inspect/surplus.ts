import { plan } from '../../planner'
import { partitionsOf } from '../../planner/input/numbered-group'
import { readCoPartitioning } from '../../planner/sticky/co-partitioning'
import type { PlanRequest } from '../../planner/types'

/** Says that a group has more members than partitions. */
export interface Surplus {
  /** How many members get nothing even in the most even assignment. Members without an existing topic do not count. */
  readonly idle: number
  readonly members: number
  /** The topics of the idle members. */
  readonly topics: readonly string[]
  /** Whether some of these topics are co-partitioned, so that fewer members can share their partitions. */
  readonly coPartitioned: boolean
}

/** Returns null if each member that reads an existing topic can have a partition, whatever the strategy gives it. */
export function surplusOf({ topics, members, coPartitioned }: Omit<PlanRequest, 'strategy'>): Surplus | null {
  const readers = members.map(({ memberId, topics, coPartitioned }) => ({ memberId, topics, coPartitioned }))
  const request = { strategy: 'sticky', topics, members: readers, coPartitioned, evenTopics: false } as const
  const best = plan(request)
  const idle = readers
    .filter(({ memberId }) => best.assignment(memberId).length === 0)
    .map(member => member.topics.filter(topic => partitionsOf(topics, topic) > 0))
    .filter(read => read.length > 0)
  if (idle.length === 0) return null
  const short = [...new Set(idle.flat())].sort()
  const together = readCoPartitioning(request)
  return {
    idle: idle.length,
    members: members.length,
    topics: short,
    coPartitioned: short.some(topic => together.has(topic)),
  }
}
