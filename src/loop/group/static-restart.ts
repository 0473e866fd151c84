import { consoleConsumersOf } from '../../assignment/console-consumers'
import { strategyOf } from '../../assignment/subscription'
import type { TopicStates } from '../../assignment/topics'
import { statedWeights, statementIn, statementOf } from '../../assignment/weights'
import type { GroupDescription } from '../../cluster/requests'
import { planInSlices } from '../../planner'
import { sizeOf, subtract } from '../../planner/partition-lists'
import type { PlanMember, TopicSpec } from '../../planner/types'
import { claimsOf, decodeAssignment, decodeSubscription, NameTable, type PartitionList } from '../../protocol'
import { instanceOf } from '../../protocol/member-ids'
import { yieldToEventLoop } from '../../support/timing'
import type { Group } from './group'

/** Either the reason for starting a round, or, if the current assignment is right, the group's topics to watch. */
type Verdict = { readonly reason: string } | { readonly topics: readonly string[]; readonly states: TopicStates }

/**
 * Checks whether a static member has to start a round after its restart. Never rejects.
 *
 * Such a member gets its old partitions back without a rebalance (KIP-345). But its subscription or the topics may have
 * changed, or it may have crashed in the middle of a rebalance. So this function computes a plan for the group as
 * DescribeGroups shows it. A round is needed if that plan differs from the current assignment.
 */
export async function checkAssignment(
  { coordinator, topics, leader, reporter }: Pick<Group, 'coordinator' | 'topics' | 'leader' | 'reporter'>,
  protocol: string,
): Promise<Verdict> {
  try {
    const group = await coordinator.describeGroup()
    if (/Rebalance/.test(group?.state ?? '')) return { reason: 'the group is rebalancing' }
    const members = membersOf(group, protocol, coordinator.memberId)
    const assignments = group!.members.map(({ memberAssignment }) => memberAssignment)
    const weights = leader.goals.weights === 'measured' ? statedWeights(assignments) : leader.goals.weights
    if (weights === 'unknown' || statementIn(assignments) !== statementOf(weights))
      return { reason: 'the weights have changed with a restart' }
    const subscribed = [...new Set(members.flatMap(each => each.topics))]
    const states = await topics.read(subscribed)
    const specs: Record<string, TopicSpec> = Object.fromEntries(states.found)
    const request = { strategy: strategyOf(protocol), topics: specs, members, ...leader.goals, weights }
    const plan = await planInSlices(request, yieldToEventLoop)
    const isRight = members.every(({ memberId, released }) => isSame(released, plan.assignment(memberId)))
    return isRight ? { topics: subscribed, states } : { reason: 'the assignment is out of date after a restart' }
  } catch (error) {
    reporter.featureUnavailable('DescribeGroups', error, 'each restart of a static member causes a rebalance')
    return { reason: 'the assignment cannot be checked after a restart' }
  }
}

function membersOf(group: GroupDescription | undefined, protocol: string, ownId: string) {
  const members = group?.members ?? []
  if (!members.some(({ memberId }) => memberId === ownId)) throw new Error('the response does not list this member')
  if (!members.some(({ memberAssignment, memberMetadata }) => memberAssignment?.length && memberMetadata?.length))
    throw new Error('the response lacks the assignments or the subscriptions')
  const names = new NameTable()
  const tools = consoleConsumersOf(members)
  return members.map(({ memberId, memberMetadata, memberAssignment }) => {
    const subscription = decodeSubscription(memberMetadata, names)
    const { rackId } = subscription
    const topics = tools.has(memberId) ? [] : subscription.topics
    const { coPartitioned } = claimsOf(subscription, protocol, names)
    const released = decodeAssignment(memberAssignment).partitions
    // `range` and `roundrobin` order static members by instance id. The response lacks it, so take it from the member
    // id.
    return { memberId, instanceId: instanceOf(memberId), topics, rackId, coPartitioned, released } satisfies PlanMember
  })
}

const isSame = (a: readonly PartitionList[], b: readonly PartitionList[]) =>
  sizeOf(a) === sizeOf(b) && sizeOf(subtract(a, b)) === 0
