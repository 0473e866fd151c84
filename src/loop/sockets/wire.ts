import { connectionClosed } from '../../cluster/failures'
import { encodedByKafkaJS as apiKeys } from '../../kafkajs/assumptions'
import { Writer } from '../../protocol/writer'
import { guardListeners } from '../../report/listeners'
import { Alarm } from '../../support/alarm'
import { remove } from '../../support/lists'
import { now } from '../../support/timing'
import type { Api, BodyReader, Call, Send, Versions } from '../requests/call'
import type { Client, Config } from './client'
import { type Exchange, isSignIn, type Sender } from './exchange'
import { ResponseFrames } from './response-frames'
import { ResponseWatch, waitsForOthers } from './response-watch'
import { askVersions, authenticate } from './sign-in'
import { Stream } from './stream'
import type { Unanswered } from './unanswered'

const sizeBytes = 4
/** Each request is written at once and then copied, so all share one writer. */
const writer = new Writer()

const labelOf = ({ apiName, apiKey, apiVersion }: Api) => `${apiName}(key: ${apiKey}, version: ${apiVersion})`
export const closed = (): Error => connectionClosed('The connection was closed')

interface Listener {
  answered(): void
  /** Gets the error of a response, before the sender does. */
  refused(error: unknown): void
  /** Called if the wire has closed by itself. */
  broken(wasIdle: boolean): void
}

/**
 * Exchanges the requests and responses of one socket, in order. It never reconnects, so that no half-read response can
 * survive a failure. Like kafkajs' connection it follows `maxInFlightRequests`, holds requests back while the client
 * exceeds a quota or renews its SASL session, and has the same events and debug lines.
 */
export class Wire {
  /** Both lists have the oldest request first. */
  readonly inFlight: Exchange[] = []
  readonly unsent: Exchange[] = []
  versions: Versions = {}
  isOpening = true
  isClosed = false
  /** Whether the wire has closed by itself. */
  isBroken = false
  throttledUntil = Number.NEGATIVE_INFINITY
  private readonly frames = new ResponseFrames(count => this.watch.heard(count), this.receive.bind(this))
  private readonly stream: Stream
  private readonly watch: ResponseWatch
  private readonly alarm = new Alarm(time => this.sendUnsent(time))
  private nextId = 0
  private renewAt = Number.POSITIVE_INFINITY
  private isRenewing = false
  /** The size of the queue in the last REQUEST_QUEUE_SIZE event. */
  private queueSize = 0

  constructor(
    private readonly client: Client,
    readonly config: Config,
    private readonly owner: Sender,
    private readonly unanswered: Unanswered,
    private readonly listener: Listener,
  ) {
    this.stream = new Stream(client, config, this.frames, error => this.break(error))
    this.watch = new ResponseWatch(this, config, client.patience, client.inBackground)
  }

  async open(): Promise<void> {
    await this.stream.open()
    this.versions = await askVersions(this.client, this.config, this.sendForOwner)
    await this.signIn()
    if (this.isClosed) throw closed()
    this.isOpening = false
  }

  send<Response>(call: Call<object, Response>, sender: Sender, blocks: boolean): Promise<Response> {
    return new Promise((resolve, reject) => {
      const { api, body, isBare } = call
      const correlationId = isBare ? -1 : this.nextId++ & 0x7fffffff
      const frame = typeof body === 'function' ? this.frameOf(api, correlationId, body) : null
      const times = { createdAt: now(), sentAt: 0, deadline: null }
      const request: Exchange = {
        call,
        isAwaited: true,
        sender,
        blocks,
        correlationId,
        frame,
        ...times,
        resolve,
        reject,
      }
      if (this.isClosed) reject(connectionClosed('Not connected'))
      // While the session is renewed, the other requests wait.
      else if (isSignIn(request)) this.unsent.unshift(request)
      else this.unsent.push(request)
      if (typeof body === 'function') return this.sendUnsent(times.createdAt)
      body
        .then(bytes => (request.frame = isBare ? bytes : this.frameOf(api, correlationId, () => writer.raw(bytes))))
        .catch(error => {
          remove(this.unsent, request)
          reject(error)
        })
        .then(() => this.client.inBackground(() => this.sendUnsent(now())))
    })
  }

  /** Rejects the requests of one connection without waiting for their responses. Other connections' requests go on. */
  abandon(sender: Sender): void {
    const isOwn = (each: Exchange) => each.sender === sender && each.isAwaited && !isSignIn(each)
    this.giveUp(this.inFlight.filter(isOwn))
    for (const request of [...this.inFlight, ...this.unsent].filter(isOwn)) {
      request.isAwaited = false
      request.reject(closed())
    }
  }

  close(error: unknown): void {
    if (this.isClosed) return
    this.isClosed = true
    this.alarm.clear()
    this.watch.close()
    this.stream.close(error)
    for (const { reject } of [...this.inFlight.splice(0), ...this.unsent.splice(0)]) reject(error)
    this.noteQueueSize(0)
  }

  timedOut(request: Exchange): void {
    const { KafkaJSRequestTimeoutError } = this.client.modules.errors
    this.giveUp(this.inFlight.filter(each => each !== request))
    this.unanswered.ended(request.call.api.apiKey)
    if (request.isAwaited) this.emit('network.request_timeout', this.payloadOf(request))
    this.break(
      new KafkaJSRequestTimeoutError(`Request ${labelOf(request.call.api)} timed out`, this.payloadOf(request)),
    )
  }

  fellSilent(forMs: number): void {
    this.giveUp(this.inFlight)
    this.stream.fail(Object.assign(new Error(`no response for ${Math.round(forMs / 1000)} s`), { code: 'ETIMEDOUT' }))
  }

  private break(error: unknown): void {
    if (this.isClosed) return
    this.isBroken = true
    const wasIdle = this.inFlight.length + this.unsent.length === 0
    this.close(error)
    this.listener.broken(wasIdle)
  }

  private readonly sendForOwner: Send = call => this.send(call, this.owner, false)

  private async signIn(): Promise<void> {
    this.isRenewing = true
    this.renewAt = await authenticate(this.client, this.config, this, this.sendForOwner)
    this.isRenewing = false
    this.sendUnsent(now())
  }

  private frameOf(api: Api, correlationId: number, writeBody: (writer: Writer) => void): Buffer {
    writer.clear()
    writer.int32(0)
    writer.int16(api.apiKey)
    writer.int16(api.apiVersion)
    writer.int32(correlationId)
    writer.nullableString(this.config.clientId)
    writeBody(writer)
    const frame = Buffer.allocUnsafe(writer.length)
    writer.copyTo(frame)
    frame.writeInt32BE(frame.length - sizeBytes)
    this.config.log('debug', `Request ${labelOf(api)}`, { correlationId, expectResponse: true, size: frame.length })
    return frame
  }

  private sendUnsent(time: number): void {
    const { unsent } = this
    while (unsent[0]?.frame && !this.isFull(time) && this.isSignedInFor(unsent[0], time)) {
      const request = unsent.shift()!
      request.sentAt = time
      this.inFlight.push(request)
      this.watch.sent(request)
      this.frames.hasCorrelationIds = !request.call.isBare
      this.stream.write(request.frame!)
      if (this.queueSize > 0) this.noteQueueSize(unsent.length)
    }
    if (unsent.length > 0 && this.isFull(time)) this.noteQueueSize(unsent.length)
  }

  private isFull(time: number): boolean {
    const { maxInFlightRequests: max } = this.config.requestQueue
    if (time < this.throttledUntil) this.alarm.ringBy(this.throttledUntil)
    return time < this.throttledUntil || (max != null && this.inFlight.length >= max)
  }

  /** Renews the SASL session if it is about to end. */
  private isSignedInFor(request: Exchange, time: number): boolean {
    if (time < this.renewAt || isSignIn(request)) return true
    if (!this.isRenewing) this.signIn().catch(error => this.break(error))
    return false
  }

  private receive(correlationId: number, size: number): BodyReader<void> {
    const request = this.inFlight.find(each => each.correlationId === correlationId)
    const body = request?.call.read(request.call.api.apiVersion, size)
    const end = () => {
      if (this.isClosed) return
      if (request) this.received(request, size, body!)
      else this.config.log('warn', 'Response without match', { correlationId })
    }
    return { add: body?.add ?? (() => {}), end }
  }

  private received(request: Exchange, size: number, body: BodyReader<object | Promise<object>>): void {
    const time = now()
    remove(this.inFlight, request)
    this.watch.answered(request, time)
    this.client.answeredAt[request.call.api.apiKey] = time
    this.unanswered.ended(request.call.api.apiKey)
    const failed = (error: unknown) => {
      this.config.log('debug', `Response ${labelOf(request.call.api)}`, { error: (error as Error)?.message })
      this.listener.refused(error)
      request.reject(error)
    }
    try {
      const parse = (decoded: object) => this.parse(request, size, decoded)
      const decoded = body.end()
      if ('then' in decoded) decoded.then(parse).then(request.resolve, failed)
      else request.resolve(parse(decoded))
    } catch (error) {
      failed(error)
    }
    this.sendUnsent(time)
    this.listener.answered()
    if (this.config.requestQueue.instrumentationEmitter?.emitter?.listenerCount('network.request'))
      this.emit('network.request', { ...this.payloadOf(request), size, duration: time - request.sentAt })
  }

  private parse({ call, correlationId }: Exchange, size: number, decoded: object): unknown {
    const { clientSideThrottleTime: throttleMs = 0 } = decoded as { clientSideThrottleTime?: number }
    // The client exceeds a quota, and has to hold its requests back (KIP-219).
    if (throttleMs > 0) {
      this.config.log('debug', `Client side throttling in effect for ${throttleMs}ms`)
      this.throttledUntil = Math.max(this.throttledUntil, now() + throttleMs)
    }
    const isHidden = call.isBare || (call.api.apiName === 'Fetch' && !this.config.shouldLogFetchBuffer)
    const data = isHidden ? '[filtered]' : decoded
    this.config.log('debug', `Response ${labelOf(call.api)}`, { correlationId, size, data })
    return call.parse ? call.parse(decoded) : decoded
  }

  private payloadOf({ call, correlationId, createdAt, sentAt }: Exchange) {
    const { broker, clientId } = this.config
    const { apiName, apiKey, apiVersion } = call.api
    const toDate = Date.now() - now()
    const times = { createdAt: createdAt + toDate, sentAt: sentAt + toDate, pendingDuration: sentAt - createdAt }
    return { broker, clientId, correlationId, ...times, apiName, apiKey, apiVersion }
  }

  /** A repeated JoinGroup or SyncGroup never times out, because a lost one looks the same as a long round. */
  private giveUp(requests: readonly Exchange[]): void {
    for (const request of requests.filter(each => each.isAwaited && !waitsForOthers(each))) {
      const emit = () =>
        this.isAnsweredElsewhere(request) || this.emit('network.request_timeout', this.payloadOf(request))
      this.unanswered.givenUp(request.call.api.apiKey, request.sender, request.deadline!.at, emit)
    }
  }

  /**
   * Whether a timeout needs no REQUEST_TIMEOUT event, because another broker has answered such a request since. Any
   * broker can answer Metadata or FindCoordinator. ApiVersions always counts, as its socket may be meant for those.
   */
  private isAnsweredElsewhere({ call, sentAt }: Exchange): boolean {
    const { apiKey } = call.api
    const isForAnyBroker = apiKey === apiKeys.Metadata || apiKey === apiKeys.GroupCoordinator
    return apiKey === apiKeys.ApiVersions || (isForAnyBroker && this.client.answeredAt[apiKey]! >= sentAt)
  }

  private noteQueueSize(queueSize: number): void {
    if (queueSize === this.queueSize) return
    const { broker, clientId } = this.config
    this.queueSize = queueSize
    this.emit('network.request_queue_size', { broker, clientId, queueSize })
  }

  private emit(event: string, payload: object): void {
    const { reporter } = this.client
    if (reporter) guardListeners(reporter, () => this.config.requestQueue.instrumentationEmitter?.emit(event, payload))
  }
}
