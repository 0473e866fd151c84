import { isDeepStrictEqual } from 'node:util'
import type { GroupPlan } from '../assignment/leader'
import { acceptPlan, type JoinedRound, keepAssignment, readAssignment, reportRound } from '../assignment/round-end'
import { holdsPartitions, strategyOf, toBuffer } from '../assignment/subscription'
import { checkSubscription } from '../assignment/units'
import {
  isInconsistentProtocol,
  isMembershipLost,
  isRebalancing,
  refusedWith,
  retriableError,
  typeOf,
} from '../cluster/failures'
import type {
  Broker,
  GroupMember,
  GroupProtocol,
  JoinGroupRequest,
  JoinGroupResponse,
  MemberIdentity,
  SyncGroupRequest,
} from '../cluster/requests'
import { groupConfigOf } from '../kafkajs/settings'
import { callbackTimeoutOf, type PartitionsChange } from '../loop/group/callbacks'
import type { Group } from '../loop/group/group'
import { metadataOn } from '../loop/sockets/request-adapters'
import { namesOf, sizeOf } from '../planner/partition-lists'
import { encodeAssignment, type PartitionList, stockName } from '../protocol'
import { unknownTimes } from '../report/finished-rebalance'
import type { Round } from '../report/reporter'
import type { MemberState } from '../report/status'
import { now } from '../support/timing'
import type { FetchGate } from './fetch-gate'
import { Session } from './session'

/** Whether kafkajs responds to this error of a group request with another JoinGroup. */
const causesJoin = (error: unknown): boolean =>
  isRebalancing(error) || isMembershipLost(error) || typeOf(error) === 'NOT_COORDINATOR_FOR_GROUP'

/** Whether a JoinGroup and its SyncGroup have only confirmed the outcome of an earlier `round`. */
const repeats = (round: Round, { generationId, memberId, leaderId }: JoinedRound, assigned: PartitionList[]): boolean =>
  round.generation === generationId &&
  round.memberId === memberId &&
  round.leaderId === leaderId &&
  isDeepStrictEqual(round.assigned, assigned)

export interface KafkaJSLoopListener {
  /** Called whenever kafkajs joins, with the protocols of `partitionAssigners` in their order. */
  joining(protocols: readonly GroupProtocol[]): void
  /** Called if the group's members have none of those protocols in common with this one. */
  refused(protocols: readonly GroupProtocol[]): void
  /** Called whenever a SyncGroup has succeeded. */
  synced(): void
  /** Called when the consumer has joined its group for the first time since it was started or restarted. */
  started(): void
  /** Called when the consumer stops or crashes. */
  ended(): void
}

/**
 * The member of a consumer whose consume loop this package does not take over (see docs/operations.md). kafkajs then
 * joins, fetches and commits by itself. This class observes kafkajs' group requests, so that the member can still claim
 * its partitions in the next round, and the application still gets its partition callbacks and rebalance reports.
 */
export class KafkaJSLoopMember {
  state: MemberState = 'stopped'
  /** When the member entered its `state`, by `now()`; 0 before it has started. */
  since = 0
  /** Null until the first round of each run. */
  lastRound: Round | null = null
  /** The `sessionTimeout` of the last JoinGroup; 0 before the first. */
  sessionMs = 0
  private session: Session | null = null
  /** Why the membership was lost since the last round; null if it was not. */
  private loss: string | null = null
  private joined!: JoinedRound & { coordinator: Broker; callbackMs: number }
  private plan: GroupPlan | null = null
  /** The current assignment, and whether it was passed to `onPartitionsAssigned`. Null once it has been released. */
  private owned: { readonly change: PartitionsChange; isAnnounced: boolean } | null = null
  /**
   * True from each JoinGroup until it is clear that kafkajs carries on without completing that round. If a JoinGroup
   * gets no response, the coordinator may still have received it, and may complete the round. Only the response to the
   * next heartbeat shows whether it has.
   */
  private mayBeRebalancing = false

  constructor(
    private readonly group: Group,
    private readonly gate: FetchGate,
    private readonly listener: KafkaJSLoopListener,
  ) {}

  /** Returns a view of kafkajs' broker object for the coordinator, whose group requests pass through this class. */
  observe(coordinator: Broker): Broker {
    const observed: Partial<Broker> = {
      joinGroup: request => this.gate.closeDuring(this.join(coordinator, request).catch(this.noteLoss)),
      syncGroup: request => this.gate.closeDuring(this.sync(coordinator, request).catch(this.noteLoss)),
      heartbeat: request => this.heartbeat(coordinator, request),
      offsetCommit: request => this.watch(request, coordinator.offsetCommit(request)),
      leaveGroup: async request => {
        const revoked = sizeOf(this.assigned)
        await this.end()
        await coordinator.leaveGroup(request).catch(error => {
          this.group.reporter.left(revoked, { error })
          throw error
        })
        this.group.reporter.left(revoked)
      },
    }
    return Object.assign(Object.create(coordinator), observed)
  }

  /** Ends a member for which kafkajs has sent no LeaveGroup, as after a crash in a round. */
  async disconnect(): Promise<void> {
    await this.end()
    this.group.reporter.ended()
  }

  /** Computes the assignments. kafkajs calls this on the group leader if one of this package's assigners is chosen. */
  async assign(members: readonly GroupMember[]) {
    const { cluster, coordinator, leader } = this.group
    const { groupProtocol, generationId } = this.joined
    // Even under kafkajs' default protocol, members that use this package may keep consuming during a rebalance. The
    // plan must then be cooperative, so that no partition gets a new owner while the old owner still reads it.
    const strategy =
      groupProtocol === stockName && members.some(holdsPartitions) ? 'cooperative-sticky' : strategyOf(groupProtocol)
    // The plan needs the metadata of all members' topics. They are requested on kafkajs' connection. `cluster` and
    // `coordinator` open connections of their own only if that connection breaks.
    cluster.open([])
    coordinator.open(null)
    const previous = this.lastRound ?? { protocol: groupProtocol }
    const round = { generation: generationId, via: metadataOn(this.joined.coordinator) }
    const planning = leader.plan(strategy, members, previous, round).finally(() => this.closeConnections())
    this.plan = await this.gate.closeDuring(planning)
    // After an error of this type kafkajs joins again. No SyncGroup is sent, so all members keep their claims.
    if (!this.plan)
      throw Object.assign(retriableError('Computing the assignment failed'), { type: 'REBALANCE_IN_PROGRESS' })
    return this.plan.assignments
  }

  private async join(coordinator: Broker, request: JoinGroupRequest): Promise<JoinGroupResponse> {
    const { subscription } = this.group
    checkSubscription(subscription.coPartitioned, subscription.topics)
    this.listener.joining(request.groupProtocols)
    // An empty member id means that kafkajs has got UNKNOWN_MEMBER_ID, perhaps on a connection that is not observed.
    if (this.lastRound && request.memberId === '') this.loss = refusedWith('UNKNOWN_MEMBER_ID')
    this.mayBeRebalancing = true
    this.gate.closeForRound(() => this.resume())
    await this.release('joining')
    // Also offer the protocol of kafkajs' default assigner, `stockName`. The other members may run stock kafkajs, and
    // the coordinator admits a member only if it has a protocol in common with them. If the consumer lists that
    // assigner itself, the assigner's subscription is replaced, because it lacks this member's claims.
    const offered = [...request.groupProtocols, subscription.encodeFor(stockName)]
    const groupProtocols = [...new Map(offered.map(each => [each.name, each])).values()]
    const startedAt = now()
    const response = await coordinator.joinGroup({ ...request, groupProtocols }).catch(error => {
      if (isInconsistentProtocol(error)) this.listener.refused(request.groupProtocols)
      const hasNoResponse = typeOf(error) === undefined
      this.mayBeRebalancing = hasNoResponse || causesJoin(error)
      throw error
    })
    const config = groupConfigOf(request)
    this.sessionMs = config.sessionTimeout
    this.joined = {
      ...response,
      reason: this.lastRound ? (this.loss ?? 'the group is rebalancing') : 'first join',
      claimed: subscription.last,
      startedAt,
      joinMs: now() - startedAt,
      coordinator,
      callbackMs: callbackTimeoutOf(config),
    }
    // On the leader, kafkajs looks up an assigner by the name of the chosen protocol. This package plans under
    // `stockName` too, so kafkajs is told the name of this package's assignor instead.
    const needsOurName = response.groupProtocol === stockName && response.leaderId === response.memberId
    return needsOurName ? { ...response, groupProtocol: subscription.strategies[0]! } : response
  }

  private async sync(coordinator: Broker, request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }> {
    const { group, joined, plan, lastRound: previous } = this
    // The plan is cleared before the request, so that it is not reported with a later round if this SyncGroup fails.
    this.plan = null
    const response = await coordinator.syncGroup(request).catch(error => {
      this.mayBeRebalancing = causesJoin(error)
      throw error
    })
    this.listener.synced()
    // If two of kafkajs' fetchers have joined at the same time, this assignment replaces the one that the first has
    // received. The release is not awaited, so that kafkajs applies the assignments in the order of the responses.
    if (this.owned) this.group.inBackground(() => this.release('joining'))
    const { received, assigned } = readAssignment(group, response.memberAssignment)
    const { lastRound } = this
    // Fetchers that have joined the same generation have only one rebalance to report. Each still needs the call of
    // `onPartitionsAssigned`, because kafkajs goes back to the committed offsets after each SyncGroup.
    if (lastRound && !this.loss && repeats(lastRound, joined, assigned)) this.own(lastRound)
    else this.endRound(joined, plan, previous, assigned)
    // Some group leaders list a topic twice in one assignment, and kafkajs would keep only the second entry. So kafkajs
    // gets the assignment encoded afresh, with the entries of each topic merged.
    return { ...response, memberAssignment: toBuffer(encodeAssignment({ partitions: received })) }
  }

  private endRound(joined: JoinedRound, plan: GroupPlan | null, previous: Round | null, assigned: PartitionList[]) {
    const { group } = this
    // kafkajs consumes for seconds between two heartbeats, and joins only after its handlers have returned. So its
    // requests show neither when the rebalance began, nor when the partitions were last read.
    const synced = acceptPlan(group, joined, plan, unknownTimes)
    const afterLoss = this.loss !== null
    const round = keepAssignment(group, {
      joined,
      synced,
      previous,
      assigned,
      isCooperative: false,
      isKafkaJSLoop: true,
      afterLoss,
    })
    this.lastRound = round
    this.session = new Session(round.generation, this.sessionMs)
    this.loss = null
    if (!previous) this.listener.started()
    this.own(round)
    reportRound(group, round)
  }

  private async heartbeat(coordinator: Broker, request: MemberIdentity) {
    const response = this.watch(request, coordinator.heartbeat(request))
    // A heartbeat that is sent during a JoinGroup shares its connection, and fails with it.
    if (!this.gate.isInRound) {
      const willJoin = await response.then(() => false, causesJoin)
      if (!this.gate.isInRound) this.mayBeRebalancing = willJoin
    }
    return response
  }

  /**
   * Called when kafkajs fetches again after a failed round. kafkajs then reads its previous assignment, so
   * `onPartitionsAssigned` is called for that assignment again.
   *
   * The callback is not called if other members may own those partitions by now, because it could take their locks. In
   * that case fetches wait only for an earlier call that is still running, and that may still seek. They do not wait
   * for a new round, because kafkajs may never join again by itself, and forcing a round would use up its retries.
   */
  private resume(): void {
    const previous = this.loss || this.session?.loss ? null : this.lastRound
    // Keep the gate closed until a heartbeat shows whether the round goes on. A member that has lost its membership
    // does not wait for that, because kafkajs may send no further heartbeat.
    if (previous && this.mayBeRebalancing) return
    if (previous && previous.generation === this.joined.generationId) this.own(previous)
    else this.gate.closeUntil(() => this.earlierCalls(this.lastRound?.assigned ?? []))
  }

  private own({ memberId, generation, assigned: partitions }: Round): void {
    const owned = (this.owned = { change: { memberId, generation, partitions }, isAnnounced: false })
    this.enter('consuming')
    this.gate.closeUntil(() => this.accept(owned))
  }

  private readonly watch: Session['watch'] = (request, response) => this.session?.watch(request, response) ?? response

  private readonly noteLoss = (error: unknown): never => {
    if (isMembershipLost(error)) this.loss = refusedWith(typeOf(error))
    throw error
  }

  private end(): Promise<void> {
    this.closeConnections()
    this.listener.ended()
    this.gate.reset()
    const released = this.release('stopped')
    this.lastRound = this.session = this.loss = null
    return released
  }

  private closeConnections(): void {
    this.group.coordinator.close()
    this.group.cluster.close()
  }

  /** Calls `onPartitionsAssigned`, and settles as it does. An assignment that has ended by then is not passed to it. */
  private async accept(owned: NonNullable<typeof this.owned>): Promise<void> {
    const { change } = owned
    await this.earlierCalls(change.partitions)
    await this.group.callbacks.assigned(this.joined.callbackMs, () => {
      owned.isAnnounced = owned === this.owned
      return owned.isAnnounced ? change : { ...change, partitions: [] }
    })
  }

  /** Resolves when the calls of `onPartitionsAssigned` that are running for these partitions have ended. */
  private async earlierCalls(partitions: readonly PartitionList[]): Promise<void> {
    const calls = namesOf(partitions).flatMap(name => this.group.assignedCalls.earlierCall(name) ?? [])
    for (const call of calls) await call
  }

  private async release(next: MemberState): Promise<void> {
    const { owned } = this
    this.owned = null
    this.enter(next)
    if (!owned) return
    this.loss ??= this.session!.loss
    const held = sizeOf(owned.change.partitions)
    if (this.loss && held > 0) this.group.reporter.lost(this.loss, held)
    if (!owned.isAnnounced) return
    const callback = this.loss ? 'onPartitionsLost' : 'onPartitionsRevoked'
    await this.group.callbacks.partitions(callback, this.joined.callbackMs, () => owned.change)
  }

  private enter(state: MemberState): void {
    if (state === this.state) return
    this.state = state
    this.since = now()
  }

  get assigned(): readonly PartitionList[] {
    return this.owned?.change.partitions ?? []
  }
}
