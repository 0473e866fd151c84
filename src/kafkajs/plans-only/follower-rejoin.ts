import { isDeepStrictEqual } from 'node:util'
import type { Cluster } from '../../cluster/cluster'
import { isMembershipLost, isRebalancing, typeOf } from '../../cluster/failures'
import type { Broker, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest } from '../../cluster/requests'
import type { Subscription } from '../../group/subscription'
import { stockName } from '../../protocol'

/** Whether kafkajs responds to this error of a group request with another JoinGroup. */
export const causesJoin = (error: unknown): boolean =>
  isRebalancing(error) || isMembershipLost(error) || typeOf(error) === 'NOT_COORDINATOR_FOR_GROUP'

/** A generation that this member has joined as a follower. */
interface Generation {
  readonly joined: JoinGroupResponse
  /** The `planInputsOf` its JoinGroup. */
  readonly planInputs: string
  /** Undefined until its SyncGroup has succeeded. */
  assignment?: Buffer
}

/**
 * Lets a follower join again without a rebalance, if nothing has changed for its group.
 *
 * kafkajs joins again whenever a fetch meets a partition's former leader. Kafka starts no rebalance for a follower that
 * repeats its subscription, but this package's subscription has the member's claims, which change with each generation.
 * So the follower sends a SyncGroup in place of the JoinGroup. If that returns the assignment which the member already
 * has, kafkajs gets the previous JoinGroup response again. After any other response, the JoinGroup is sent.
 */
export class FollowerRejoin {
  /** Null if the next JoinGroup has to be sent. */
  private current: Generation | null = null

  constructor(
    private readonly subscription: Pick<Subscription, 'topics' | 'strategies'>,
    private readonly cluster: Pick<Cluster, 'partitions'>,
  ) {}

  /** Returns a view of the coordinator that follows this rule. */
  wrap(coordinator: Broker): Broker {
    const wrapped: Partial<Broker> = {
      joinGroup: request => this.join(coordinator, request),
      syncGroup: request => this.sync(coordinator, request),
      heartbeat: request => this.watch(request.groupGenerationId, coordinator.heartbeat(request)),
      offsetCommit: request => this.watch(request.groupGenerationId, coordinator.offsetCommit(request)),
    }
    return Object.assign(Object.create(coordinator), wrapped)
  }

  requireJoin(): void {
    this.current = null
  }

  private async join(coordinator: Broker, request: JoinGroupRequest): Promise<JoinGroupResponse> {
    const { current } = this
    const planInputs = this.planInputsOf(request)
    const isUnchanged = current?.planInputs === planInputs && current.joined.memberId === request.memberId
    if (isUnchanged && (await this.isConfirmed(coordinator, request.groupId, current))) return current.joined
    this.requireJoin()
    const joined = await coordinator.joinGroup(request)
    this.current = joined.leaderId === joined.memberId ? null : { joined, planInputs }
    return joined
  }

  /** A heartbeat would not do here, because a coordinator that is still loading accepts every heartbeat. */
  private async isConfirmed(coordinator: Broker, groupId: string, generation: Generation): Promise<boolean> {
    const { generationId, memberId } = generation.joined
    try {
      const { memberAssignment } = await coordinator.syncGroup({ groupId, generationId, memberId, groupAssignment: [] })
      // Another of kafkajs' fetchers may have sent a JoinGroup in the meantime.
      return generation === this.current && isDeepStrictEqual(memberAssignment, generation.assignment)
    } catch (error) {
      this.requireJoin()
      // Without a response, a JoinGroup would only wait for the same broker again, and delay a `disconnect()`.
      if (typeOf(error) === undefined) throw error
      return false
    }
  }

  private async sync(coordinator: Broker, request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }> {
    const { current } = this
    const response = await this.watch(request.generationId, coordinator.syncGroup(request))
    if (current) current.assignment = response.memberAssignment
    return response
  }

  /** Ignores the errors of other generations, in which a handler that has outlasted a round may still commit. */
  private watch<Response>(generationId: number, response: Promise<Response>): Promise<Response> {
    return response.catch(error => {
      if (causesJoin(error) && generationId === this.current?.joined.generationId) this.requireJoin()
      throw error
    })
  }

  /**
   * What calls for a new plan if it changes: the subscriptions of custom assigners, and the partition counts of this
   * member's topics, which the leader may not read.
   */
  private planInputsOf({ groupProtocols }: JoinGroupRequest): string {
    const { topics, strategies } = this.subscription
    const custom = groupProtocols.filter(({ name }) => name !== stockName && !strategies.includes(name))
    return JSON.stringify([custom, topics.map(topic => [topic, this.cluster.partitions(topic).length])])
  }
}
