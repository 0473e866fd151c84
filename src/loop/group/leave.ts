import { isFenced, isTransient } from '../../cluster/failures'
import { now, within } from '../../support/timing'
import type { Coordinator } from './coordinator'
import type { Group } from './group'
import type { Membership } from './membership'

/** How long a stopping member waits for the response to LeaveGroup or to its last heartbeat. */
export const timeoutMs = 3000
/** How long a member that stops during its first JoinGroup waits for its member id, which LeaveGroup needs. */
export const memberIdMs = 500
/** How long a leader that has left waits for its pending SyncGroup response, so that it can log its last plan. */
export const lastPlanMs = 500

/**
 * The last step of a member that has released its partitions: sends LeaveGroup unless the member is to remain in the
 * group, and closes the connections. Returns whether it `remains`, and the `error` of a LeaveGroup that has failed.
 */
export async function leaveGroup(
  membership: Membership,
  { coordinator, cluster }: Pick<Group, 'coordinator' | 'cluster'>,
  wasRebalancing: boolean,
): Promise<{ remains: boolean; error: unknown }> {
  const deadline = now() + memberIdMs
  while (membership.isInRound && !coordinator.memberId && now() < deadline) await coordinator.sleep(25)
  // A fenced member sends no LeaveGroup, because another process has already taken its place.
  const wasFenced = isFenced(membership.failure)
  // Static members skip LeaveGroup by default, and stay members until their session ends (KIP-1092).
  const { onStop } = membership.options
  const wantsToRemain = onStop === 'remain' || (onStop === 'default' && coordinator.instanceId !== null)
  // During a rebalance the member always leaves, because the other members would otherwise wait for its JoinGroup.
  const remains = !wasFenced && !wasRebalancing && wantsToRemain && (await isGroupStable(coordinator))
  if (wasFenced || remains) coordinator.memberId = ''
  const error = await outcomeOf(coordinator.memberId ? coordinator.leaveGroup() : coordinator.pendingLeave)
  const closeAt = now() + lastPlanMs
  while (membership.roundStep === 'sending-plan' && now() < closeAt) await coordinator.sleep(25)
  coordinator.close()
  cluster.close()
  return { remains, error }
}

/**
 * Sends LeaveGroup, so that the group need not wait for the session timeout. Waits up to `timeoutMs` for it and its
 * retries. Never rejects, but resolves with the error if LeaveGroup has failed.
 */
export const sendLeaveGroup = (coordinator: Coordinator): Promise<unknown> => outcomeOf(coordinator.leaveGroup())

async function outcomeOf(leave: Promise<void> | undefined): Promise<unknown> {
  if (!leave) return undefined
  try {
    const hasLeft = leave.then(() => true)
    return (await within(hasLeft, timeoutMs)) ? undefined : new Error(`not confirmed within ${timeoutMs} ms`)
  } catch (error) {
    return error
  }
}

/** Sends a heartbeat to see if a rebalance began. After a timeout or transient error the group counts as stable. */
async function isGroupStable(coordinator: Coordinator): Promise<boolean> {
  const isStable = coordinator.heartbeat().then(() => true, isTransient)
  return (await within(isStable, timeoutMs)) ?? true
}
