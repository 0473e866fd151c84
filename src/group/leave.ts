import { isFenced, isTransient } from '../cluster/failures'
import { now, within } from '../timing'
import type { HandOver } from './hand-over'
import type { Membership, PartitionConsumer } from './membership'

/** The timeout of the last commit: about as long as kafkajs' default `retry` lasts. */
const commitTimeoutMs = 10_000
/** The timeout of the other requests. If LeaveGroup gets no response, the session timeout removes the member. */
const timeoutMs = 3000
/** How long a member that stops during its first JoinGroup waits for its member id, which LeaveGroup needs. */
const memberIdMs = 500

/** Ends a membership: the last commits, the service's callback, LeaveGroup. */
export async function leave(membership: Membership, handOver: HandOver, consumer: PartitionConsumer): Promise<void> {
  const { coordinator, partitions, reporter } = membership.group
  const { held } = partitions
  const mayCommit = membership.state !== 'stuck' && membership.hasSession
  const wasRebalancing = membership.isInRound || partitions.draining.length > 0
  const flush = () =>
    within(
      consumer.flush(held).then(() => true),
      commitTimeoutMs,
    )
  membership.enter('leaving')
  partitions.revokeAll()

  const hasCommitted = mayCommit && (await flush())
  if (mayCommit && !hasCommitted)
    reporter.warn(
      'commit-failed',
      { timeoutMs: commitTimeoutMs },
      'The last commit was not accepted in time; its records may be handled again',
    )
  await handOver.announceEnd(mayCommit ? 'onPartitionsRevoked' : 'onPartitionsLost', held)
  await reporter.callbacksDone()
  // The callback may have committed without waiting for the response.
  if (hasCommitted) await flush()
  handOver.giveUp(partitions.held)
  membership.enter('out')

  const deadline = now() + memberIdMs
  while (membership.isInRound && !coordinator.memberId && now() < deadline) await coordinator.sleep(25)
  // A fenced member is no member any more. During a rebalance even a static member leaves, or the others would wait.
  const wasFenced = isFenced(membership.failure)
  const remains = !wasFenced && !wasRebalancing && wantsToRemain(membership) && (await isGroupStable(membership))
  if (wasFenced || remains) coordinator.memberId = ''
  else if (coordinator.memberId) await sendLeaveGroup(membership)
  coordinator.close()
  membership.group.cluster.close()
  if (membership.lastRound) reporter.left(held.length, remains)
}

export async function sendLeaveGroup({ group }: Membership): Promise<void> {
  await within(group.coordinator.leaveGroup(), timeoutMs).catch(() => {})
}

/** Whether the member stays in the group until its session ends (KIP-345, KIP-1092). */
const wantsToRemain = ({ options: { onStop }, group }: Membership): boolean =>
  onStop === 'remain' || (onStop === 'default' && group.coordinator.instanceId !== null)

/** False if a rebalance has begun that this member has not heard of. */
async function isGroupStable({ group }: Membership): Promise<boolean> {
  return (
    (await within(
      group.coordinator.heartbeat().then(() => true, isTransient),
      timeoutMs,
    )) ?? true
  )
}
