import { isMembershipLost, retriableError } from '../../cluster/failures'
import type { Broker, GroupMember, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest } from '../../cluster/requests'
import { callbackTimeoutOf, type PartitionsChange } from '../../group/callbacks'
import { type GroupPlan, noPlan } from '../../group/leader/leader'
import type { Group } from '../../group/membership'
import { holdsPartitions, strategyOf, toBuffer } from '../../group/subscription'
import { checkSubscription, reportSplitUnit } from '../../group/units'
import { namesOf, sizeOf } from '../../partition-lists'
import { decodeAssignment, encodeAssignment, type PartitionList, stockName } from '../../protocol'
import { dateOf, now } from '../../timing'
import type { KafkaJSCluster } from '../internals'
import { groupConfigOf } from '../settings'
import { metadataOn } from '../sockets/request-adapters'
import { FetchGate } from './fetch-gate'

type State = 'out' | 'joining' | 'consuming'

const planAgain = () => Object.assign(retriableError('Planning failed'), { type: 'REBALANCE_IN_PROGRESS' })

/**
 * The fallback for a consumer that this package does not take over (see "Falling back" in docs/operations.md). kafkajs
 * then joins, fetches and commits by itself. This class observes kafkajs' group requests, so that the member can still
 * claim its partitions in the next round, and the service still gets its partition callbacks and rebalance reports.
 */
export class PlansOnlyMember {
  private state: State = 'out'
  private since = 0
  private wasLost = false
  private hasJoined = false
  /** The leader of this member's last round; empty before its first. */
  private leaderId = ''
  private splitUnit: string | null = null
  private joined!: JoinGroupResponse & { startedAt: number; joinMs: number; callbackMs: number }
  private plan: GroupPlan | null = null
  /** True from a plan that failed until the next JoinGroup, which a rejected heartbeat makes kafkajs send. */
  private mustPlanAgain = false
  private readonly gate = new FetchGate()
  /** The current assignment, and whether `onPartitionsAssigned` has told the service of it; null once it is released. */
  private owned: { readonly change: PartitionsChange; isAnnounced: boolean } | null = null

  constructor(
    private readonly group: Group,
    private readonly onJoin: () => void,
  ) {}

  /**
   * Hooks into kafkajs' cluster object, so that this class sees kafkajs' group requests, fetches and disconnect.
   * @param ownCoordinator gives the broker for `consumer.describeGroup()` if this package runs the consumer, else null
   */
  install(cluster: KafkaJSCluster, ownCoordinator: () => Pick<Broker, 'describeGroups'> | null): void {
    this.gate.install(cluster)
    const find = cluster.findGroupCoordinator.bind(cluster)
    cluster.findGroupCoordinator = async options => {
      const own = ownCoordinator()
      if (own) return own as Broker
      const coordinator = await find(options)
      if (cluster.brokerPool?.metadata) this.group.cluster.update(cluster.brokerPool.metadata)
      return this.observe(coordinator)
    }
    const disconnect = cluster.disconnect.bind(cluster)
    cluster.disconnect = async () => {
      if (this.state !== 'out') await this.end()
      await disconnect()
    }
  }

  /** The fields of the assignor's `status()` that differ while kafkajs itself is joining or consuming. Else empty. */
  status() {
    const { state } = this
    if (state === 'out') return {}
    return {
      state,
      reason: state,
      since: dateOf(this.since),
      partitions: sizeOf(this.assigned),
      ready: this.hasJoined,
      ...(this.splitUnit && { healthy: false, reason: this.splitUnit }),
    }
  }

  /** Computes the assignments. kafkajs calls this on the group leader if one of this package's assigners is chosen. */
  async assign(members: readonly GroupMember[]) {
    const { cluster, coordinator, leader } = this.group
    const { groupProtocol } = this.joined
    // Even under stock kafkajs' protocol, members that use this package may keep consuming during a rebalance. The plan
    // must then be cooperative, so that no partition gets a new owner while the old one still reads it.
    const strategy =
      groupProtocol === stockName && members.some(holdsPartitions) ? 'cooperative-sticky' : strategyOf(groupProtocol)
    // The plan needs the metadata of all members' topics. These connect only if kafkajs' connection breaks meanwhile.
    cluster.open([])
    coordinator.open(null)
    const previous = { leaderId: this.leaderId, protocol: groupProtocol }
    this.plan = await leader.plan(strategy, members, previous).finally(() => this.closeConnections())
    // An exception would end the consumer. So without a plan nobody gets a partition, until the next round.
    this.mustPlanAgain = !this.plan
    return (this.plan ?? noPlan(members)).assignments
  }

  observe(coordinator: Broker): Broker {
    const observed: Partial<Broker> = {
      joinGroup: request => this.join(coordinator, request).catch(this.noteLoss),
      syncGroup: request => this.sync(coordinator, request).catch(this.noteLoss),
      heartbeat: request =>
        this.mustPlanAgain ? Promise.reject(planAgain()) : coordinator.heartbeat(request).catch(this.noteLoss),
      leaveGroup: async request => {
        const gaveUp = sizeOf(this.assigned)
        await this.end()
        await coordinator.leaveGroup(request).catch(error => {
          this.group.reporter.left(gaveUp, { error })
          throw error
        })
        this.group.reporter.left(gaveUp)
      },
    }
    return Object.assign(Object.create(coordinator), observed)
  }

  private async join(coordinator: Broker, request: JoinGroupRequest): Promise<JoinGroupResponse> {
    const { subscription } = this.group
    checkSubscription(subscription.coPartitioned, subscription.topics)
    this.onJoin()
    this.group.topics.shared = metadataOn(coordinator)
    this.mustPlanAgain = false
    await this.release('joining')
    // Also offer the protocol of stock kafkajs' default assigner, `stockName`. The other members may run stock kafkajs,
    // and the coordinator admits a member only if it has a protocol in common with them.
    const added = request.groupProtocols.some(({ name }) => name === stockName)
      ? []
      : [subscription.encodeFor(stockName)]
    const startedAt = now()
    const response = await coordinator.joinGroup({ ...request, groupProtocols: [...request.groupProtocols, ...added] })
    const callbackMs = callbackTimeoutOf(groupConfigOf(request))
    this.joined = { ...response, startedAt, joinMs: now() - startedAt, callbackMs }
    // On the leader, kafkajs looks up an assigner by the name of the chosen protocol. If `stockName` was added above,
    // kafkajs has no assigner of that name and would fail. So it is told the name of this package's assignor instead.
    const needsOurName = response.groupProtocol === added[0]?.name && response.leaderId === response.memberId
    return needsOurName ? { ...response, groupProtocol: subscription.strategies[0]! } : response
  }

  private async sync(coordinator: Broker, request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }> {
    const { subscription, reporter, callbacks, leader } = this.group
    const { plan } = this
    // The plan is cleared before the request, so that it is not reported with a later round if this SyncGroup fails.
    this.plan = null
    const response = await coordinator.syncGroup(request)
    const { partitions } = decodeAssignment(response.memberAssignment)
    const { startedAt, joinMs, memberId, leaderId, groupProtocol } = this.joined
    const synced = reporter.synced({
      generation: request.generationId,
      protocol: groupProtocol,
      reason: this.leaderId ? 'the group is rebalancing' : 'first join',
      stableAt: 0,
      startedAt,
      plan: plan?.report ?? null,
    })
    const report = reporter.rebalanced({
      ...synced,
      memberId,
      leaderId,
      isCooperative: false,
      durationMs: now() - startedAt,
      joinMs,
      callbackMs: callbacks.takeSpentMs(),
      afterLoss: this.wasLost,
      before: subscription.last?.partitions ?? [],
      assigned: partitions,
      gains: this.group.gains.count(groupProtocol, partitions),
    })
    callbacks.rebalanced(report)
    if (plan) plan.accepted()
    else leader.follow()
    subscription.rememberAssignment(request.generationId, partitions)
    this.splitUnit = reportSplitUnit(subscription.coPartitioned, partitions, this.group)
    this.wasLost = false
    this.hasJoined = true
    this.leaderId = leaderId
    this.enter('consuming')
    const owned = { change: { memberId, generation: request.generationId, partitions }, isAnnounced: false }
    this.owned = owned
    this.gate.closeUntil(() => this.accept(owned))
    // Some group leaders list a topic twice in one assignment, and kafkajs would keep only the second entry. So kafkajs
    // gets the assignment encoded afresh, with the entries of each topic merged.
    return { ...response, memberAssignment: toBuffer(encodeAssignment({ partitions })) }
  }

  private readonly noteLoss = (error: unknown): never => {
    this.wasLost ||= isMembershipLost(error)
    throw error
  }

  private end(): Promise<void> {
    this.hasJoined = false
    this.leaderId = ''
    this.group.topics.shared = undefined
    this.closeConnections()
    return this.release('out')
  }

  private closeConnections(): void {
    this.group.coordinator.close()
    this.group.cluster.close()
  }

  /** Settles as `onPartitionsAssigned` does. The service does not hear of an assignment that ends before the call. */
  private async accept(owned: NonNullable<typeof this.owned>): Promise<void> {
    const { callbacks, assignedCalls } = this.group
    const { change } = owned
    for (const earlierCall of namesOf(change.partitions).flatMap(name => assignedCalls.earlierCall(name) ?? []))
      await earlierCall
    await callbacks.assigned(this.joined.callbackMs, () => {
      owned.isAnnounced = owned === this.owned
      return owned.isAnnounced ? change : { ...change, partitions: [] }
    })
  }

  private async release(next: State): Promise<void> {
    const { owned } = this
    this.owned = null
    this.enter(next)
    this.gate.open()
    if (!owned?.isAnnounced) return
    const callback = this.wasLost ? 'onPartitionsLost' : 'onPartitionsRevoked'
    await this.group.callbacks.partitions(callback, this.joined.callbackMs, () => owned.change)
  }

  private enter(state: State): void {
    this.state = state
    this.since = now()
  }

  get assigned(): readonly PartitionList[] {
    return this.owned?.change.partitions ?? []
  }
}
