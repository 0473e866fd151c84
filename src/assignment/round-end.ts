// The steps that a member takes after its SyncGroup has succeeded, on either loop, in their order.

import type { JoinGroupResponse } from '../cluster/requests'
import { partitionsWhere } from '../planner/partition-lists'
import {
  type AssignmentExtension,
  decodeAssignment,
  describeProblem,
  noAssignmentExtension,
  stockName,
} from '../protocol'
import type { RoundTimes } from '../report/finished-rebalance'
import type { Round, SyncedRound } from '../report/reporter'
import { now } from '../support/timing'
import type { Assignment } from './assignment'
import type { GroupPlan } from './leader'
import { countedByNewOwner, isStockMember } from './moves/who-counts'
import type { LastAssignment } from './subscription'
import { reportSplitUnit } from './units'

/** A JoinGroup response, with the reason and the timing of its request. */
export interface JoinedRound extends JoinGroupResponse, Pick<Round, 'reason' | 'joinMs'> {
  /** When the request was sent, by `now()`. */
  readonly startedAt: number
  /** The assignment that the member has claimed in that request. */
  readonly claimed: LastAssignment | null
}

/** If this member has made the plan, remembers and logs it. The plan is in effect even if the member stops now. */
export function rememberAndLogPlan(
  { reporter }: Pick<Assignment, 'reporter'>,
  { generationId: generation, groupProtocol: protocol, reason, members }: JoinedRound,
  plan: GroupPlan | null,
  times: RoundTimes,
): SyncedRound {
  plan?.accepted()
  const hasStockMember = protocol === stockName && members.some(isStockMember)
  const round = { generation, protocol, reason, hasStockMember, ...times, plan: plan?.report ?? null }
  return reporter.logPlan(round, plan?.holders)
}

/** Decodes an assignment. Only `received` can have topics to which the member has not subscribed. */
export function readAssignment(
  { subscription, reporter }: Pick<Assignment, 'subscription' | 'reporter'>,
  bytes: Buffer,
) {
  const { partitions: received, extension = noAssignmentExtension, problem } = decodeAssignment(bytes)
  // Zero bytes need no warning: a stock kafkajs leader sends them to a member that gets no partitions.
  if (problem && problem.reason !== 'empty')
    reporter.warnOnce(
      'assignment-unreadable',
      { reason: describeProblem(problem) },
      'The leader of the group sent an assignment that cannot be read in full; the rest of it is used',
    )
  const added = subscription.subscribed(extension.added)
  const incoming = subscription.subscribed(extension.incoming)
  const assigned = subscription.subscribed(received)
  return { received, assigned, extension: { ...extension, added, incoming } }
}

interface Outcome extends Pick<Round, 'assigned' | 'isCooperative' | 'isKafkaJSLoop' | 'afterLoss' | 'callbackMs'> {
  readonly joined: JoinedRound
  readonly synced: SyncedRound
  readonly extension: AssignmentExtension
  /** The member's previous round in the same `run()`. */
  readonly previous: Round | null
}

/** Counts the moves to this member, and keeps its assignment as the claim for the next round. */
export function keepAssignment(
  group: Assignment,
  { joined, synced, extension, previous, assigned, ...ofLoop }: Outcome,
): Round {
  const { subscription, leader, cluster } = group
  const { memberId, leaderId, joinMs, claimed } = joined
  const notNew = partitionsWhere(assigned, (topic, id) => !cluster.added.isSinceLastRound(topic, id))
  const claims = claimed && [claimed.partitions, subscription.revoked]
  const gains = synced.protocol === stockName ? 0 : countedByNewOwner(notNew, claims)
  cluster.added.roundEnded(subscription.topics, assigned, extension.added)
  // Under kafkajs' default protocol, an empty assignment may only mean "release everything and rejoin" (see
  // `Rounds.plan`). So the member goes on claiming its previous assignment.
  if (assigned.length > 0 || synced.protocol !== stockName) subscription.rememberAssignment(synced.generation, assigned)
  leader.unitWarnings.roundEnded(synced.protocol)
  if (leaderId !== memberId) leader.follow()
  return {
    ...synced,
    ...ofLoop,
    memberId,
    leaderId,
    durationMs: now() - joined.startedAt,
    joinMs,
    before: previous?.assigned ?? [],
    assigned,
    gains,
    splitUnit: reportSplitUnit(subscription.coPartitioned, assigned, group),
    whyIdle: assigned.length > 0 ? null : whyIdle(group, synced.protocol, extension),
  }
}

/** Explains an empty assignment for `status()`. A follower never sees the other members, so it rules the rest out. */
function whyIdle({ subscription, cluster }: Assignment, protocol: string, told: AssignmentExtension): string {
  if (told.leaving) return 'has no partitions: the consumer has handed them over'
  if (told.waiting) return 'has no partitions yet: the consumer waits for a member of another version to stop'
  if (told.isOwed || told.incoming.length > 0) return 'has no partitions yet: other members have to give them up first'
  if (!subscription.topics.some(topic => cluster.partitions(topic).length > 0))
    return 'has no partitions: the consumer subscribes to no topic that exists'
  if (protocol !== stockName && !subscription.strategies.includes(protocol))
    return `has no partitions: the assigner ${protocol} has given it none`
  const isPerTopic = protocol === 'range' || subscription.coPartitioned.length > 0
  return `has no partitions: the group has more members than partitions${isPerTopic ? ' per topic' : ''}`
}
