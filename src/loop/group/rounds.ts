import { type GroupPlan, noPlan } from '../../assignment/leader'
import { keepAssignment, readAssignment, rememberAndLogPlan } from '../../assignment/round-end'
import { holdsPartitions, strategyOf } from '../../assignment/subscription'
import { listOf } from '../../cluster/by-topic'
import {
  isCoordinatorUnavailable,
  isMembershipLost,
  isRebalancing,
  kindOf,
  retriableError,
} from '../../cluster/failures'
import type { JoinGroupResponse } from '../../cluster/requests'
import { subtract } from '../../planner/partition-lists'
import { canonicalPartitions, cooperativeName, stockName } from '../../protocol'
import { type RoundTimes, unknownTimes } from '../../report/finished-rebalance'
import { now } from '../../support/timing'
import type { LoadReports } from '../load/load-reports'
import type { Group } from './group'
import type { HandOver } from './hand-over/hand-over'
import type { Membership } from './membership'
import type { Partition } from './partitions'
import type { TopicWatch } from './topic-watch'

type Joined = Awaited<ReturnType<Rounds['join']>>
type Synced = Awaited<ReturnType<Rounds['joinAndSync']>>

/** Whether a JoinGroup has failed for an everyday reason, which is unrelated to the session timeout it asked for. */
const isRoutine = (error: unknown) =>
  kindOf(error) === 'unreachable' || [isCoordinatorUnavailable, isRebalancing, isMembershipLost].some(is => is(error))

/** Runs each round of a rebalance: JoinGroup, planning (on the leader only), SyncGroup, and applying the assignment. */
export class Rounds {
  /** True from a JoinGroup until the coordinator has answered the SyncGroup, even if a request fails in between. */
  isUnfinished = false
  /** True if the broker has refused the short session timeout of a hand-over (`group.min.session.timeout.ms`). */
  private isShortSessionRefused = false
  /** When the first JoinGroup since the last successful SyncGroup was sent, even if its round has broken off. */
  private joiningSince: number | null = null

  constructor(
    private readonly membership: Membership,
    private readonly group: Group,
    private readonly handOver: HandOver,
    private readonly topicWatch: TopicWatch,
    private readonly loadReports: LoadReports,
  ) {}

  /**
   * Sends the JoinGroup with which a consumer asks for a member id (KIP-394). An older coordinator admits the consumer
   * to the group at once instead, and gives the same response again to the JoinGroup that follows.
   */
  async requestMemberId(): Promise<void> {
    const { membership } = this
    membership.roundStep = 'joining'
    try {
      await this.group.coordinator.sendJoinGroup(membership.config, this.protocols)
    } finally {
      membership.roundStep = 'none'
    }
  }

  /** Exchanges the requests of one round. Its assignment takes effect when the result is passed to `apply`. */
  async joinAndSync() {
    const { membership } = this
    const { coordinator, partitions } = this.group
    membership.roundStep = 'joining'
    this.group.reporter.joining()
    this.isUnfinished = true
    this.joiningSince ??= now()
    try {
      const joined = await this.join()
      // The group has fallen back to an eager protocol, whose leader may give the kept partitions to others at once.
      if (joined.groupProtocol !== cooperativeName) partitions.revokeAll()
      // Only the leader gets the member list, and so computes a plan. A static leader that restarts within its session
      // gets no list either, because the group keeps its current assignment.
      const plan = joined.members.length > 0 ? await this.plan(joined) : null
      if (plan) membership.roundStep = 'sending-plan'
      const syncSentAt = now()
      const assignment = await coordinator.syncGroup(plan?.assignments ?? []).catch(error => {
        // After REBALANCE_IN_PROGRESS the next round has already begun, and until it ends the coordinator accepts
        // commits of this generation. So this round need not be finished.
        this.isUnfinished = !isRebalancing(error)
        this.loadReports.syncFailed(error)
        throw error
      })
      this.isUnfinished = false
      const synced = rememberAndLogPlan(this.group, joined, plan, this.timesOf(joined))
      this.joiningSince = null
      return { joined, plan, assignment, synced, syncSentAt }
    } finally {
      membership.roundStep = 'none'
    }
  }

  /**
   * A member that was outside the group does not know when the round began. Nor does the JoinGroup of an eager member
   * show that, because the member first waits for its handlers, while the rest of the group may already stand still.
   */
  private timesOf({ groupProtocol }: Joined): RoundTimes {
    const { lastRound, wasLost, stableAt } = this.membership
    if (!lastRound || wasLost) return unknownTimes
    const joinsAtOnce = this.group.subscription.isCooperative && lastRound.isCooperative
    return { stableAt, noticedAt: joinsAtOnce && groupProtocol === cooperativeName ? this.joiningSince : null }
  }

  private async join() {
    const { membership } = this
    const reason = membership.rejoinReason!
    const startedAt = now()
    // Record what this JoinGroup claims. `DeadMembers` may add a crashed member's claims during the round, which the
    // leader then has not seen.
    const claimed = this.group.subscription.last
    const { held } = this.group.partitions
    try {
      const response = await this.sendJoinGroup()
      return { ...response, reason, claimed, held, startedAt, joinMs: now() - startedAt }
    } catch (error) {
      membership.rejoin(reason)
      throw error
    }
  }

  private async sendJoinGroup(): Promise<JoinGroupResponse> {
    const { membership, handOver } = this
    const { coordinator, reporter } = this.group
    const { config } = membership
    const send = (sessionTimeout: number) => {
      membership.joinGroupSent(sessionTimeout)
      return coordinator.joinGroup({ ...config, sessionTimeout }, this.protocols)
    }
    const sessionTimeout = this.isShortSessionRefused ? config.sessionTimeout : handOver.sessionMs
    try {
      return await send(sessionTimeout)
    } catch (error) {
      if (sessionTimeout === config.sessionTimeout || isRoutine(error)) throw error
      // If the configured session timeout is accepted, the short timeout was the cause, whatever the error code said.
      const response = await send(config.sessionTimeout)
      this.isShortSessionRefused = true
      const consequence = 'the group waits for sessionTimeout if this member is killed during its hand-over'
      reporter.featureUnavailable(`JoinGroup with a session of ${sessionTimeout} ms`, error, consequence)
      return response
    }
  }

  private get protocols() {
    const { coordinator, subscription } = this.group
    const isStaticStart = coordinator.instanceId !== null && !coordinator.memberId
    return subscription.protocols(this.handOver.announce(), isStaticStart, this.loadReports.report)
  }

  private async plan({ groupProtocol, members }: Joined): Promise<GroupPlan> {
    // A stock kafkajs member has joined, so the group has fallen back to kafkajs' eager protocol, but cooperative
    // members still hold partitions. Assign nothing in this round: those members then release their partitions and
    // rejoin.
    if (groupProtocol === stockName && members.some(holdsPartitions)) return noPlan(members)
    // A new pod can lead the very round in which its group becomes cooperative, and so has not seen the old protocol.
    const { last, isCooperative } = this.group.subscription
    const isNewAndCooperative = !last && isCooperative && groupProtocol === cooperativeName
    const previous = this.membership.lastRound ?? { protocol: isNewAndCooperative ? null : groupProtocol }
    const plan = await this.group.leader.plan(strategyOf(groupProtocol), members, previous)
    // Without a SyncGroup from the leader, cooperative members keep their partitions until the round is repeated.
    if (!plan) throw retriableError('planning failed')
    return plan
  }

  /** Makes the round's assignment this member's, as `Partitions.assign()` describes. */
  apply({ joined, plan, assignment, synced, syncSentAt }: Synced, mustStay?: (partition: Partition) => boolean) {
    const { membership } = this
    const { subscription, partitions } = this.group
    const { received, assigned, extension } = readAssignment(this.group, assignment)
    const gained = partitions.assign(assigned, synced.generation, mustStay)
    const round = keepAssignment(this.group, {
      joined,
      synced,
      extension,
      previous: membership.lastRound,
      assigned,
      isCooperative: synced.protocol === cooperativeName,
      isKafkaJSLoop: false,
      afterLoss: membership.wasLost,
      callbackMs: this.group.callbacks.takeSpentMs(),
    })
    // Also count as revoked the partitions that were released during this round. The JoinGroup still claimed them, so
    // the leader has not given them to another member yet.
    const released = subtract(listOf(joined.held.filter(({ phase }) => phase === 'gone')), assigned)
    const revoked = listOf([...partitions.draining, ...partitions.owed])
    subscription.revoked = canonicalPartitions([...revoked, ...released])
    this.watchTopics(joined, plan)
    membership.synced(round)
    membership.noteStable(syncSentAt)
    this.loadReports.roundEnded(extension.weights)
    this.handOver.roundEnded(round, extension, gained)
    return { round, gained, assignedTopics: received.map(({ topic }) => topic) }
  }

  private watchTopics({ leaderId, memberId, groupProtocol }: Joined, plan: GroupPlan | null): void {
    const { coordinator, subscription } = this.group
    // A restarted static member has a new member id, and may have got its old assignment back without a rebalance.
    const mayHaveSkippedRound = coordinator.instanceId && leaderId && memberId !== this.membership.lastRound?.memberId
    if (plan) this.group.inBackground(() => this.topicWatch.watch([...plan.topics.keys()], plan.topics))
    else if (mayHaveSkippedRound) this.group.inBackground(() => this.topicWatch.afterRestart(groupProtocol))
    else this.group.inBackground(() => this.topicWatch.watch(subscription.topics))
  }
}
