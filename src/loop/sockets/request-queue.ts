import type { KafkaJSConnection } from '../../kafkajs/internals'
import { Alarm } from '../../support/alarm'
import { remove } from '../../support/lists'
import { Condition, now } from '../../support/timing'
import type { Api } from '../requests/own-requests'
import type { SilenceWatch } from './silent-connections'

/** A request from its encoding until its response. Times are by `now()`. */
export interface Queued {
  readonly api: Api
  readonly correlationId: number
  readonly frame: Buffer
  /** For how long the request lets the broker hold the response back. */
  readonly waitMs: number
  readonly createdAt: number
  sentAt: number
  reject(error: unknown): void
}

export const labelOf = ({ apiName, apiKey, apiVersion }: Api) => `${apiName}(key: ${apiKey}, version: ${apiVersion})`

/**
 * Takes the place of kafkajs' request queue on one of this package's sockets. Like that, it follows the options
 * `maxInFlightRequests`, `requestTimeout` and `enforceRequestTimeout`, holds requests back while the client exceeds a
 * quota, and emits the events of requests. It needs no interval, and makes an event's payload only for a listener.
 */
export class RequestQueue<Request extends Queued> {
  private readonly stock: KafkaJSConnection['requestQueue']
  private readonly unsent: Request[] = []
  /** Oldest first. */
  private readonly inFlight: Request[] = []
  private readonly emptied = new Condition()
  private readonly alarm = new Alarm(time => this.check(time))
  private heldUntil = 0

  constructor(
    private readonly connection: KafkaJSConnection,
    private readonly silence: SilenceWatch,
    private readonly read: (request: Request, size: number, body: readonly Buffer[]) => void,
  ) {
    this.stock = connection.requestQueue
    // These are all that kafkajs' connection calls when it opens, fails and closes.
    Object.assign(this.stock, {
      scheduleRequestTimeoutCheck() {},
      rejectAll: (error: unknown) => this.rejectAll(error),
      waitForPendingRequests: () => this.emptied.until(() => this.unsent.length + this.inFlight.length === 0),
      destroy: () => this.alarm.clear(),
    })
  }

  add(request: Request): void {
    if (this.unsent.length === 0 && this.maySend(request.createdAt)) this.write(request, request.createdAt)
    else {
      this.unsent.push(request)
      this.emitSize()
    }
  }

  /** Passes a response and its request to `read`, which may call `throttle()`, and then sends further requests. */
  received(correlationId: number, size: number, body: readonly Buffer[]): void {
    const request = this.inFlight.find(each => each.correlationId === correlationId)
    if (!request) {
      const { broker, clientId } = this.connection
      this.stock.logger?.warn('Response without match', { clientId, broker, correlationId })
      return
    }
    const time = now()
    remove(this.inFlight, request)
    this.silence.answered(request, time)
    this.read(request, size, body)
    this.sendUnsent(time)
    if (this.hasListeners('network.request'))
      this.emit('network.request', { ...this.payloadOf(request), size, duration: time - request.sentAt })
  }

  /** Holds further requests back, because the client exceeds a quota (KIP-219). */
  throttle(ms: number): void {
    this.stock.logger?.debug(`Client side throttling in effect for ${ms}ms`)
    this.heldUntil = Math.max(this.heldUntil, now() + ms)
    this.silence.throttled(this.heldUntil)
  }

  private sendUnsent(time: number): void {
    while (this.unsent.length > 0 && this.maySend(time)) {
      this.write(this.unsent.shift()!, time)
      this.emitSize()
    }
    this.emptied.notify()
  }

  private maySend(time: number): boolean {
    const { maxInFlightRequests: max } = this.stock
    if (time < this.heldUntil) this.alarm.ringBy(this.heldUntil)
    return time >= this.heldUntil && !(max != null && this.inFlight.length >= max)
  }

  private write(request: Request, time: number): void {
    request.sentAt = time
    this.inFlight.push(request)
    this.silence.sent(request)
    this.alarm.ringBy(this.timesOutAt(request))
    this.connection.socket?.write(request.frame)
  }

  private timesOutAt({ sentAt, waitMs }: Request): number {
    const { enforceRequestTimeout, requestTimeout } = this.stock
    return enforceRequestTimeout ? sentAt + Math.max(requestTimeout, waitMs) + 1 : Number.POSITIVE_INFINITY
  }

  private check(time: number): void {
    for (const request of [...this.inFlight])
      if (this.timesOutAt(request) <= time) this.timeOut(request)
      else this.alarm.ringBy(this.timesOutAt(request))
    this.sendUnsent(time)
  }

  private timeOut(request: Request): void {
    const payload = this.payloadOf(request)
    const error = new Error(`Request ${labelOf(request.api)} timed out`)
    remove(this.inFlight, request)
    this.silence.ended(request)
    request.reject(Object.assign(error, payload, { name: 'KafkaJSRequestTimeoutError', retriable: true }))
    this.emit('network.request_timeout', payload)
  }

  private rejectAll(error: unknown): void {
    for (const request of [...this.inFlight.splice(0), ...this.unsent.splice(0)]) {
      this.silence.ended(request)
      request.reject(error)
    }
    this.emitSize()
    this.emptied.notify()
  }

  private payloadOf({ api: { apiName, apiKey, apiVersion }, correlationId, createdAt, sentAt }: Request) {
    const { broker, clientId } = this.connection
    const toDate = Date.now() - now()
    const times = { createdAt: createdAt + toDate, sentAt: sentAt + toDate, pendingDuration: sentAt - createdAt }
    return { broker, clientId, correlationId, ...times, apiName, apiKey, apiVersion }
  }

  private emitSize(): void {
    const { broker, clientId } = this.connection
    this.emit('network.request_queue_size', { broker, clientId, queueSize: this.unsent.length })
  }

  private hasListeners(event: string): boolean {
    return (this.stock.instrumentationEmitter?.emitter?.listenerCount(event) ?? 0) > 0
  }

  private emit(event: string, payload: object): void {
    this.stock.instrumentationEmitter?.emit(event, payload)
  }
}
