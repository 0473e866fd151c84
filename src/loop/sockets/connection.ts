import { keyOf } from '../../cluster/cluster'
import type { Connect, Connection, ConnectionOptions, Request, RequestKind } from '../../cluster/connection'
import type { Address } from '../../cluster/requests'
import { now } from '../../support/timing'
import { BrokerSockets } from './broker-sockets'
import type { Client } from './client'
import { Deadline } from './deadline'
import type { Socket } from './socket'
import { closed } from './wire'
import { WrongBrokerSeries } from './wrong-broker'

/** How long a request waits for its own socket to open before it borrows one: kafkajs' default `connectionTimeout`. */
const borrowAfterMs = 1000
/** How long an `isolated` request waits for its own socket to open, if the broker responds on other sockets. */
const giveUpAfterMs = 5000

/** All sockets of one client. The last socket to each broker stays open until `disconnect()`. */
export class Sockets {
  private readonly brokers = new Map<string, BrokerSockets>()

  constructor(readonly client: Client) {}

  readonly connect: Connect = (address, options = {}) => {
    const { brokers } = this
    for (const [key, sockets] of brokers) if (sockets.isUnused) brokers.delete(key)
    const key = keyOf(address)
    if (!brokers.has(key)) brokers.set(key, new BrokerSockets(this.client, address))
    return new BrokerConnection(brokers.get(key)!, options)
  }

  /** A broker to which a socket is open, if there is one. */
  get connected(): { address: Address | null } | undefined {
    return [...this.brokers.values()].find(({ open }) => open.length > 0)
  }

  disconnect(): void {
    for (const sockets of this.brokers.values()) sockets.disconnect()
  }
}

/**
 * A connection has its own socket, and opens a new socket when the old one is closed, stale or expired. **If the new
 * socket cannot be opened, a request borrows the open socket of another connection to the same broker.** So a consumer
 * keeps working after a password is rotated or a connection quota is reached, as it does with stock kafkajs, which
 * keeps its sockets open.
 */
class BrokerConnection implements Connection {
  readonly wrongBroker = new WrongBrokerSeries()
  private own: Socket | undefined
  /** The socket that is being opened. It replaces `own` only once it is open, because opening may fail. */
  private opening: Socket | undefined
  /** Limits an `isolated` request's wait for that socket. It is checked after each `waitForChange()`. */
  private openingDeadline: Deadline | undefined
  /**
   * The last of the requests that wait for a socket or use a borrowed socket. These requests are sent one at a time, so
   * that they stay in order.
   */
  private queue: Promise<unknown> | undefined
  private isClosed = false

  constructor(
    private readonly sockets: BrokerSockets,
    readonly options: ConnectionOptions,
  ) {
    sockets.register(this)
  }

  send<Response>(request: Request<Response>, kind?: RequestKind): Promise<Response> {
    if (this.isClosed) return Promise.reject(closed())
    if (kind === 'fetch' || kind === 'round') this.sockets.isNeeded = true
    if (!this.queue && this.isOwnFit(kind)) return this.own!.send(this, request, kind)
    const { failures } = this.sockets
    return new Promise((resolve, reject) => {
      const sendInTurn = async () => {
        let socket: Socket | undefined
        while (!(socket = this.pick(kind, this.sockets.failures !== failures))) await this.waitForChange()
        const response = socket.send(this, request, kind).then(resolve, reject)
        if (socket !== this.own) await response
      }
      const turn: Promise<unknown> = (this.queue?.then(sendInTurn) ?? sendInTurn()).catch(reject).then(() => {
        if (this.queue === turn) this.queue = undefined
      })
      this.queue = turn
    })
  }

  close(): void {
    this.isClosed = true
    this.opening?.close()
    if (this.own) this.own.isReleased = true
    this.sockets.abandon(this)
  }

  private isOwnFit(kind?: RequestKind): boolean {
    const { own } = this
    return own?.isSound === true && !own.isBlockedFor(this) && !(kind === 'isolated' && own.isShared)
  }

  /**
   * Returns the socket for a request, or undefined if the request has to wait. Throws if no socket can be opened or
   * borrowed.
   *
   * @param hasTried whether an attempt to connect to this broker has ended since the request was made
   */
  private pick(kind: RequestKind | undefined, hasTried: boolean): Socket | undefined {
    if (this.isClosed) throw closed()
    if (this.isOwnFit(kind)) return this.own
    if (this.own?.wasClosedByBroker) {
      this.options.onClosedByBroker?.()
      this.own.close()
    }
    const failure = hasTried ? this.sockets.failures : undefined
    return kind === 'isolated' ? this.awaitOwn(failure) : this.borrow(failure)
  }

  private borrow(failure: { error: unknown } | undefined): Socket | undefined {
    const { sockets } = this
    const { open, failures } = sockets
    if (open.length === 0 && failure && !this.opening) throw failure.error
    if (sockets.backoffLeftMs(!sockets.lenderFor(this)) === 0) this.reconnect()
    // The lender is chosen after `reconnect()`, because that closes spare sockets.
    const lender = sockets.lenderFor(this)
    if (open.length === 0 && !this.opening) throw failures?.error
    if (!failures && this.openingMs < borrowAfterMs) return undefined
    if (!lender) for (const socket of open) socket.share()
    return lender
  }

  /**
   * Makes an `isolated` request wait for the connection's own socket. If the broker responds on other sockets but
   * accepts no new socket, this throws a fatal error, so that the caller does without the request.
   */
  private awaitOwn(failure: { error: unknown } | undefined): undefined {
    if (!failure) this.reconnect()
    const { open, failures } = this.sockets
    const since = failures?.since ?? now() - this.openingMs
    const isBrokerUp = open.some(({ respondedAt }) => respondedAt > since)
    const hasWaited = !this.opening || this.openingDeadline!.look(now())
    if (isBrokerUp && hasWaited) throw new Error('no connection can be opened for it')
    if (!this.opening) throw failure?.error
  }

  private get openingMs(): number {
    return this.opening ? now() - this.opening.createdAt : 0
  }

  private waitForChange(): Promise<void> {
    const leftMs = this.opening ? borrowAfterMs - this.openingMs : this.sockets.backoffLeftMs(true)
    return this.sockets.changed.wait(leftMs > 0 ? leftMs : borrowAfterMs)
  }

  private reconnect(): void {
    if (this.opening) return
    this.sockets.closeSpare()
    const socket = (this.opening = this.sockets.create(this))
    this.openingDeadline = new Deadline(giveUpAfterMs, giveUpAfterMs / borrowAfterMs)
    socket.opened.then(
      () => {
        if (this.own) this.own.isReleased = true
        this.own = socket
        this.opening = undefined
      },
      () => (this.opening = undefined),
    )
  }
}
