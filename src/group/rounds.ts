import { type JoinGroupResponse, nameOf } from '../cluster/requests'
import { decodeAddedPartitions, decodeAssignment, describeProblem } from '../protocol'
import { stockName } from '../report/rebalance-report'
import { now } from '../timing'
import type { HandOver } from './hand-over'
import { type GroupPlan, noPlan } from './leader'
import type { MemberListener, Membership } from './membership'
import type { Partition } from './partitions'
import type { Round } from './reporter'
import { cooperativeName, holdsPartitions, strategyOf } from './subscription'
import type { TopicWatch } from './topic-watch'

interface Joined extends JoinGroupResponse {
  readonly reason: string
  readonly startedAt: number
  readonly joinMs: number
}

/** A round of a rebalance: JoinGroup, the plan if this member leads, SyncGroup, and the new assignment. */
export class Rounds {
  /** On the leader: when `rebalanceDelayMs` ends for the partitions of members that have left. A new leader restarts the delay. */
  delayEndsAt = Number.POSITIVE_INFINITY

  constructor(
    private readonly membership: Membership,
    private readonly handOver: HandOver,
    private readonly topicWatch: TopicWatch,
    private readonly listener: MemberListener,
  ) {}

  async joinAndSync(): Promise<void> {
    const { membership } = this
    membership.isInRound = true
    try {
      const joined = await this.join()
      // A static leader that restarts within its session gets no members: the last plan stays.
      const plan = joined.members.length > 0 ? await this.plan(joined) : null
      if (!plan?.report?.waiting) this.delayEndsAt = Number.POSITIVE_INFINITY
      const assignment = await membership.group.coordinator.syncGroup(plan?.assignments ?? [])
      if (membership.isActive) this.apply(assignment, joined, plan)
    } finally {
      membership.isInRound = false
    }
  }

  private async join(): Promise<Joined> {
    const { membership } = this
    const { coordinator, subscription } = membership.group
    const reason = membership.rejoinReason ?? 'revoked partitions were released'
    membership.rejoinReason = null
    this.topicWatch.stop()
    membership.enter('joining')
    this.listener.joining(reason)
    const startedAt = now()
    try {
      const response = await coordinator.joinGroup(membership.config, subscription.protocols)
      return { ...response, reason, startedAt, joinMs: now() - startedAt }
    } catch (error) {
      membership.rejoinReason ??= reason
      throw error
    }
  }

  private async plan({ groupProtocol, members }: Joined): Promise<GroupPlan> {
    const { group, options, withheld, lastRound } = this.membership
    // A stock kafkajs member has joined while others still hold partitions. An empty plan makes the holders release them.
    if (groupProtocol === stockName && members.some(holdsPartitions)) return noPlan(members)
    this.delayEndsAt = Math.min(this.delayEndsAt, now() + options.rebalanceDelayMs)
    // No delay after a round that withheld partitions, or with stock members: partitions are then unclaimed though nobody left.
    const mayDelay = now() < this.delayEndsAt && withheld === 0 && groupProtocol !== stockName
    return group.leader.plan(strategyOf(groupProtocol), members, lastRound?.leaderId, mayDelay)
  }

  private apply(bytes: Buffer, joined: Joined, plan: GroupPlan | null): void {
    const { membership } = this
    const { subscription, partitions, reporter } = membership.group
    const { generationId: generation, memberId, leaderId, groupProtocol: protocol } = joined
    const received = this.decode(bytes)
    const assigned = subscription.subscribed(received)
    const gained = partitions.assign(assigned, generation)
    this.markAdded(gained, bytes)
    // After the empty plan for a stock member, the previous assignment stays this member's claim.
    if (assigned.length > 0 || protocol !== stockName) subscription.last = { generation, partitions: assigned }
    this.takeRole(joined, plan)
    const round: Round = {
      memberId,
      generation,
      leaderId,
      protocol,
      isCooperative: protocol === cooperativeName,
      reason: joined.reason,
      durationMs: now() - joined.startedAt,
      joinMs: joined.joinMs,
      afterLoss: membership.wasLost,
      stableAt: membership.stableAt,
      sessionMs: membership.config.sessionTimeout,
      before: membership.lastRound?.assigned ?? [],
      assigned,
      plan: plan?.report ?? null,
    }
    membership.lastRound = round
    membership.syncedAt = membership.stableAt = now()
    membership.wasLost = false
    membership.enter('consuming')
    void this.handOver.accept(gained)
    reporter.rebalanced(round)
    this.listener.joined(
      round,
      received.map(({ topic }) => topic),
    )
  }

  private decode(bytes: Buffer) {
    const { partitions, problem } = decodeAssignment(bytes)
    // kafkajs' own leaders send zero bytes to a member without partitions.
    if (problem && problem.reason !== 'empty')
      this.membership.group.reporter.warnOnce(
        'assignment-unreadable',
        { reason: describeProblem(problem) },
        'The leader of the group sent an assignment that cannot be read in full; the rest of it is used',
      )
    return partitions
  }

  /** Sets `wasAdded` on partitions just added to their topic. The leader lists them too, for members that started later. */
  private markAdded(gained: readonly Partition[], bytes: Buffer): void {
    const added = new Set(
      decodeAddedPartitions(bytes).flatMap(({ topic, partitions }) => partitions.map(id => nameOf(topic, id))),
    )
    for (const partition of gained)
      partition.wasAdded =
        added.has(partition.name) || this.membership.group.cluster.wasAdded(partition.topic, partition.id)
  }

  private takeRole({ leaderId, memberId }: Joined, plan: GroupPlan | null): void {
    const { coordinator, leader, subscription } = this.membership.group
    if (leaderId !== memberId) leader.follow()
    if (plan) {
      plan.accepted()
      // All members have just sent their protocols, so the coordinator knows them again: see `checkAfterReload`.
      coordinator.mayHaveReloaded = false
      this.topicWatch.lead(plan.topics)
    } else if (coordinator.instanceId && !this.membership.lastRound) this.topicWatch.afterRestart(subscription.topics)
    else this.topicWatch.follow(subscription.topics)
  }
}
