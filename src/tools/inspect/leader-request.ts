/** The members of a live group as its leader would pass them to the planner, in the format of the `plan` command. */
import type { PlanMember } from '../../planner/types'
import { canonicalPartitions } from '../../protocol'
import { partitionsByTopic, subtract } from '../../report/topics'
import type { LiveMember } from '../cluster/live-group'

/** The members in the group's next rebalance. Each is taken to own its current assignment. */
export function currentMembers(members: readonly LiveMember[]): PlanMember[] {
  // DescribeGroups does not return the group's generation. The subscriptions carry the one before their last join.
  const earlier = members.flatMap(({ subscription, claims }) => [subscription.generationId, claims.generation])
  const known = earlier.filter(each => each !== null)
  const generation = known.length === 0 ? null : known.reduce((a, b) => Math.max(a, b)) + 1
  return members.map(member => {
    const { memberId, instanceId, subscription, claims, assignment } = member
    // If the claims in a member's last JoinGroup were unreadable, those in its next probably are too.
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

/** What the member would say about hand-overs in a JoinGroup now: what it said last, updated by the leader's answer. */
function handOverFields({ claims, assignment: { extension } }: LiveMember): Partial<PlanMember> {
  const { version, leaving, warmsUp } = claims
  if (leaving === undefined) return {}
  const incoming = canonicalPartitions(
    extension?.incoming.map(({ topic, partitions }) => ({ topic, partitions })) ?? [],
  )
  const ready = subtract(claims.incoming ?? [], claims.warming ?? [])
  const waiting = claims.waiting && (extension?.waiting || incoming.length > 0)
  return { version, waiting, leaving, warmsUp, incoming, warming: warmsUp ? subtract(incoming, ready) : [] }
}

/** The members in the group's last rebalance, with the bytes that they sent in JoinGroup. */
export const joinedMembers = (members: readonly LiveMember[]) =>
  members.map(({ memberId, instanceId, metadata }) => ({ memberId, instanceId, metadata: metadata.toString('base64') }))
