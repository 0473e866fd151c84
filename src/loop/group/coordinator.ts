import { isFenced, isRebalancing, retriableError } from '../../cluster/failures'
import type {
  Broker,
  GroupConfig,
  GroupDescription,
  GroupProtocol,
  JoinGroupResponse,
  MemberAssignment,
  MemberIdentity,
  MetadataResponse,
} from '../../cluster/requests'
import { isOfInstance } from '../../protocol/member-ids'
import { StickyAssignorError } from '../../support/errors'
import { maxDelayMs, now } from '../../support/timing'
import { CoordinatorConnections, disconnected } from './coordinator-connections'
import { leaseOf } from './lease'

/** Sends the requests of a member to the group coordinator. Holds this member's ids and generation. */
export class Coordinator extends CoordinatorConnections {
  /** This member's id. While it is empty, a JoinGroup asks for a new one. */
  memberId = ''
  /** The generation id from the last JoinGroup response; -1 while this consumer is not a member. */
  generation = -1
  /** The LeaveGroup in flight, if any. `memberId` is empty meanwhile, although the member may still be in the group. */
  pendingLeave: Promise<void> | undefined
  /**
   * True from sending a JoinGroup until a JoinGroup succeeds. During that time, the coordinator may have put this
   * member into a generation that is newer than `generation`.
   */
  hasUnansweredJoin = false
  /** When the last acknowledged heartbeat was sent, by `now()`. The member counts its session timeout from then. */
  lastContact = 0
  /** The same moment as `lastContact`, by `Date.now()`. */
  private lastContactDate = 0
  /** How long to wait for a JoinGroup or SyncGroup response before sending the request again: half of `leaseOf()`. */
  private repeatAfterMs = maxDelayMs
  private sessionMs = maxDelayMs

  get identity(): MemberIdentity {
    return { groupId: this.groupId, memberId: this.memberId, groupGenerationId: this.generation }
  }

  /**
   * The ms since `lastContact`, by the monotonic clock or the wall clock, whichever shows more. Neither is enough
   * alone: the monotonic clock stops while the machine is suspended, and the wall clock may be set back.
   */
  get silenceMs(): number {
    return Math.max(now() - this.lastContact, Date.now() - this.lastContactDate)
  }

  private noteContact(at: number, date: number): void {
    if (at < this.lastContact) return
    this.lastContact = at
    this.lastContactDate = date
  }

  async joinGroup(config: GroupConfig, groupProtocols: GroupProtocol[]): Promise<JoinGroupResponse> {
    const send = () => this.sendJoinGroup(config, groupProtocols)
    const response = (await send()) ?? (await send())
    if (!response) throw retriableError('The coordinator does not accept the member id that it has issued')
    return response
  }

  /** Sends one JoinGroup. Resolves with null if the coordinator has only issued a `memberId` to join with (KIP-394). */
  async sendJoinGroup(config: GroupConfig, groupProtocols: GroupProtocol[]): Promise<JoinGroupResponse | null> {
    // The id is read now, and not once the socket is open. If the member has left by then, a JoinGroup without an id
    // would announce a new member, and the rebalance would wait a whole session timeout for it.
    const request = { ...config, memberId: this.memberId, groupProtocols }
    this.repeatAfterMs = leaseOf(config) / 2
    this.sessionMs = config.sessionTimeout
    this.hasUnansweredJoin = true
    try {
      const response = await this.sendInRound(broker => broker.joinGroup(request))
      this.hasUnansweredJoin = false
      // The first JoinGroup response starts the session. Later ones do not update `lastContact`, because they prove
      // nothing: a response may have waited unread in the socket while this process was frozen and its session expired.
      if (this.generation < 0) this.noteContact(now(), Date.now())
      // Only the leader gets the member list, and by then every member has sent all of its protocols. That
      // restores what a reload has lost.
      if (response.members.length > 0) this.mayHaveReloaded = false
      this.memberId = response.memberId
      this.generation = response.generationId
      // When a static leader restarts within its session, the response still names its previous member id as the
      // leader. Replace that id with the new one, so that this member knows that it is the leader.
      if (response.members.length === 0 && this.instanceId && isOfInstance(response.leaderId, this.instanceId))
        response.leaderId = response.memberId
      return response
    } catch (error) {
      // A MEMBER_ID_REQUIRED error carries a new member id. Store it for this retry and all later ones, because the
      // coordinator delays the rebalance until a member has joined with that id.
      const { memberId } = error as { memberId?: string }
      if (!memberId || this.isClosed) throw error
      this.memberId = memberId
      return null
    }
  }

  async syncGroup(groupAssignment: MemberAssignment[]): Promise<Buffer> {
    const { groupId, memberId, generation: generationId } = this
    const request = { groupId, generationId, memberId, groupAssignment }
    return (await this.sendInRound(broker => broker.syncGroup(request))).memberAssignment
  }

  private sendInRound<Response>(request: (broker: Broker) => Promise<Response>): Promise<Response> {
    // Before KIP-394, a broker would take a repeated JoinGroup without a member id for an additional member.
    const repeatAfterMs = ({ issuesMemberIds }: Broker) =>
      this.memberId || issuesMemberIds ? this.repeatAfterMs : maxDelayMs
    return this.unlessFenced(this.sendUntilAnswered(request, repeatAfterMs))
  }

  async heartbeat(): Promise<void> {
    const sentAt = [now(), Date.now()] as const
    try {
      await this.unlessFenced(this.sendHeartbeat(broker => broker.heartbeat(this.identity)))
    } catch (error) {
      if (isRebalancing(error)) this.noteContact(...sentAt)
      throw error
    }
    // This member was silent for longer than its session timeout, and the coordinator still knows it. That is possible
    // only if the coordinator has reloaded the group.
    if (sentAt[0] - this.lastContact > this.sessionMs) this.mayHaveReloaded = true
    this.noteContact(...sentAt)
  }

  /** Sends LeaveGroup, with retries. Without a member id, it removes the static member that has `instanceId`. */
  leaveGroup(): Promise<void> {
    const leaving = this.sendLeaveGroup().finally(() => {
      if (this.pendingLeave === leaving) this.pendingLeave = undefined
    })
    this.pendingLeave = leaving
    return leaving
  }

  /**
   * Clears `memberId` first, so that a JoinGroup that is sent meanwhile gets a new member id. Otherwise a delayed
   * LeaveGroup could remove the member that has just rejoined.
   */
  private async sendLeaveGroup(): Promise<void> {
    const { groupId, memberId } = this
    this.memberId = ''
    try {
      await this.sendWithRetries(broker => broker.leaveGroup({ groupId, memberId }))
      // A JoinGroup response that arrived during the LeaveGroup may have stored the old member id again.
      if (this.memberId === memberId) this.memberId = ''
    } catch (error) {
      this.memberId ||= memberId
      throw error
    }
  }

  /** Requests the metadata of `topics`, and retries transient failures. Never creates a topic. */
  metadata(topics: string[]): Promise<MetadataResponse> {
    return this.sendWithRetries(broker => broker.metadata(topics))
  }

  /** Sends DescribeGroups for this group, with `sendOptional`. */
  async describeGroup(): Promise<GroupDescription | undefined> {
    return (await this.sendOptional(broker => broker.describeGroups({ groupIds: [this.groupId] }))).groups[0]
  }

  /** Sends LeaveGroup for another member, with `sendOptional`. */
  async removeMember(memberId: string): Promise<void> {
    await this.sendOptional(broker => broker.leaveGroup({ groupId: this.groupId, memberId }))
  }

  override send<Response>(request: (broker: Broker) => Promise<Response>): Promise<Response> {
    return this.unlessFenced(super.send(request))
  }

  private unlessFenced<Response>(response: Promise<Response>): Promise<Response> {
    const { memberId, instanceId } = this
    if (!instanceId) return response
    return response.catch(error => {
      // FENCED_INSTANCE_ID normally means that another process uses this instance id, which is fatal. But if `memberId`
      // has changed meanwhile, the request merely carried this member's own previous id, and can be retried.
      if (isFenced(error)) throw memberId === this.memberId ? this.fenced() : disconnected()
      throw error
    })
  }

  private fenced(): Error {
    const error = new StickyAssignorError(
      'STICKY_ERR_FENCED_INSTANCE_ID',
      'groupInstanceId',
      `Another consumer has joined the group ${this.groupId} with groupInstanceId ${this.instanceId}; this one has ended`,
    )
    return Object.assign(error, { type: 'FENCED_INSTANCE_ID' })
  }
}
