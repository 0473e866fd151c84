import { partitionsByTopic } from '../../report/topics'
import type { LiveGroup, LiveMember } from '../cluster/group'
import type { PlanRequest, Strategy } from '../kafka-sticky'

/**
 * The plan request for the group's next rebalance: each member claims its current assignment. A member whose claims
 * were unreadable at its last join is assumed to claim nothing.
 */
export function currentRequest(group: LiveGroup, strategy: Strategy): PlanRequest {
  const generation = nextGeneration(group.members)
  return {
    strategy,
    topics: existingTopics(group),
    members: group.members.map(({ memberId, instanceId, subscription, claims, assignment }) => ({
      memberId,
      instanceId,
      topics: subscription.topics,
      owned: claims.problem ? {} : partitionsByTopic(assignment.partitions),
      generation: claims.problem ? null : generation,
      rackId: subscription.rackId || null,
    })),
  }
}

/** The plan request of the group's last rebalance, with the members' original JoinGroup metadata. */
export function joinedRequest(group: LiveGroup, strategy: Strategy) {
  return {
    strategy,
    topics: existingTopics(group),
    members: group.members.map(({ memberId, instanceId, metadata }) => ({
      memberId,
      instanceId,
      metadata: Buffer.from(metadata).toString('base64'),
    })),
  }
}

/** Estimates the generation, which DescribeGroups omits: the highest generation in any subscription, plus one. */
function nextGeneration(members: readonly LiveMember[]): number | null {
  const generations = members.flatMap(({ subscription: { generationId }, claims: { generation } }) =>
    [generationId, generation].filter(each => each !== null),
  )
  return generations.length === 0 ? null : generations.reduce((a, b) => Math.max(a, b)) + 1
}

/** Partition counts of existing topics, including topics named only in a what-if flag. */
export function existingTopics({ topics, extraTopics }: LiveGroup): Record<string, number> {
  const existing = [...topics, ...extraTopics].filter(({ partitions }) => partitions > 0)
  return Object.fromEntries(existing.map(({ topic, partitions }) => [topic, partitions]))
}
