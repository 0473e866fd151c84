import { backoffMs, kindOf } from '../../cluster/failures'
import type { Address } from '../../cluster/requests'
import { Condition, now } from '../../support/timing'
import type { Client } from './client'
import type { Sender } from './exchange'
import { Socket } from './socket'
import { betweenAttemptsMs, Unanswered } from './unanswered'

/**
 * While requests can borrow another socket, reconnecting is not urgent. The reconnect back-off then grows to a quarter
 * of the time since the first failure, up to this limit.
 */
const maxUnhurriedMs = 30_000

/** The attempts to open a socket that have failed since the last success. Times are by `now()`. */
interface Failures {
  readonly count: number
  readonly error: unknown
  readonly since: number
  /** When the last of them failed. */
  readonly at: number
  backoffFrom: number
  readonly backoffMs: number
}

/** All of a consumer's sockets to one broker, and their reconnect back-off. `connection.ts` says how they are used. */
export class BrokerSockets {
  /** Notified when a socket has opened, has failed to, or may have become free. */
  readonly changed = new Condition()
  failures: Failures | undefined
  /**
   * True from the first Fetch, JoinGroup or SyncGroup to this broker until `disconnect()`. Only then is a spare socket
   * kept open. Until then the broker has served only short requests, such as Metadata, which any broker can answer.
   */
  isNeeded = false
  private readonly sockets = new Set<Socket>()
  private readonly senders = new Set<Sender>()
  private readonly unanswered: Unanswered

  /** @param address null for the bootstrap brokers */
  constructor(
    private readonly client: Client,
    readonly address: Address | null,
  ) {
    this.unanswered = new Unanswered(this.isUnderWay.bind(this), client.inBackground)
  }

  get open(): Socket[] {
    return [...this.sockets].filter(({ isOpen }) => isOpen)
  }

  /** Whether no connection, socket or back-off is left, for example because the broker has moved to another address. */
  get isUnused(): boolean {
    const hasFailedLately = this.failures && now() - this.failures.backoffFrom < maxUnhurriedMs
    return this.senders.size + this.sockets.size === 0 && !hasFailedLately && this.unanswered.isEmpty
  }

  /** A connection is closed when another broker has taken its work over. */
  private isUnderWay(apiKey: number, sender: Sender): boolean {
    if (!this.senders.has(sender)) return false
    const awaitsSocket = this.failures && this.open.length === 0 && now() - this.failures.at < betweenAttemptsMs
    return awaitsSocket || [...this.sockets].some(socket => socket.mayCarry(apiKey))
  }

  /** Counts a connection as a user of these sockets, until `abandon()`. */
  register(sender: Sender): void {
    this.senders.add(sender)
  }

  /** The open socket on which a request of `sender` should get its response soonest; undefined if all are blocked. */
  lenderFor(sender: Sender): Socket | undefined {
    const free = this.open.filter(socket => !socket.isBlockedFor(sender))
    return free.sort((a, b) => Number(b.isSound) - Number(a.isSound) || a.load - b.load)[0]
  }

  /**
   * The ms until the next socket may be opened. Bootstrap brokers have no back-off, because each attempt goes to a
   * different address.
   */
  backoffLeftMs(isUrgent: boolean): number {
    if (!this.failures || !this.address) return 0
    const { since, backoffFrom, backoffMs } = this.failures
    const unhurriedMs = isUrgent ? 0 : Math.min((backoffFrom - since) / 4, maxUnhurriedMs)
    return Math.max(0, backoffFrom + Math.max(backoffMs, unhurriedMs) - now())
  }

  /** Begins to open a socket. If that fails, the socket is closed, and `failures` has the error. */
  create(owner: Sender): Socket {
    const count = (this.failures?.count ?? 0) + 1
    if (this.failures) this.failures.backoffFrom = now()
    const socket = new Socket(this.client, this.address, owner, this.unanswered, this.closeSpare)
    this.sockets.add(socket)
    this.client.inBackground(() =>
      socket.opened
        .then(
          () => this.succeeded(),
          error => socket.isClosed || this.failed(socket, error, count),
        )
        .then(this.closeSpare),
    )
    return socket
  }

  private succeeded(): void {
    this.failures = undefined
    this.client.signedIn()
  }

  private failed(socket: Socket, error: unknown, count: number): void {
    socket.close()
    const since = this.failures?.since ?? socket.createdAt
    const backoffFrom = this.failures?.backoffFrom ?? socket.createdAt
    this.failures = { count, error, since, at: now(), backoffFrom, backoffMs: backoffMs(count) }
    if (kindOf(error) === 'denied' && !socket.owner.options.isForService) this.client.refused(error)
  }

  /** Rejects the requests of a connection, on its own socket and on borrowed sockets. */
  abandon(sender: Sender): void {
    this.senders.delete(sender)
    for (const socket of this.sockets) socket.abandon(sender)
    this.closeSpare()
  }

  /**
   * Closes the spare socket that is kept for borrowers. As in stock kafkajs, `stop()` alone leaves that socket open for
   * the next `run()`.
   */
  disconnect(): void {
    this.isNeeded = false
    this.unanswered.clear()
    this.closeSpare()
  }

  /** A spare socket stays open while other connections borrow it, or if it is the last socket they could borrow. */
  private mustKeep(socket: Socket): boolean {
    return this.isNeeded && socket.isOpen && (socket.isShared || this.open.length === 1)
  }

  readonly closeSpare = (): void => {
    for (const socket of this.sockets) {
      if (socket.isSpare && !this.mustKeep(socket)) socket.close()
      if (socket.isClosed) this.sockets.delete(socket)
    }
    this.changed.notify()
  }
}
