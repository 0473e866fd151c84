import { type Cluster, keyOf } from '../../cluster/cluster'
import type { Connection } from '../../cluster/connection'
import {
  backoffMs,
  connectionClosed,
  isCoordinatorUnavailable,
  isHangUp,
  isTransient,
  kindOf,
} from '../../cluster/failures'
import type { Address, Broker } from '../../cluster/requests'
import { OverdueWatch, whileOverdue } from '../../support/alarm'
import type { InBackground } from '../../support/background'
import { Condition, now } from '../../support/timing'

/** While a request is unanswered, FindCoordinator is sent at this interval, in case the coordinator has moved. */
export const coordinatorOverdueMs = 1000
/** While a JoinGroup or SyncGroup is unanswered, a request at this interval checks that the coordinator is still up. */
const livenessMs = 3000
/** How long to wait for the response to an optional request (see `sendOptional`) before it counts as ignored. */
const optionalMs = 2000
/**
 * For how long an optional request is retried. There has to be a limit, because a proxy that refuses the request may
 * respond with the same errors as an unavailable coordinator.
 */
const optionalRetriesMs = 10_000

type Request<Response> = (broker: Broker) => Promise<Response>

/** Sends no request, but makes a connection open its socket. */
const nothing = async () => true

/** One of the two connections, and what is in flight on it. */
interface Channel {
  connection: Connection
  inFlight: number
  /** True while a heartbeat is unanswered. */
  awaitsHeartbeat: boolean
}

type Role = 'main' | 'join'
type Channels = Readonly<Record<Role, Channel> & { address: Address }>

/**
 * Finds the group coordinator, and keeps two connections to it. JoinGroup and SyncGroup wait for the whole group, and
 * would block later requests on their connection. So they use the connection `join`, while commits and all other
 * requests use `main`. Heartbeats alternate between the two connections. That keeps both open and checked, so that a
 * rebalance need not open a socket first.
 */
export class CoordinatorConnections {
  /**
   * True if the coordinator may have restarted or moved since this member last led a rebalance. Such a coordinator
   * knows only the protocol that the group has chosen, and not the others that the members offer. So it would reject a
   * stock kafkajs member until all members have joined again.
   */
  mayHaveReloaded = false
  /** When a request last got an error such as NOT_COORDINATOR, by `now()`. */
  unavailableAt = Number.NEGATIVE_INFINITY
  /** The error of the last failed request, or null. The command-line tools print it when they time out. */
  lastFailure: unknown = null
  /** `group.instance.id` of a static member (KIP-345). */
  instanceId: string | null = null
  protected isClosed = true
  private readonly closing = new Condition()
  private channels: Channels | null = null
  private readonly overdue = new OverdueWatch()
  private lookup: Promise<void> | null = null
  private lastHeartbeatOn: Role = 'join'
  /** The unanswered JoinGroup or SyncGroup, and the connection that is being opened to repeat it. */
  private round: { readonly ended: Condition; next?: Connection } | null = null
  /** The connection that the broker has closed or refused; null once the other connection has worked after that. */
  private cut: Role | null = null

  constructor(
    private readonly cluster: Cluster,
    readonly groupId: string,
    private readonly inBackground: InBackground,
  ) {}

  /** The coordinator's host and port; empty while there is no connection. */
  get address(): string {
    return this.channels ? keyOf(this.channels.address) : ''
  }

  /** How many requests await their response on the connection for commits. */
  get requestsOnMain(): number {
    return this.channels?.main.inFlight ?? 0
  }

  open(instanceId: string | null): void {
    this.isClosed = false
    this.instanceId = instanceId
  }

  /** Closes both connections. The requests in flight are rejected, and so is every new one until `open()` is called. */
  close(): void {
    this.isClosed = true
    this.overdue.close()
    this.disconnect()
    this.closing.notify()
  }

  /** Sends a request on `main`, without retries. Looks the coordinator up first if needed. */
  send<Response>(request: Request<Response>): Promise<Response> {
    if (this.channels) return this.sendOn(this.channels, 'main', request)
    return this.find().then(channels => this.sendOn(channels, 'main', request))
  }

  /**
   * Sends an optional request: one that stock kafkajs does not need, and that a broker or proxy may therefore not
   * support. It uses another connection than commits and heartbeats, so that it cannot delay them (see
   * `Cluster.sendOptional`). It is retried while the coordinator is unavailable, for up to `optionalRetriesMs`.
   */
  protected sendOptional<Response>(request: Request<Response>): Promise<Response> {
    const deadline = now() + optionalRetriesMs
    const send = async () => {
      const { address } = this.channels ?? (await this.find())
      return this.cluster.sendOptional(address, request, optionalMs)
    }
    return this.withRetries(send, error => {
      const isUnavailable = kindOf(error) === 'unreachable' || isCoordinatorUnavailable(error)
      if (isUnavailable) this.findAgain()
      return isUnavailable && now() < deadline
    })
  }

  /** Sends a request to the coordinator, and retries transient failures until `close()` is called. */
  sendWithRetries<Response>(request: Request<Response>): Promise<Response> {
    return this.withRetries(() => this.send(request), isTransient)
  }

  private async withRetries<Response>(send: () => Promise<Response>, mayRetry: (error: unknown) => boolean) {
    for (let failures = 1; ; failures++) {
      try {
        return await send()
      } catch (error) {
        if (this.isClosed || !mayRetry(error)) throw error
        await this.sleep(backoffMs(failures))
      }
    }
  }

  /** Waits for `ms`, or until `close()` is called. */
  async sleep(ms: number): Promise<void> {
    if (!this.isClosed) await this.closing.wait(ms)
  }

  /** Whether a heartbeat could be sent without waiting behind another heartbeat, a JoinGroup or a SyncGroup. */
  get isFreeForHeartbeat(): boolean {
    return this.isFree('main') || this.isFree('join')
  }

  private isFree(role: Role): boolean {
    return !this.channels?.[role].awaitsHeartbeat && !(role === 'join' && this.round)
  }

  /** Sends a heartbeat on the connection that the previous heartbeat did not use, unless only the other is idle. */
  protected async sendHeartbeat(request: Request<unknown>): Promise<unknown> {
    const channels = this.channels ?? (await this.find())
    const inTurn: Role[] = this.lastHeartbeatOn === 'main' ? ['join', 'main'] : ['main', 'join']
    const free = inTurn.filter(role => this.isFree(role))
    const role = free.find(each => channels[each].inFlight === 0) ?? free[0] ?? 'main'
    this.lastHeartbeatOn = role
    channels[role].awaitsHeartbeat = true
    return this.sendOn(channels, role, request).finally(() => (channels[role].awaitsHeartbeat = false))
  }

  /**
   * Sends a JoinGroup or SyncGroup. If no response comes, the request is sent again on a new socket, which is harmless.
   * This is needed because a lost request looks the same as a request that waits for the other members, and meanwhile
   * this member's heartbeats keep the whole group waiting for it.
   *
   * @param repeatAfterMs returns how long to wait for this broker's response before sending the request again
   */
  protected async sendUntilAnswered<Response>(request: Request<Response>, repeatAfterMs: (broker: Broker) => number) {
    const isFirst = !this.channels
    const channels = this.channels ?? (await this.find())
    // `main` is needed during the rebalance or right after it, so open its socket in parallel with that of `join`.
    if (isFirst) channels.main.connection.send(nothing).catch(() => {})
    while (true) {
      const round: typeof this.round = (this.round = { ended: new Condition() })
      const repeat = () => this.inBackground(() => this.repeat(channels, round))
      const watched: Request<Response> = broker => whileOverdue(request(broker), repeatAfterMs(broker), repeat)
      try {
        return await this.sendOn(channels, 'join', watched, 'round')
      } catch (error) {
        if (round.next !== channels.join.connection) throw error
      } finally {
        if (this.round === round) this.round = null
        if (round.next !== channels.join.connection) round.next?.close()
        round.ended.notify()
      }
    }
  }

  /** Makes `sendUntilAnswered` send its request again. The old socket is closed only once a new socket is open. */
  private async repeat(channels: Channels, round = this.round): Promise<void> {
    if (!round || round !== this.round || round.next) return
    round.next = this.connect(channels.address, 'join')
    while (round === this.round) {
      const isOpen = await round.next.send(nothing, 'isolated').catch(() => false)
      if (round !== this.round) return
      if (isOpen) return this.abortJoin(round.next)
      await round.ended.wait(coordinatorOverdueMs)
    }
  }

  /** Abandons the JoinGroup or SyncGroup in flight. The connection for commits stays open. */
  abortJoin(next?: Connection): void {
    if (!this.channels) return
    const { join, address } = this.channels
    join.connection.close()
    join.connection = next ?? this.connect(address, 'join')
  }

  private async sendOn<Response>(channels: Channels, role: Role, request: Request<Response>, kind?: 'round') {
    const channel = channels[role]
    const { connection } = channel
    channel.inFlight++
    const dueMs = kind === 'round' ? livenessMs : coordinatorOverdueMs
    const watched = this.overdue.begin(dueMs, dueMs, kind === 'round' ? this.checkLiveness : this.findAgain)
    try {
      const response = await connection.send(request, kind)
      this.reached(role)
      return response
    } catch (error) {
      // An error on a connection that has been replaced says nothing about the current connection.
      if (channels !== this.channels || connection !== channel.connection) throw error
      this.failed(error)
      if (kindOf(error) === 'unreachable') this.lostContact(channels, role, error)
      else this.reached(role)
      throw error
    } finally {
      this.overdue.end(watched)
      channel.inFlight--
    }
  }

  private readonly checkLiveness = () => void this.send(this.ask).catch(() => {})

  private reached(role: Role): void {
    if (this.cut !== role) this.cut = null
  }

  private lostContact(channels: Channels, role: Role, error: unknown): void {
    // If `main` has failed, `join` has probably failed too, so resend a pending JoinGroup or SyncGroup on a new
    // connection. If `join` has failed, leave `main` open: a commit that is abandoned there could still reach the
    // broker later, and overwrite a newer commit.
    if (role === 'main') this.inBackground(() => this.repeat(channels))
    if (isHangUp(error)) this.noteHangUp(role)
    this.findAgain()
  }

  /**
   * Records that the broker has closed or refused a connection. A restart of the broker closes all of its sockets, so a
   * restart is suspected only if this has happened to both connections.
   */
  private noteHangUp(role: Role): void {
    const areBothCut = this.cut !== null && this.cut !== role
    this.mayHaveReloaded ||= areBothCut
    this.cut = areBothCut ? null : role
  }

  /** Records an error. After an error such as NOT_COORDINATOR, the coordinator is looked up again. */
  failed(error: unknown): void {
    this.lastFailure = error
    if (!isCoordinatorUnavailable(error)) return
    this.mayHaveReloaded = true
    this.unavailableAt = now()
    this.findAgain()
  }

  /**
   * Looks the coordinator up again in the background. Requests do not wait for this lookup, because it may need a new
   * socket while the connections to the coordinator still work.
   */
  private readonly findAgain = (): void => {
    if (this.channels) this.find().catch(() => {})
  }

  /** Sends a FindCoordinator and replaces the connections if the coordinator has moved. Concurrent calls share it. */
  private async find(): Promise<Channels> {
    if (!this.isClosed)
      await (this.lookup ??= this.cluster
        .sendToAny(this.ask)
        .then(
          ({ coordinator }) => this.connectTo(coordinator),
          error => Promise.reject((this.lastFailure = error)),
        )
        .finally(() => {
          this.lookup = null
        }))
    if (!this.channels) throw disconnected()
    return this.channels
  }

  private readonly ask = (broker: Broker) => broker.findGroupCoordinator(this.groupId)

  private connectTo(address: Address): void {
    if (this.isClosed) return
    if (this.channels && keyOf(this.channels.address) !== keyOf(address)) {
      this.disconnect()
      this.mayHaveReloaded = true
    }
    const channel = (role: Role) => ({ connection: this.connect(address, role), inFlight: 0, awaitsHeartbeat: false })
    this.channels ??= { address, main: channel('main'), join: channel('join') }
  }

  private connect(address: Address, role: Role): Connection {
    return this.cluster.connect(address, {
      instanceId: this.instanceId,
      // The group leader requests metadata of other members' topics on this connection, and must not create them.
      allowAutoTopicCreation: false,
      onClosedByBroker: () => this.noteHangUp(role),
    })
  }

  private disconnect(): void {
    const { channels } = this
    this.channels = this.round = this.cut = null
    channels?.main.connection.close()
    channels?.join.connection.close()
  }
}

export const disconnected = (): Error => connectionClosed('The connection to the coordinator was closed')
