import { isUnknownMember, kindOf } from '../../cluster/failures'
import type { GroupConfig, GroupDescription } from '../../cluster/requests'
import { decodeSubscription, type Timeouts, timeoutsIn } from '../../protocol'
import { isOfInstance } from '../../protocol/member-ids'
import type { Group } from './group'

type Parts = Pick<Group, 'coordinator' | 'subscription' | 'reporter'>

/**
 * Makes sure that the coordinator will apply the timeouts of a static member that is about to join.
 *
 * Before Kafka 3.3.2, such a member inherits the timeouts of the member that it replaces (KAFKA-14009), and no response
 * reveals them. If they were shorter, it would go on consuming after the coordinator has removed it. So on such a
 * broker, each static member states its timeouts in its subscription. Its successor removes it first, unless it has
 * stated the same ones. That costs one rebalance.
 */
export async function secureTimeouts({ coordinator, subscription, reporter }: Parts, config: GroupConfig) {
  if (subscription.timeouts || (await coordinator.send(async broker => broker.updatesTimeouts))) return
  const timeouts = { sessionTimeout: config.sessionTimeout, rebalanceTimeout: config.rebalanceTimeout }
  const group = await coordinator.describeGroup().catch(error => {
    if (kindOf(error) === 'unreachable') throw error
  })
  try {
    if (!group || mayInheritOthers(group, coordinator.instanceId!, timeouts)) await coordinator.leaveGroup()
  } catch (error) {
    if (kindOf(error) === 'unreachable') throw error
    const consequence = 'the broker may apply the sessionTimeout and rebalanceTimeout from before this restart'
    if (!isUnknownMember(error)) return reporter.featureUnavailable('LeaveGroup of a static member', error, consequence)
  }
  subscription.timeouts = timeouts
}

function mayInheritOthers({ members }: GroupDescription, instanceId: string, own: Timeouts): boolean {
  const predecessor = members.find(({ memberId }) => isOfInstance(memberId, instanceId))
  if (!predecessor) return false
  const stated = timeoutsIn(decodeSubscription(predecessor.memberMetadata).userData)
  return stated?.sessionTimeout !== own.sessionTimeout || stated.rebalanceTimeout !== own.rebalanceTimeout
}
