import { isFenced, isTransient } from '../cluster/failures'
import { now, within } from '../timing'
import type { Membership, PartitionConsumer } from './membership'
import type { Ownership } from './ownership'

/** How long a stopping member waits for its last commit. kafkajs' default `retry` settings give up about as soon. */
const commitTimeoutMs = 10_000
/** How long a stopping member waits for the response to LeaveGroup or to its last heartbeat. */
const timeoutMs = 3000
/** How long a member that stops during its first JoinGroup waits for its member id, which LeaveGroup needs. */
const memberIdMs = 500

/**
 * Stops a member: commits its last offsets, calls `onPartitionsRevoked` (or `onPartitionsLost` if the membership is
 * already gone), sends LeaveGroup unless the member is to remain in the group, and closes the connections.
 */
export async function leave(membership: Membership, ownership: Ownership, consumer: PartitionConsumer): Promise<void> {
  const { coordinator, partitions, reporter } = membership.group
  const { held } = partitions
  const mayCommit = membership.state !== 'stuck' && membership.hasSession
  const wasRebalancing = membership.isInRound || partitions.draining.length > 0
  const commit = () => consumer.flush(held).then(() => true)
  membership.enter('leaving')
  partitions.revokeAll()

  const hasCommitted = mayCommit && (await within(commit(), commitTimeoutMs))
  if (mayCommit && !hasCommitted)
    reporter.warn(
      'commit-failed',
      { timeoutMs: commitTimeoutMs },
      'The last commit was not accepted in time; its records may be handled again',
    )
  await ownership.announceEnd(mayCommit ? 'onPartitionsRevoked' : 'onPartitionsLost', held)
  await reporter.callbacksDone()
  // `onPartitionsRevoked` may have started a commit without awaiting it. Wait for that commit before the member leaves.
  if (hasCommitted) await within(commit(), commitTimeoutMs)
  ownership.giveUp(partitions.held)
  membership.enter('out')

  const deadline = now() + memberIdMs
  while (membership.isInRound && !coordinator.memberId && now() < deadline) await coordinator.sleep(25)
  // A fenced member sends no LeaveGroup, because another process has already taken its place.
  const wasFenced = isFenced(membership.failure)
  // During a rebalance the member always leaves, because the other members would otherwise wait for its JoinGroup.
  const remains = !wasFenced && !wasRebalancing && wantsToRemain(membership) && (await isGroupStable(membership))
  if (wasFenced || remains) coordinator.memberId = ''
  else if (coordinator.memberId) await sendLeaveGroup(membership)
  coordinator.close()
  membership.group.cluster.close()
  if (membership.lastRound) reporter.left(held.length, remains)
}

/** Sends LeaveGroup, with retries for up to `timeoutMs`, to spare the group the session timeout. Never rejects. */
export async function sendLeaveGroup({ group }: Membership): Promise<void> {
  await within(group.coordinator.leaveGroup(), timeoutMs).catch(() => {})
}

/** Whether to skip LeaveGroup and stay a member until the session ends, as static members do by default (KIP-1092). */
const wantsToRemain = ({ options: { onStop }, group }: Membership): boolean =>
  onStop === 'remain' || (onStop === 'default' && group.coordinator.instanceId !== null)

/** Sends a heartbeat to see if a rebalance began. After a timeout or transient error the group counts as stable. */
async function isGroupStable({ group }: Membership): Promise<boolean> {
  const isStable = group.coordinator.heartbeat().then(() => true, isTransient)
  return (await within(isStable, timeoutMs)) ?? true
}
