import type { KafkaJSConnection } from '../../kafkajs/internals'
import { Writer } from '../../protocol/writer'
import type { Api } from '../decoding/own-requests'
import type { SilenceWatch } from './silent-connections'

/** SaslHandshake, ApiVersions and SaslAuthenticate. */
const beforeAuthentication: readonly number[] = [17, 18, 36]
const sizeBytes = 4
/** Each request is written at once and then copied, so all share one writer. */
const writer = new Writer()

/** How to write one type of request in one version, and how to read its response. */
export interface Format<Content, Decoded extends object> {
  readonly api: Api
  /** The request's name in kafkajs' log lines; see `labelOf`. */
  readonly label: string
  write(writer: Writer, content: Content, version: number): void
  decode(bytes: Buffer, version: number): Decoded | Promise<Decoded>
  /** Turns error codes into errors. */
  parse(decoded: Decoded): unknown
}

export const labelOf = ({ apiName, apiKey, apiVersion }: Api) => `${apiName}(key: ${apiKey}, version: ${apiVersion})`

/**
 * Sends the requests of one of this package's sockets, in place of kafkajs' `Connection.send()`. That takes a dozen
 * promises and three new buffers for each request, which are much of a consumer's CPU time at low traffic. kafkajs
 * still authenticates, and its queue still enforces `maxInFlightRequests`, timeouts and quotas, and emits its events.
 */
export class Wire {
  /** @param isOpening whether the socket is still being opened. Its owner then reports the errors. */
  constructor(
    private readonly connection: KafkaJSConnection,
    private readonly silence: SilenceWatch,
    private readonly isOpening: () => boolean,
  ) {}

  /** Sends a request that kafkajs encodes and decodes. */
  readonly sendEncoded: KafkaJSConnection['send'] = async ({ request, response, logResponseError = true }) => {
    const { broker, clientId, logger } = this.connection
    const label = labelOf(request)
    const logged = (error: Error) => {
      const level = logResponseError && !this.isOpening() ? 'error' : 'debug'
      logger?.[level](`Response ${label}`, { broker, clientId, error: error.message })
      throw error
    }
    const format: Format<Buffer, object> = {
      api: request,
      label,
      write: (writer, bytes) => writer.raw(bytes),
      decode: bytes => (response.decode(bytes) as Promise<object>).catch(logged),
      parse: decoded => response.parse(decoded).catch(logged),
    }
    return this.send(format, (await request.encode()).buffer)
  }

  /** @param waitMs for how long the broker may hold the response back, if that is known */
  send<Content, Decoded extends object>(format: Format<Content, Decoded>, content: Content, waitMs = 0) {
    const { connection } = this
    const { apiKey } = format.api
    if (!connection.sasl || beforeAuthentication.includes(apiKey) || connection.isAuthenticated())
      return this.exchange(format, content, waitMs)
    return connection.authenticate().then(() => this.exchange(format, content, waitMs))
  }

  private exchange<Content, Decoded extends object>(
    format: Format<Content, Decoded>,
    content: Content,
    waitMs: number,
  ) {
    return new Promise<unknown>((resolve, reject) => {
      const { connection, silence } = this
      const { broker, clientId, logger, requestQueue } = connection
      const { apiKey, apiName, apiVersion } = format.api
      connection.failIfNotConnected()
      const correlationId = connection.nextCorrelationId()
      const frame = this.frameOf(format, content, correlationId)
      logger?.debug(`Request ${format.label}`, {
        broker,
        clientId,
        correlationId,
        expectResponse: true,
        size: frame.length,
      })
      const watched = silence.sent(apiName, waitMs)

      const received = ({ size, payload }: { size: number; payload: Buffer }) => {
        const parse = (decoded: Decoded) => {
          const { clientSideThrottleTime = 0 } = decoded as { clientSideThrottleTime?: number }
          if (clientSideThrottleTime > 0) requestQueue.maybeThrottle(clientSideThrottleTime)
          const data = apiName === 'Fetch' && !connection.shouldLogFetchBuffer ? '[filtered]' : decoded
          logger?.debug(`Response ${format.label}`, { broker, clientId, correlationId, size, data })
          return format.parse(decoded)
        }
        silence.answered(watched)
        try {
          const decoded = format.decode(payload, apiVersion)
          resolve('then' in decoded ? decoded.then(parse) : parse(decoded))
        } catch (error) {
          reject(error)
        }
      }
      const failed = (error: unknown) => {
        silence.ended(watched)
        reject(error)
      }
      requestQueue.push({
        entry: { apiKey, apiName, apiVersion, correlationId, resolve: received, reject: failed },
        expectResponse: true,
        requestTimeout: waitMs,
        sendRequest: () => connection.socket?.write(frame),
      })
    })
  }

  private frameOf<Content>(
    { api, write }: Pick<Format<Content, object>, 'api' | 'write'>,
    content: Content,
    id: number,
  ) {
    writer.clear()
    writer.int16(api.apiKey)
    writer.int16(api.apiVersion)
    writer.int32(id)
    writer.nullableString(this.connection.clientId)
    write(writer, content, api.apiVersion)
    const frame = Buffer.allocUnsafe(sizeBytes + writer.length)
    frame.writeInt32BE(writer.length)
    writer.copyTo(frame, sizeBytes)
    return frame
  }
}
