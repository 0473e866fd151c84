import { type Cluster, keyOf } from '../cluster/cluster'
import { connectionClosed, isCoordinatorUnavailable, isHangUp, kindOf } from '../cluster/failures'
import type { Address, Broker, Connection } from '../cluster/requests'
import { now, whileOverdue, within } from '../timing'

/** While a request is unanswered, FindCoordinator is sent at this interval in case of a failover. */
export const overdueMs = 1000
/** While a JoinGroup or SyncGroup is unanswered, a request at this interval checks that the coordinator is still up. */
const livenessMs = 3000

type Request<Response> = (broker: Broker) => Promise<Response>

/** One of the two connections, and what is known of it. */
class Channel {
  inFlight = 0
  awaitsHeartbeat = false
  /** True while a JoinGroup or SyncGroup is unanswered. */
  isInRound = false
  /** How many requests in a row could not reach the coordinator. The second one has tried a new socket. */
  failures = 0
  /** True if the broker has closed the socket or refused a new one, and the other socket has not worked since. */
  wasCut = false
  connection: Connection

  constructor(readonly connect: (channel: Channel) => Connection) {
    this.connection = connect(this)
  }

  /** Whether a heartbeat would have to wait behind another one, or for the whole group. */
  get isHeld(): boolean {
    return this.awaitsHeartbeat || this.isInRound
  }

  replace(connection = this.connect(this)): void {
    this.connection.close()
    this.connection = connection
  }
}

interface Channels {
  readonly address: Address
  main: Channel
  join: Channel
}

const otherThan = (channel: Channel | undefined, { main, join }: Channels) => (channel === main ? join : main)

/** Returns the channel for a role. If its socket cannot be opened again, the two channels swap their roles first. */
function take(role: 'main' | 'join', channels: Channels): Channel {
  const { main, join } = channels
  if (channels[role].failures > 1 && otherThan(channels[role], channels).failures === 0 && !join.isInRound)
    Object.assign(channels, { main: join, join: main })
  return channels[role]
}

/**
 * Finds the group coordinator, and keeps two connections to it. JoinGroup and SyncGroup wait for the whole group, and
 * would block later requests on their connection. So they use `join`, while commits and all other requests use `main`.
 * Heartbeats take turns on the two, so that both are known to work, and a rebalance need not open one.
 */
export class CoordinatorConnections {
  /** True if the coordinator may have restarted or moved, and has then reloaded the group. The caller clears it. */
  mayHaveReloaded = false
  /** When a request last got an error such as NOT_COORDINATOR, by `now()`. */
  unavailableAt = Number.NEGATIVE_INFINITY
  /** The error of the last failed request. */
  lastFailure: unknown = null
  isClosed = true
  private instanceId: string | null = null
  private channels: Channels | null = null
  private lookup: Promise<void> | null = null
  private lastHeartbeatOn: Channel | undefined

  constructor(
    private readonly cluster: Pick<Cluster, 'connect' | 'sendToAny'>,
    private readonly groupId: string,
  ) {}

  /** The coordinator's address; undefined while it is not known. */
  get address(): Address | undefined {
    return this.channels?.address
  }

  open(instanceId: string | null): void {
    this.isClosed = false
    this.instanceId = instanceId
  }

  /** Closes both connections. The requests in flight are rejected, and so is every new one until `open()` is called. */
  close(): void {
    this.isClosed = true
    this.disconnect()
  }

  /** Sends a request on `main`, without retries. */
  async send<Response>(request: Request<Response>): Promise<Response> {
    const channels = this.channels ?? (await this.find())
    return this.sendOn(channels, take('main', channels), request)
  }

  /** Whether a heartbeat could be sent without waiting behind another one, or behind a JoinGroup or SyncGroup. */
  get isFreeForHeartbeat(): boolean {
    return !(this.channels?.main.isHeld && this.channels.join.isHeld)
  }

  /** Sends a heartbeat on the connection whose turn it is, or on the other one if only that is idle and works. */
  async sendHeartbeat(request: Request<unknown>): Promise<unknown> {
    const channels = this.channels ?? (await this.find())
    const next = otherThan(this.lastHeartbeatOn, channels)
    const last = otherThan(next, channels)
    const isLastBetter = next.inFlight > 0 && last.inFlight === 0 && last.failures === 0
    const channel = [isLastBetter ? last : next, last].find(each => !each.isHeld) ?? channels.main
    this.lastHeartbeatOn = channel
    channel.awaitsHeartbeat = true
    return this.sendOn(channels, channel, request).finally(() => (channel.awaitsHeartbeat = false))
  }

  /**
   * Sends a JoinGroup or SyncGroup. One that is lost looks like one that waits for the other members, while the
   * heartbeats keep the group waiting for this one. So it is repeated on a new socket, which is harmless. The old one
   * is given up only when the new one is open, because the broker may be refusing connections.
   *
   * @param repeatAfterMs how long the request may be unanswered by this broker
   */
  async sendInRound<Response>(request: Request<Response>, repeatAfterMs: (broker: Broker) => number) {
    const isFirst = !this.channels
    const channels = this.channels ?? (await this.find())
    const join = take('join', channels)
    // The round or the first lookup after it needs `main`, so the two sockets open side by side.
    if (isFirst) channels.main.connection.send(async () => {}).catch(() => {})
    join.isInRound = true
    try {
      while (true) {
        let onOverdue = () => {}
        const overdue = new Promise<void>(resolve => (onOverdue = resolve))
        const watched: Request<Response> = broker =>
          whileOverdue(request(broker), { dueMs: repeatAfterMs(broker) }, onOverdue)
        const response = this.sendOn(channels, join, watched)
        const ended = response.catch(() => {}).then(() => false)
        const isOverdue = await Promise.race([ended, overdue.then(() => true)])
        const fresh = isOverdue && (await this.openBefore(ended, join))
        if (!fresh) return await response
        join.replace(fresh)
      }
    } finally {
      join.isInRound = false
    }
  }

  /** Opens a further connection, with retries. Gives up when a request has `ended`. */
  private async openBefore(ended: Promise<boolean>, channel: Channel): Promise<Connection | undefined> {
    const connection = channel.connect(channel)
    while (true) {
      const opened = connection.send(async () => true).catch(() => undefined)
      const isOpen = (await Promise.race([ended, opened])) ?? (await within(ended, overdueMs))
      if (isOpen) return connection
      if (isOpen === false) return void connection.close()
    }
  }

  /** Abandons the JoinGroup or SyncGroup in flight. The connection for commits stays open. */
  abortJoin(): void {
    this.channels?.join.replace()
  }

  private async sendOn<Response>(channels: Channels, channel: Channel, request: Request<Response>) {
    const { connection } = channel
    const reached = () => {
      channel.failures = 0
      if (!channel.wasCut) otherThan(channel, channels).wasCut = false
    }
    channel.inFlight++
    try {
      const response = await (channel.isInRound
        ? whileOverdue(connection.send(request), { dueMs: livenessMs }, () => this.send(this.ask).catch(() => {}))
        : whileOverdue(connection.send(request), { dueMs: overdueMs }, () => this.findAgain()))
      reached()
      return response
    } catch (error) {
      // An error from a connection that was replaced says nothing about the current one.
      if (channels !== this.channels || connection !== channel.connection) throw error
      this.failed(error)
      if (kindOf(error) === 'unreachable') this.lostContact(channels, channel, error)
      else reached()
      throw error
    } finally {
      channel.inFlight--
    }
  }

  private lostContact({ main, join }: Channels, channel: Channel, error: unknown): void {
    // Whatever has broken `main` has probably broken `join` too, where a JoinGroup would keep waiting. The reverse would
    // abandon a commit in flight, which could later overwrite a newer one.
    if (channel === main && main.failures === 0 && join.isInRound) this.abortJoin()
    channel.failures++
    if (isHangUp(error)) this.wasCut(channel)
    this.findAgain()
  }

  /** A restart closes every socket. So the loss of one means nothing, as long as the other one works. */
  private wasCut(channel: Channel): void {
    if (!this.channels) return
    const { main, join } = this.channels
    channel.wasCut = true
    if (!main.wasCut || !join.wasCut) return
    this.mayHaveReloaded = true
    main.wasCut = join.wasCut = false
  }

  /** Records an error. After one such as NOT_COORDINATOR, the coordinator is looked up again. */
  failed(error: unknown): void {
    this.lastFailure = error
    if (!isCoordinatorUnavailable(error)) return
    this.mayHaveReloaded = true
    this.unavailableAt = now()
    this.findAgain()
  }

  /** No request waits for this lookup: it may need a new socket, while a connection to the coordinator still works. */
  findAgain(): void {
    if (this.channels) this.find().catch(() => {})
  }

  /** Sends a FindCoordinator and replaces the connections if the coordinator has moved. Concurrent calls share it. */
  async find(): Promise<Channels> {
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

  private readonly ask = (broker: Broker) => broker.findGroupCoordinator({ groupId: this.groupId, coordinatorType: 0 })

  private connectTo(address: Address): void {
    if (this.isClosed) return
    if (this.channels && keyOf(this.channels.address) !== keyOf(address)) {
      this.disconnect()
      this.mayHaveReloaded = true
    }
    const connect = (channel: Channel) => this.connect(address, channel)
    this.channels ??= { address, main: new Channel(connect), join: new Channel(connect) }
  }

  private connect(address: Address, channel: Channel): Connection {
    return this.cluster.connect(address, {
      instanceId: this.instanceId,
      // The group leader requests metadata of other members' topics on this connection, and must not create them.
      allowAutoTopicCreation: false,
      onClosedByBroker: () => this.wasCut(channel),
    })
  }

  private disconnect(): void {
    const { channels } = this
    this.channels = null
    channels?.main.connection.close()
    channels?.join.connection.close()
  }
}

export const disconnected = (): Error => connectionClosed('The connection to the coordinator was closed')
