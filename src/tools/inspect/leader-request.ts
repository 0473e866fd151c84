import { partitionsByTopic } from '../../report/topics'
import type { LiveGroup, LiveMember } from '../cluster/live-group'
import type { ToolRequest, ToolStrategy } from '../strategies'

/** Builds the planner's input for the group's next rebalance. Each member is taken to own its current assignment. */
export function currentRequest(group: LiveGroup, strategy: ToolStrategy): ToolRequest {
  const generation = nextGeneration(group.members)
  return {
    strategy,
    topics: existingTopics(group),
    members: group.members.map(({ memberId, instanceId, subscription, claims, assignment }) => ({
      memberId,
      instanceId,
      topics: subscription.topics,
      // If a member's last JoinGroup was unreadable, its next probably is too. The leader then takes it to own nothing.
      owned: claims.problem ? {} : partitionsByTopic(assignment.partitions),
      generation: claims.problem ? null : generation,
      rackId: subscription.rackId || null,
    })),
  }
}

/** Rebuilds the planner's input of the group's last rebalance, from the bytes that the members sent in their last JoinGroup. */
export function joinedRequest(group: LiveGroup, strategy: ToolStrategy) {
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

/**
 * Estimates the group's current generation, which DescribeGroups does not return. The members' subscriptions carry the generation
 * before their last join, so the estimate is the highest of those plus one. Null if no subscription carries one.
 */
function nextGeneration(members: readonly LiveMember[]): number | null {
  const generations = members.flatMap(({ subscription: { generationId }, claims: { generation } }) =>
    [generationId, generation].filter(each => each !== null),
  )
  return generations.length === 0 ? null : generations.reduce((a, b) => Math.max(a, b)) + 1
}

/** Returns the partition count of each existing topic: the group's own topics, and those named in `--add` or `--partitions`. */
export function existingTopics({ topics, extraTopics }: LiveGroup): Record<string, number> {
  const existing = [...topics, ...extraTopics].filter(({ partitions }) => partitions > 0)
  return Object.fromEntries(existing.map(({ topic, partitions }) => [topic, partitions]))
}
