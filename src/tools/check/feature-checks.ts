/** The feature checks that run after scaling.ts. Each begins with the members that the previous check left running. */
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultHandOverMs } from '../../options/defaults'
import { counted } from '../../report/wording'
import type { GroupConnection } from '../cluster/connection'
import { type Finding, fails, tooFewPartitions, tooLate, works } from './findings'
import type { CheckGroup } from './group'
import type { CheckMember } from './member'
import type { TimeLimit } from './time-limit'

export type FeatureCheck = (group: CheckGroup, limit: TimeLimit) => Promise<Finding>

/**
 * How long a group must go without a rebalance to count as undisturbed. A member learns of a rebalance within a second.
 */
const quietMs = 2000

const partitions = (count: number) => counted(count, 'partition')
const hasExactly = ({ held }: CheckMember, ids: number[]) => held.size === ids.length && ids.every(id => held.has(id))

/**
 * Waits until the member has finished its first rebalance, or until `isPointless` returns true. Throws the member's
 * error if it crashes.
 */
async function joined(member: CheckMember, limit: TimeLimit, isPointless = () => false): Promise<void> {
  await limit.until(
    () => member.rounds.length > 0 || member.failure !== undefined || isPointless(),
    () => 'a new member has not joined',
  )
  if (member.failure) throw member.failure
}

/** Checks the hand-over: a member of a new version replaces the group's first member, as in a deploy. */
export async function handOver(group: CheckGroup, limit: TimeLimit): Promise<Finding> {
  const old = group.running[0]!
  const ids = [...old.held]
  const successor = group.connect({ version: 'new' }).start()
  try {
    await joined(successor, limit)
    if (successor.assignor.status().handOver !== 'waiting') return fails('the new member did not wait for the old one')
    const timeoutMs = defaultHandOverMs + group.allowanceMs
    const { outcome } = await limit.wait(old.assignor.handOver({ timeoutMs }), 'the hand-over has not ended')
    if (outcome === 'timeout') return tooLate(`handOver() timed out after ${Math.round(timeoutMs / 1000)} s`)
    // A member that hands over has a short session, which can expire on a slow link.
    if (outcome === 'stopped') return tooLate('handOver() ended with "stopped"')
    if (outcome !== 'complete') return fails(`handOver() ended with "${outcome}"`)
  } finally {
    void old.stop()
  }
  await group.settled(limit)
  // The old member's short session can also expire just as its hand-over ends.
  if (!hasExactly(successor, ids)) return tooLate('the new member did not get exactly the partitions of the old one')
  return works(`${partitions(ids.length)} went straight from an old member to its successor`)
}

/** Checks static membership: a member with a `groupInstanceId` is killed, and another starts with the same id. */
export async function restartStatic(group: CheckGroup, limit: TimeLimit): Promise<Finding> {
  const options = { groupInstanceId: 'kafkajs-sticky-assignor-check' }
  const killed = group.connect(options).start()
  await group.settled(limit)
  const ids = [...killed.held]
  if (ids.length === 0) return tooFewPartitions
  const { generation } = killed.rounds.at(-1)!
  const others = group.running.filter(member => member !== killed)
  const isDisturbed = () =>
    others.some(({ assignor }) => assignor.status().state !== 'consuming') ||
    group.running.some(({ rounds }) => rounds.some(round => round.generation > generation))
  killed.cutOff()
  const restarted = group.connect(options).start()
  await joined(restarted, limit, isDisturbed)
  if (!isDisturbed()) await sleep(quietMs)
  if (isDisturbed()) return fails('the group rebalanced when a member restarted with its groupInstanceId')
  if (!hasExactly(restarted, ids)) return fails('the restarted member did not get its partitions back')
  return works(`a member restarted with its ${partitions(ids.length)}, and the group did not rebalance`)
}

/** Checks crash recovery: kills a member, and sends LeaveGroup on its behalf, as a restarted process would. */
export async function removeCrashed(
  group: CheckGroup,
  limit: TimeLimit,
  { coordinator }: GroupConnection,
): Promise<Finding> {
  const killed = group.running.find(({ held }) => held.size > 0)!
  const { groupId, memberId } = killed.rounds.at(-1)!
  const count = killed.held.size
  killed.cutOff()
  try {
    const leaving = coordinator.sendWithRetries(broker => broker.leaveGroup({ groupId, memberId }))
    await limit.wait(leaving, 'the broker has not answered a LeaveGroup for another member')
    await group.settled(limit)
    return works(`its ${partitions(count)} moved without waiting for its session to end`)
  } finally {
    void killed.stop()
  }
}

/**
 * Checks only that the broker offers fencing. A real transaction would need a further permission, and make Kafka create
 * an internal topic.
 */
export async function findFencing({ cluster }: GroupConnection, limit: TimeLimit, warnings: string[]) {
  if (warnings.join().includes('Patching the producers')) return fails('the producers of this kafkajs are different')
  const asked = cluster.sendToAny(async broker => broker)
  const { fencesTransactions } = await limit.wait(asked, 'no broker has answered')
  return fencesTransactions ? works('the broker offers TxnOffsetCommit 3') : fails('the broker lacks TxnOffsetCommit 3')
}
