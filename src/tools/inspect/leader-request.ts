import type { PlanMember, TopicSpec } from '../../planner/types'
import { canonicalPartitions } from '../../protocol'
import { partitionsByTopic, subtract } from '../../report/topics'
import type { LiveGroup, LiveMember } from '../cluster/live-group'
import type { ToolRequest, ToolStrategy } from '../strategies'

/** Builds the planner's input for the group's next rebalance. Each member is taken to own its current assignment. */
export function currentRequest(group: LiveGroup, strategy: ToolStrategy): ToolRequest {
  const generation = nextGeneration(group.members)
  const members = group.members.map((member): PlanMember => {
    const { memberId, instanceId, subscription, claims, assignment } = member
    return {
      memberId,
      instanceId,
      topics: subscription.topics,
      owned: ownsNothing(member) ? {} : partitionsByTopic(assignment.partitions),
      generation: ownsNothing(member) ? null : generation,
      rackId: subscription.rackId || null,
      coPartitioned: claims.coPartitioned,
      ...handOverFields(member),
    }
  })
  return { strategy, topics: specsOf(group), members }
}

/** If the claims in a member's last JoinGroup were unreadable, those in its next probably are too. */
const ownsNothing = ({ claims: { problem } }: LiveMember): boolean =>
  problem !== null && !problem.field.startsWith('extension')

/** What the member would say about hand-overs in a JoinGroup now: what it said last, updated by the leader's answer. */
function handOverFields({ claims, assignment }: LiveMember): Partial<PlanMember> {
  const { version, leaving, warmsUp } = claims
  if (leaving === undefined) return {}
  const incoming = canonicalPartitions(
    (assignment.extension?.incoming ?? []).map(({ topic, partitions }) => ({ topic, partitions })),
  )
  const ready = subtract(claims.incoming ?? [], claims.warming ?? [])
  const waiting = claims.waiting && (assignment.extension?.waiting || incoming.length > 0)
  return { version, waiting, leaving, warmsUp, incoming, warming: warmsUp ? subtract(incoming, ready) : [] }
}

/** Rebuilds the planner's input of the group's last rebalance, from the bytes that the members sent in their last JoinGroup. */
export function joinedRequest(group: LiveGroup, strategy: ToolStrategy) {
  return {
    strategy,
    topics: specsOf(group),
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

/** Describes each existing topic for the planner: the group's own, and those named in `--add` or `--partitions`. */
export function specsOf({ topics, extraTopics }: LiveGroup): Record<string, TopicSpec> {
  const existing = [...topics, ...extraTopics].filter(({ partitions }) => partitions > 0)
  return Object.fromEntries(existing.map(({ topic, partitions, racks }) => [topic, racks ?? partitions]))
}
