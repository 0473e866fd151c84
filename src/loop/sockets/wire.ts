import type { KafkaJSConnection } from '../../kafkajs/internals'
import { Writer } from '../../protocol/writer'
import { now } from '../../support/timing'
import type { Api } from '../requests/own-requests'
import { labelOf, type Queued, RequestQueue } from './request-queue'
import { ResponseFrames } from './response-frames'
import type { SilenceWatch } from './silent-connections'

/** SaslHandshake, ApiVersions and SaslAuthenticate. */
const beforeAuthentication: readonly number[] = [17, 18, 36]
const sizeBytes = 4
/** Each request is written at once and then copied, so all share one writer. */
const writer = new Writer()

/** How to write one type of request in one version, and how to read its response. */
export interface Format<Content, Decoded extends object> {
  readonly api: Api
  /** The texts of kafkajs' debug lines; see `linesOf`. */
  readonly lines: { readonly request: string; readonly response: string }
  write(writer: Writer, content: Content, version: number): void
  decode(body: readonly Buffer[], version: number): Decoded | Promise<Decoded>
  /** Turns error codes into errors. */
  parse(decoded: Decoded): unknown
}

export const linesOf = (api: Api) => ({ request: `Request ${labelOf(api)}`, response: `Response ${labelOf(api)}` })

interface Exchange extends Queued {
  readonly format: Format<unknown, object>
  resolve(response: unknown): void
}

/**
 * Exchanges the requests and responses of one of this package's sockets. kafkajs' connection still opens the socket,
 * authenticates, and notices its end. But its `send()` takes a dozen promises and three new buffers for each request,
 * which would be much of a consumer's CPU time at low traffic.
 */
export class Wire {
  private readonly queue: RequestQueue<Exchange>
  private readonly frames = new ResponseFrames((id, size, body) => this.queue.received(id, size, body))

  /** @param isOpening whether the socket is still being opened. Its owner then reports the errors. */
  constructor(
    private readonly connection: KafkaJSConnection,
    silence: SilenceWatch,
    private readonly isOpening: () => boolean,
  ) {
    this.queue = new RequestQueue(connection, silence, (exchange, size, body) => this.read(exchange, size, body))
    const processData = connection.processData.bind(connection)
    // Before Kafka 1.0, the messages of SASL are no requests, and kafkajs has to read them.
    connection.processData = data => (connection.authHandlers ? processData(data) : this.frames.add(data))
    connection.send = this.sendEncoded
  }

  /** Sends a request that kafkajs encodes and decodes. */
  private readonly sendEncoded: KafkaJSConnection['send'] = async protocol => {
    const { request, response, requestTimeout, logResponseError = true } = protocol
    const { broker, clientId, logger } = this.connection
    const lines = linesOf(request)
    const logged = (error: Error) => {
      const level = logResponseError && !this.isOpening() ? 'error' : 'debug'
      logger?.[level](lines.response, { broker, clientId, error: error.message })
      throw error
    }
    const format: Format<Buffer, object> = {
      api: request,
      lines,
      write: (writer, bytes) => writer.raw(bytes),
      decode: body => (response.decode(Buffer.concat(body)) as Promise<object>).catch(logged),
      parse: decoded => response.parse(decoded).catch(logged),
    }
    return this.send(format, (await request.encode()).buffer, requestTimeout)
  }

  /** @param waitMs for how long the broker may hold the response back, if that is known */
  send<Content, Decoded extends object>(format: Format<Content, Decoded>, content: Content, waitMs = 0) {
    const { connection } = this
    if (!connection.sasl || beforeAuthentication.includes(format.api.apiKey) || connection.isAuthenticated())
      return this.exchange(format, content, waitMs)
    return connection.authenticate().then(() => this.exchange(format, content, waitMs))
  }

  private exchange(format: Exchange['format'], content: unknown, waitMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { connection } = this
      const { broker, clientId, logger } = connection
      const { api } = format
      connection.failIfNotConnected()
      const correlationId = connection.nextCorrelationId()
      writer.clear()
      writer.int32(0)
      writer.int16(api.apiKey)
      writer.int16(api.apiVersion)
      writer.int32(correlationId)
      writer.nullableString(clientId)
      format.write(writer, content, api.apiVersion)
      const frame = Buffer.allocUnsafe(writer.length)
      writer.copyTo(frame)
      frame.writeInt32BE(frame.length - sizeBytes)
      logger?.debug(format.lines.request, { broker, clientId, correlationId, expectResponse: true, size: frame.length })
      this.queue.add({ api, format, correlationId, frame, waitMs, createdAt: now(), sentAt: 0, resolve, reject })
    })
  }

  private read(exchange: Exchange, size: number, body: readonly Buffer[]): void {
    try {
      const decoded = exchange.format.decode(body, exchange.api.apiVersion)
      exchange.resolve(
        'then' in decoded
          ? decoded.then(each => this.parse(exchange, size, each))
          : this.parse(exchange, size, decoded),
      )
    } catch (error) {
      exchange.reject(error)
    }
  }

  private parse({ api, format, correlationId }: Exchange, size: number, decoded: object): unknown {
    const { broker, clientId, logger, shouldLogFetchBuffer } = this.connection
    const { clientSideThrottleTime = 0 } = decoded as { clientSideThrottleTime?: number }
    if (clientSideThrottleTime > 0) this.queue.throttle(clientSideThrottleTime)
    const data = api.apiName === 'Fetch' && !shouldLogFetchBuffer ? '[filtered]' : decoded
    logger?.debug(format.lines.response, { broker, clientId, correlationId, size, data })
    return format.parse(decoded)
  }
}
