import { type Cluster, keyOf } from '../cluster/cluster'
import { backoffMs, connectionClosed, isFenced, isRebalancing, isTransient, kindOf, typeOf } from '../cluster/failures'
import type {
  Address,
  Broker,
  Connection,
  GroupConfig,
  GroupDescription,
  GroupProtocol,
  JoinGroupResponse,
  MemberAssignment,
  MemberIdentity,
} from '../cluster/requests'
import { StickyAssignorError } from '../errors'
import { Condition, whileOverdue } from '../timing'

/** The member id and instance id of a JoinGroup that is meant to be refused: see protocol-probe.ts. */
export const probeId = 'sticky-assignor-probe'
/** While a response is later than this, other brokers are asked whether the coordinator has moved. */
const overdueMs = 1000
/** How often the coordinator is checked for life while a JoinGroup or SyncGroup waits there. */
const livenessMs = 3000
/** The join socket is replaced after this idle time: a JoinGroup on a dead socket would seem to be waiting for the group. */
const joinIdleMs = 2000

/** JoinGroup and SyncGroup wait for the whole group, so they use `join`. Heartbeats and commits use `main`. */
interface Connections {
  readonly address: Address
  readonly main: Connection
  join: Connection
}

/** The group's coordinator: finds it, sends requests to it, and holds this member's ids and generation. */
export class Coordinator {
  /** Set by each JoinGroup response, even MEMBER_ID_REQUIRED: the group waits for every id that it has issued. */
  memberId = ''
  /** `group.instance.id` of a static member (KIP-345). */
  instanceId: string | null = null
  /** From the last JoinGroup response; -1 without a membership. */
  generation = -1
  /** When the last acknowledged heartbeat was sent, by `Date.now()`: the session counts from there. */
  lastContact = 0
  /** Set at each transient failure: the coordinator may have reloaded the group from its log. The protocol probe clears it. */
  mayHaveReloaded = false
  /** The last error of a request. The command-line tools print it when they time out. */
  lastFailure: unknown = null
  private connections: Connections | null = null
  /** The coordinator has to be looked up before the next request. */
  private needsLookup = true
  private lookup: Promise<void> | null = null
  private isClosed = true
  private readonly closing = new Condition()

  constructor(
    private readonly cluster: Cluster,
    readonly groupId: string,
  ) {}

  get identity(): MemberIdentity {
    return { groupId: this.groupId, memberId: this.memberId, groupGenerationId: this.generation }
  }

  open(instanceId: string | null): void {
    this.isClosed = false
    this.instanceId = instanceId
  }

  /** Rejects the requests in flight, and all further ones until `open()`. */
  close(): void {
    this.isClosed = true
    this.disconnect()
    this.closing.notify()
  }

  /** Abandons the JoinGroup or SyncGroup in flight. The connection for commits and heartbeats stays open. */
  abortJoin(): void {
    if (!this.connections) return
    this.connections.join.close()
    this.connections.join = this.connect(this.connections.address, 'join')
  }

  /** Rejects the requests in flight. The next request connects again. */
  private disconnect(): void {
    this.connections?.main.close()
    this.connections?.join.close()
    this.connections = null
    this.needsLookup = true
  }

  async joinGroup(config: GroupConfig, groupProtocols: GroupProtocol[]): Promise<JoinGroupResponse> {
    try {
      const response = await this.send(
        broker => broker.joinGroup({ ...config, memberId: this.memberId, groupProtocols }),
        'join',
      )
      // Only the first join counts as contact: a later response may have lain unread while this process was frozen.
      if (this.generation < 0) this.lastContact = Date.now()
      this.memberId = response.memberId
      this.generation = response.generationId
      // A static leader that restarts gets its previous member id as the leader's.
      if (response.members.length === 0 && this.instanceId && isOfInstance(response.leaderId, this.instanceId))
        response.leaderId = response.memberId
      return response
    } catch (error) {
      // MEMBER_ID_REQUIRED carries the id to join with.
      const { memberId } = error as { memberId?: string }
      if (!memberId || this.isClosed) throw error
      this.memberId = memberId
      return this.joinGroup(config, groupProtocols)
    }
  }

  async syncGroup(groupAssignment: MemberAssignment[]): Promise<Buffer> {
    const { groupId, memberId, generation: generationId } = this
    const request = { groupId, generationId, memberId, groupAssignment }
    return (await this.send(broker => broker.syncGroup(request), 'join')).memberAssignment
  }

  async heartbeat(): Promise<void> {
    const sentAt = Date.now()
    try {
      await this.send(broker => broker.heartbeat(this.identity))
    } catch (error) {
      if (isRebalancing(error)) this.lastContact = Math.max(this.lastContact, sentAt)
      throw error
    }
    this.lastContact = Math.max(this.lastContact, sentAt)
  }

  /**
   * Sends LeaveGroup, and retries it while `mayRetry()` is true. Forgets the member id first, so that a JoinGroup that is sent
   * meanwhile gets a new id, which the late LeaveGroup cannot remove.
   */
  async leaveGroup(mayRetry?: () => boolean): Promise<void> {
    const { groupId, memberId } = this
    this.memberId = ''
    try {
      await this.sendWithRetries(broker => broker.leaveGroup({ groupId, memberId }), mayRetry)
      // The response to an earlier JoinGroup may have brought the id back.
      if (this.memberId === memberId) this.memberId = ''
    } catch (error) {
      this.memberId ||= memberId
      throw error
    }
  }

  async describeGroup(): Promise<GroupDescription | undefined> {
    return (await this.send(broker => broker.describeGroups({ groupIds: [this.groupId] }))).groups[0]
  }

  /** Retries transient failures until `close()` is called or `mayRetry()` is false. */
  async sendWithRetries<Response>(
    request: (broker: Broker) => Promise<Response>,
    mayRetry = () => true,
  ): Promise<Response> {
    for (let failures = 1; ; failures++) {
      try {
        return await this.send(request)
      } catch (error) {
        if (!isTransient(error) || this.isClosed || !mayRetry()) throw error
        await this.sleep(backoffMs(failures))
      }
    }
  }

  /** Waits for `ms`, or until `close()` is called. */
  async sleep(ms: number): Promise<void> {
    if (!this.isClosed) await this.closing.wait(ms)
  }

  /** Sends a request to the coordinator, without retries. Looks the coordinator up first if needed. */
  async send<Response>(
    request: (broker: Broker) => Promise<Response>,
    on: 'main' | 'join' = 'main',
  ): Promise<Response> {
    const { memberId } = this
    let used: Connection | undefined
    try {
      if (this.needsLookup && !this.isClosed) await this.find()
      used = this.connections?.[on]
      if (!used) throw disconnected()
      const response = used.send(request)
      return await (on === 'main'
        ? whileOverdue(response, { dueMs: overdueMs }, () => this.find().catch(() => {}))
        : whileOverdue(response, { dueMs: livenessMs }, () => this.send(this.findCoordinator).catch(() => {})))
    } catch (error) {
      // An error from a connection that this member has replaced itself says nothing about the coordinator.
      const wasReplaced = used && used !== this.connections?.[on]
      if (!wasReplaced) this.failed(error)
      if (used && !wasReplaced && kindOf(error) === 'unreachable') this.connectionFailed(on)
      // If the member id has changed since the request, the request was fenced by this member's own newer
      // JoinGroup. That is harmless.
      if (this.instanceId && isFenced(error)) throw memberId === this.memberId ? this.fenced() : disconnected()
      throw error
    }
  }

  /** Reacts to the error of a request, or of one partition in a response: looks the coordinator up again if it has moved. */
  failed(error: unknown): void {
    this.lastFailure = error
    this.mayHaveReloaded ||= isTransient(error)
    if (String(typeOf(error)).includes('COORDINATOR')) this.needsLookup = true
  }

  /**
   * When `main` fails, `join` is closed too, or a JoinGroup would wait on at a dead host. When `join` fails, `main`
   * stays open: the broker may still store a commit from a closed connection, and so overwrite a newer offset.
   */
  private connectionFailed(which: 'main' | 'join'): void {
    if (which === 'main') this.disconnect()
    else this.needsLookup = true
  }

  /** Looks the coordinator up. The connections stay if it is the same broker. */
  private find(): Promise<void> {
    this.lookup ??= this.cluster
      .sendToAny(this.findCoordinator)
      .then(({ coordinator }) => this.connectTo(coordinator))
      .finally(() => {
        this.lookup = null
      })
    return this.lookup
  }

  private connectTo(address: Address): void {
    if (this.isClosed) return
    if (this.connections && keyOf(this.connections.address) !== keyOf(address)) {
      this.disconnect()
      this.mayHaveReloaded = true
    }
    this.connections ??= { address, main: this.connect(address, 'main'), join: this.connect(address, 'join') }
    this.needsLookup = false
  }

  private connect(address: Address, which: 'main' | 'join'): Connection {
    return this.cluster.connect(address, {
      ...(which === 'join' && { maxIdleMs: joinIdleMs }),
      // Without an instance id a group of the new protocol (KIP-848) would take the probe for a new member.
      instanceIdOf: memberId => (memberId?.startsWith(probeId) ? probeId : this.instanceId),
      // The leader reads the metadata of other members' topics here.
      allowAutoTopicCreation: false,
    })
  }

  private readonly findCoordinator = (broker: Broker) =>
    broker.findGroupCoordinator({ groupId: this.groupId, coordinatorType: 0 })

  private fenced(): Error {
    const error = new StickyAssignorError(
      'STICKY_ERR_FENCED_INSTANCE_ID',
      'groupInstanceId',
      `Another consumer has joined the group ${this.groupId} with groupInstanceId ${this.instanceId}; this one has ended`,
    )
    return Object.assign(error, { type: 'FENCED_INSTANCE_ID' })
  }
}

const disconnected = (): Error => connectionClosed('The connection to the coordinator was closed')

/** The coordinator makes the member id of a static member from its instance id and a UUID. */
export const isOfInstance = (memberId: string, instanceId: string): boolean =>
  memberId.startsWith(`${instanceId}-`) && memberId.length === instanceId.length + 37
