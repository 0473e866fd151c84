import type { Request, RequestKind } from '../../cluster/connection'
import { isUnauthorized, isWrongBroker, kindOf } from '../../cluster/failures'
import type { Address } from '../../cluster/requests'
import { now, timers } from '../../support/timing'
import { brokerOf } from '../requests/broker'
import type { Client } from './client'
import { type Exchange, isSignIn, type Sender } from './exchange'
import type { Unanswered } from './unanswered'
import { closed, Wire } from './wire'

/** A socket that is idle for this long has expired: a firewall or load balancer may silently drop it. */
export const maxIdleMs = 60_000
/**
 * How long a socket counts as shared after another connection has asked to borrow it. That is longer than the usual gap
 * between two heartbeats.
 */
const sharedMs = 5000

/** One socket to a broker: who may use it, and whether it should be replaced. */
export class Socket {
  /** Resolves when the socket is connected and authenticated. */
  readonly opened: Promise<void>
  readonly createdAt = now()
  /** When the last response arrived, by `now()`. */
  respondedAt = Number.NEGATIVE_INFINITY
  /** Set when the owning connection has been closed, or has got another socket. */
  isReleased = false
  private wire: Wire | undefined
  /**
   * A socket becomes `stale` after an authorization error, or after a lasting `WrongBrokerSeries`. The next request
   * then reconnects, which resolves the broker's host name again and uses fresh credentials.
   */
  private state: 'opening' | 'open' | 'stale' | 'closed' = 'opening'
  private sharedUntil = 0
  private readonly idleTimer = timers.setInterval(() => this.changed(), maxIdleMs / 2).unref()

  /** @param onChange called when the socket may have become free for a borrower, or may no longer be needed */
  constructor(
    private readonly client: Client,
    address: Address | null,
    readonly owner: Sender,
    private readonly unanswered: Unanswered,
    private readonly onChange: () => void,
  ) {
    this.opened = this.open(address)
  }

  get isOpen(): boolean {
    return (this.state === 'open' || this.state === 'stale') && !this.wire!.isClosed
  }

  get isClosed(): boolean {
    return this.state === 'closed'
  }

  /** Whether the socket is open, and there is no reason to replace it. */
  get isSound(): boolean {
    return this.state === 'open' && this.isOpen && !this.isExpired
  }

  get wasClosedByBroker(): boolean {
    return this.state === 'open' && !this.isOpen
  }

  /** Whether no connection waits for a response, and the owning connection would not send its next request here. */
  get isSpare(): boolean {
    return this.isReleased ? !this.has(each => each.isAwaited && !isSignIn(each)) : this.isExpired
  }

  get load(): number {
    return this.wire ? this.wire.inFlight.length + this.wire.unsent.length : 0
  }

  get isShared(): boolean {
    return this.sharedUntil > 0 && now() < this.sharedUntil
  }

  private get isExpired(): boolean {
    return this.state !== 'opening' && this.load === 0 && now() - this.respondedAt >= maxIdleMs
  }

  /** Whether a request of `sender` would wait behind another connection's request that the broker may delay. */
  isBlockedFor(sender: Sender): boolean {
    return this.has(each => each.blocks && each.sender !== sender)
  }

  /** Whether a request of this API waits for its response, or may be waiting for the socket to open. */
  mayCarry(apiKey: number): boolean {
    return this.state === 'opening' || this.has(({ call, isAwaited }) => isAwaited && call.api.apiKey === apiKey)
  }

  private has(test: (request: Exchange) => boolean): boolean {
    return this.load > 0 && (this.wire!.inFlight.some(test) || this.wire!.unsent.some(test))
  }

  /** Keeps the next Fetch requests from waiting at the broker, so that the socket stays free for borrowers. */
  share(): void {
    this.sharedUntil = now() + sharedMs
  }

  /** The socket must have been opened. */
  send<Response>(sender: Sender, request: Request<Response>, kind?: RequestKind): Promise<Response> {
    if (sender !== this.owner) this.share()
    const blocks = kind === 'fetch' ? !this.isShared : kind !== undefined
    const wire = this.wire!
    const broker = brokerOf({
      modules: this.client.modules,
      versions: wire.versions,
      groupInstanceId: sender.options.instanceId ?? null,
      allowAutoTopicCreation: sender.options.allowAutoTopicCreation ?? wire.config.allowAutoTopicCreation,
      send: call => wire.send(call, sender, blocks),
      noteErrors: this.noteErrors,
    })
    try {
      return request(broker, blocks)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  abandon(sender: Sender): void {
    this.wire?.abandon(sender)
  }

  close(error: unknown = closed()): void {
    this.state = 'closed'
    timers.clearInterval(this.idleTimer)
    this.wire?.close(error)
  }

  private changed(): void {
    this.client.inBackground(this.onChange)
  }

  private readonly noteErrors = (errors: readonly unknown[]): void => {
    if (this.state !== 'open') return
    if (errors.some(isUnauthorized) || (errors.some(isWrongBroker) && this.owner.wrongBroker.isLasting()))
      this.state = 'stale'
  }

  private async open(address: Address | null): Promise<void> {
    const { client, owner } = this
    const isSeed = !address && owner.options.isForService
    const { seed } = client
    if (isSeed) client.seed = undefined
    const config = (isSeed && seed) || (await client.configOf(address))
    if (this.isClosed) throw closed()
    this.wire = new Wire(client, config, owner, this.unanswered, {
      answered: () => {
        this.respondedAt = now()
        if (this.isOpen && (this.isReleased || this.isShared)) this.changed()
      },
      refused: error => {
        const isUseless = kindOf(error) === 'unreachable' || (kindOf(error) === 'denied' && !isUnauthorized(error))
        if (isUseless && this.isOpen) this.close(error)
        else this.noteErrors([error])
      },
      broken: wasIdle => {
        if (this.state === 'opening') return
        if (!wasIdle) this.close()
        this.changed()
      },
    })
    await this.wire.open()
    if (this.isClosed) throw closed()
    this.state = 'open'
    if (isSeed) client.seed = config
  }
}
