/** Turns a live group into a request of the `plan` command, from which `inspect` predicts and which it saves. */

import { isStockMember } from '../../assignment/moves/who-counts'
import { namesOf, partitionsByTopic, subtract } from '../../planner/partition-lists'
import { readCoPartitioning } from '../../planner/sticky/co-partitioning'
import type { PlanMember, PlanRequest } from '../../planner/types'
import { canonicalPartitions, stockName } from '../../protocol'
import { groupBy } from '../../support/lists'
import type { LiveGroup, LiveMember } from '../cluster/live-group'
import { CommandError } from '../command'
import { planAsKafkaJS } from '../kafkajs-round-robin'
import { formatVersion } from '../plan/read-request'
import { strategies, type ToolStrategy } from '../strategies'

export interface Assumptions {
  /** By default the group's own, or else cooperative-sticky. */
  readonly strategy?: ToolStrategy | undefined
  readonly claims?: 'current' | 'joined' | undefined
  readonly evenTopics?: boolean | undefined
}

export function requestOf(group: LiveGroup, { claims, evenTopics, ...given }: Assumptions) {
  const strategy = given.strategy ?? strategyOf(group) ?? 'cooperative-sticky'
  const members = (claims === 'joined' ? joinedMembers : currentMembers)(membersInOrder(group))
  const partitionOrder = strategy === 'kafkajs' ? group.partitionOrder : undefined
  const { weights } = group
  if (weights === 'unknown')
    throw new CommandError(
      'STICKY_ERR_UNKNOWN_WEIGHTS',
      'the group has weights that cannot be read, so nothing can be predicted',
    )
  return { formatVersion, strategy, topics: group.specs, members, evenTopics, weights, partitionOrder }
}

/** The strategy that has made the group's assignment. Undefined if the tools have no model of it. */
export function strategyOf(group: LiveGroup): ToolStrategy | undefined {
  if (group.protocol !== stockName) return strategies.find(each => each === group.protocol)
  // Under kafkajs' protocol, a leader with this package makes sticky plans.
  const stock = group.members.filter(({ metadata }) => isStockMember({ memberId: '', memberMetadata: metadata }))
  return stock.length === group.members.length || (stock.length > 0 && stockLeaderOf(group)) ? 'kafkajs' : 'sticky'
}

/** Brokers do not say who leads. So this finds a member with whose topics kafkajs gives the current assignment. */
export function stockLeaderOf({ protocol, members, specs: topics, partitionOrder }: LiveGroup): LiveMember | undefined {
  if (protocol !== stockName) return undefined
  const planned = members.map(({ memberId, subscription }) => ({ memberId, topics: subscription.topics }))
  const candidates = groupBy(planned.keys(), i => planned[i]!.topics.join())
  const read = members.map(({ subscription, assignment }) =>
    String(namesOf(assignment.partitions.filter(({ topic }) => subscription.topics.includes(topic))).sort()),
  )
  const leader = [...candidates.values()]
    .map(([first]) => first!)
    .find(i => {
      const plan = planAsKafkaJS({ topics, partitionOrder, members: [planned[i]!, ...planned.toSpliced(i, 1)] })
      return members.every(({ memberId }, m) => String(namesOf(plan.assignment(memberId)).sort()) === read[m])
    })
  return members[leader ?? -1]
}

export const coPartitionedIn = (group: Omit<PlanRequest, 'strategy'>) => [
  ...new Set(readCoPartitioning(group).values()),
]

/** The members, with the leader first if its place matters. */
function membersInOrder(group: LiveGroup): LiveMember[] {
  const leader = stockLeaderOf(group)
  return leader ? [leader, ...group.members.filter(member => member !== leader)] : group.members
}

/** The members in the group's next rebalance, as in a `plan` request. Each is taken to own its current assignment. */
function currentMembers(members: readonly LiveMember[]): PlanMember[] {
  // DescribeGroups does not return the group's generation. Each subscription has the generation from before the
  // member's last join, so the current generation is taken to be the highest of those plus one.
  const earlier = members.flatMap(({ subscription, claims }) => [subscription.generationId, claims.generation])
  const known = earlier.filter(each => each !== null)
  const generation = known.length === 0 ? null : known.reduce((a, b) => Math.max(a, b)) + 1
  return members.map(member => {
    const { memberId, instanceId, subscription, claims, assignment } = member
    // If the leader could not read a member's owned partitions in the last JoinGroup, it probably cannot in the next.
    const ownsNothing = claims.problem && !claims.problem.field.startsWith('extension')
    return {
      memberId,
      instanceId,
      topics: subscription.topics,
      owned: ownsNothing ? {} : partitionsByTopic(assignment.partitions),
      generation: ownsNothing ? null : generation,
      rackId: subscription.rackId || null,
      coPartitioned: claims.coPartitioned,
      ...handOverFields(member),
    }
  })
}

/**
 * Predicts the hand-over fields that the member would send in a JoinGroup now. They are the fields of its last
 * JoinGroup, updated with the assignment that it got from the leader.
 */
function handOverFields({ claims, assignment: { extension } }: LiveMember): Partial<PlanMember> {
  const { version, leaving, waitingSince, warmsUp, hasSought } = claims
  if (leaving === undefined) return {}
  const incoming = canonicalPartitions(
    extension?.incoming.map(({ topic, partitions }) => ({ topic, partitions })) ?? [],
  )
  const ready = subtract(claims.incoming ?? [], claims.warming ?? [])
  const waiting = claims.waiting && (extension?.waiting || incoming.length > 0)
  const warming = warmsUp ? subtract(incoming, ready) : []
  return { version, waiting, leaving, waitingSince, warmsUp, incoming, warming, ...(hasSought && { hasSought }) }
}

/** The members in the group's last rebalance, with the bytes that they sent in JoinGroup. */
const joinedMembers = (members: readonly LiveMember[]) =>
  members.map(({ memberId, instanceId, metadata }) => ({ memberId, instanceId, metadata: metadata.toString('base64') }))
