import { type Assignment, createAssignment } from '../assignment/assignment'
import { logIfTooLarge } from '../assignment/group-size'
import type { GroupPlan } from '../assignment/leader'
import { type JoinedRound, keepAssignment, readAssignment, rememberAndLogPlan } from '../assignment/round-end'
import { holdsPartitions, noHandOver, strategyOf, toBuffer } from '../assignment/subscription'
import { isInconsistentProtocol, isTransient } from '../cluster/failures'
import type {
  Broker,
  GroupMember,
  GroupProtocol,
  JoinGroupRequest,
  JoinGroupResponse,
  MemberAssignment,
  SyncGroupRequest,
} from '../cluster/requests'
import type { ConsumerParts } from '../kafkajs/consumer-parts'
import { groupConfigOf } from '../kafkajs/settings'
import { viewOf, wrap } from '../kafkajs/steps'
import type { AssignorOptions } from '../options'
import { cooperativeName, encodeAssignment, stockName } from '../protocol'
import { unknownTimes } from '../report/finished-rebalance'
import type { ConsumerStatus, HandOverResult } from '../report/status'
import { now } from '../support/timing'
import { logRefusedProtocols, warnUnlessFirst } from './advice'
import { PlainMember } from './member'
import { KafkaJSMetadata } from './metadata'
import { joinAgain, RepeatedRounds } from './repeated-rounds'
import { Starts } from './starts'

/**
 * The assigner of a consumer that keeps kafkajs' own loop. A rebalance takes three steps:
 * 1. `protocol()` puts the member's partitions into its subscription's `userData`;
 * 2. `assign()` computes the plan, on the leader;
 * 3. `endRound()` logs the moves, and keeps the assignment for the next step 1.
 *
 * kafkajs tells an assigner neither its assignment nor the generation. So this class also watches kafkajs' requests to
 * the coordinator.
 */
export class PlainAssigner {
  private readonly assignment: Assignment
  private readonly metadata: KafkaJSMetadata
  private readonly member: PlainMember
  private readonly rounds: RepeatedRounds
  private readonly starts: Starts
  private joined!: JoinedRound & { coordinator: Broker; sessionMs: number }
  private plan: GroupPlan | null = null

  constructor(parts: ConsumerParts) {
    const { cluster, reporter, readable } = parts
    const joined = () => this.joined
    this.metadata = new KafkaJSMetadata(cluster)
    this.assignment = createAssignment({
      cluster: this.metadata,
      coordinator: {
        metadata: topics => this.metadata.forPlan(topics, joined().coordinator),
        get generation() {
          return joined().generationId
        },
        get memberId() {
          return joined().memberId
        },
      },
      // kafkajs gives up all partitions before it joins.
      partitions: { held: [], assigned: [] },
      reporter,
      readable,
    })
    this.member = new PlainMember(parts)
    this.rounds = new RepeatedRounds(this.assignment.subscription, this.metadata)
    this.starts = new Starts(this.metadata, reporter.groupId)

    wrap(cluster, 'findGroupCoordinator', async (find, options) => this.observe(await find(options)))
    // kafkajs passes its coordinator in, to get a new one for its commits.
    wrap(cluster, 'findBroker', (find, options) =>
      'offsetCommit' in options ? find(options).then(this.observe) : this.starts.findBroker(find, options),
    )
    wrap(cluster, 'fetchTopicsOffset', this.starts.fetchTopicsOffset)
    wrap(cluster, 'disconnect', disconnect => {
      // After a crash nobody awaits kafkajs' disconnect, so an exception here would end the process.
      parts.inBackground(() => this.member.disconnected())
      return disconnect()
    })
  }

  configure(strategies: readonly string[], options: AssignorOptions): void {
    this.assignment.configure(strategies, options)
  }

  /** Step 1. kafkajs calls this on every member, for its JoinGroup. */
  protocol(name: string, topics: readonly string[]): GroupProtocol {
    const { subscription } = this.assignment
    this.metadata.catchUp()
    subscription.subscribe(topics)
    return subscription.encodeFor(name, name === cooperativeName ? { ...noHandOver, isPlain: true } : null)
  }

  /** Step 2. kafkajs calls this on the leader, if the group has chosen one of this package's protocols. */
  async assign(members: readonly GroupMember[]): Promise<MemberAssignment[]> {
    if (this.rounds.hasEnded) return []
    const { groupProtocol } = this.joined
    // Even under kafkajs' default protocol, members that use this package may keep consuming during a rebalance. The
    // plan must then be cooperative, so that no partition gets a new owner while the old owner still reads it.
    const strategy =
      groupProtocol === stockName && members.some(holdsPartitions) ? 'cooperative-sticky' : strategyOf(groupProtocol)
    const previous = this.member.lastRound ?? { protocol: groupProtocol }
    this.plan = await this.assignment.leader
      .plan(strategy, members, previous)
      .catch(error => (isTransient(error) ? null : Promise.reject(error)))
    // No SyncGroup is sent, so all members keep their claims.
    if (!this.plan) throw joinAgain('Computing the assignment failed')
    return this.plan.assignments
  }

  /** Step 3, after the SyncGroup. */
  private endRound(
    joined: typeof this.joined,
    plan: GroupPlan | null,
    { assigned, extension }: ReturnType<typeof readAssignment>,
  ): void {
    const { assignment, member } = this
    // kafkajs consumes for seconds between two heartbeats, and joins only after its handlers have returned. So its
    // requests show neither when the rebalance began, nor when the partitions were last read.
    const synced = rememberAndLogPlan(assignment, joined, plan, unknownTimes)
    const round = keepAssignment(assignment, {
      joined,
      synced,
      extension,
      previous: member.lastRound,
      assigned,
      isCooperative: false,
      isKafkaJSLoop: true,
      afterLoss: member.loss !== null,
      callbackMs: { revoke: 0, assign: 0 },
    })
    if (!member.lastRound && !member.hasCrashed) this.starts.beginAnew()
    member.synced(round, joined.sessionMs)
    this.starts.synced(round, assignment.subscription.topics, joined.coordinator)
    assignment.reporter.rebalanced(round)
  }

  status(): ConsumerStatus {
    return this.member.status()
  }

  async handOver(): Promise<HandOverResult> {
    return this.member.handOver()
  }

  /** Returns the view of the coordinator that kafkajs has to use, so that its group requests pass through this class. */
  readonly observe = (coordinator: Broker): Broker =>
    viewOf(coordinator, {
      joinGroup: request => this.join(coordinator, request).catch(this.member.noteLoss),
      syncGroup: request => this.sync(coordinator, request).catch(this.member.noteLoss),
      heartbeat: request => {
        const response = this.member.heartbeat(request, coordinator.heartbeat(request))
        this.starts.recheck(coordinator)
        return response
      },
      offsetCommit: request => this.member.watch(request, this.starts.commit(coordinator, request)),
      offsetFetch: request => this.starts.watchOffsets(coordinator.offsetFetch(request)),
      leaveGroup: request => this.member.leave(() => coordinator.leaveGroup(request)),
    })

  private async join(coordinator: Broker, request: JoinGroupRequest): Promise<JoinGroupResponse> {
    const { member } = this
    const { subscription, reporter } = this.assignment
    subscription.check()
    warnUnlessFirst(request.groupProtocols, subscription.strategies, reporter)
    member.joining(request.memberId)
    // Also offer the protocol of kafkajs' default assigner, `stockName`. The other members may run stock kafkajs, and
    // the coordinator admits a member only if it has a protocol in common with them. If the consumer lists that
    // assigner itself, the assigner's subscription is replaced, because it lacks this member's claims.
    const offered = [...request.groupProtocols, subscription.encodeFor(stockName)]
    const groupProtocols = [...new Map(offered.map(each => [each.name, each])).values()]
    const startedAt = now()
    const response = await this.rounds
      .join(coordinator, { ...request, groupProtocols }, member.mustJoin)
      .catch(error => {
        if (isInconsistentProtocol(error)) logRefusedProtocols(request.groupProtocols, reporter)
        throw error
      })
    this.joined = {
      ...response,
      reason: member.lastRound ? (member.loss ?? 'the group is rebalancing') : 'first join',
      claimed: subscription.last,
      startedAt,
      joinMs: now() - startedAt,
      coordinator,
      sessionMs: groupConfigOf(request).sessionTimeout,
    }
    // On the leader, kafkajs looks up an assigner by the name of the chosen protocol. This package plans under
    // `stockName` too, so kafkajs is told the name of this package's assignor instead.
    const needsOurName = response.groupProtocol === stockName && response.leaderId === response.memberId
    return needsOurName ? { ...response, groupProtocol: subscription.strategies[0]! } : response
  }

  private async sync(coordinator: Broker, request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }> {
    const { joined, plan } = this
    // The plan is cleared before the request, so that it is not reported with a later round if this SyncGroup fails.
    this.plan = null
    const response = await this.rounds.sync(coordinator, request).catch(error => {
      // kafkajs crashes at the first such error.
      logIfTooLarge(error, 1, this.assignment.reporter)
      throw error
    })
    const told = readAssignment(this.assignment, response.memberAssignment)
    // Several of kafkajs' fetchers can join the same generation, which is only one rebalance to report.
    if (!this.member.confirm(joined, told.assigned)) this.endRound(joined, plan, told)
    // Some group leaders list a topic twice in one assignment, and kafkajs would keep only the second entry. So kafkajs
    // gets the assignment encoded afresh, with the entries of each topic merged.
    return { ...response, memberAssignment: toBuffer(encodeAssignment({ partitions: told.received })) }
  }
}
