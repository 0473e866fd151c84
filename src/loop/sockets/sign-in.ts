// The requests with which a socket begins.
import { errorCodes } from '../../cluster/codes'
import { kindOf, typeOf } from '../../cluster/failures'
import type { ProtocolRequest } from '../../kafkajs/internals'
import { now } from '../../support/timing'
import { callOf, type Send, type Versions, whole } from '../requests/call'
import type { Client, Config } from './client'

const saslAuthenticateApi = { apiKey: 36, apiVersion: 0, apiName: 'SaslAuthenticate' }
/** A broker refuses to renew a session twice in a second, however soon that ends. */
const minRenewalMs = 1000
/** kafkajs' default `reauthenticationThreshold`. The option is NaN if it is read from an unset variable. */
const usualThresholdMs = 10_000

/** Sends ApiVersions, in older versions of it until the broker knows one. */
export async function askVersions({ modules }: Client, { connectionTimeout }: Config, send: Send): Promise<Versions> {
  const formats = modules.protocol.requests.ApiVersions!
  for (let version = formats.versions.length - 1; ; version--) {
    try {
      const request = { ...formats.protocol({ version })(), requestTimeout: connectionTimeout }
      const { apiVersions } = await send(callOf<{ apiVersions: (Versions[0] & { apiKey: number })[] }>(request))
      return Object.fromEntries(apiVersions.map(each => [each.apiKey, each]))
    } catch (error) {
      if (version === 0 || typeOf(error) !== 'UNSUPPORTED_VERSION') throw error
    }
  }
}

interface Peer {
  readonly versions: Versions
  readonly isClosed: boolean
  readonly isBroken: boolean
  readonly isOpening: boolean
}

/** Authenticates with kafkajs' SASL mechanisms or the service's own. Returns when to do so again, by `now()` (KIP-368). */
export async function authenticate(client: Client, config: Config, peer: Peer, send: Send): Promise<number> {
  const { host, port, sasl, reauthenticationThreshold } = config
  if (!sasl) return Number.POSITIVE_INFINITY
  const connection = {
    host,
    port,
    sasl: client.functions.guardSasl(sasl, config.authenticationTimeout),
    send: (request: ProtocolRequest) =>
      send(callOf<SaslResponse>(request)).then(each => unlessRefused(each, client, config)),
    sendAuthRequest: (message: BareMessage) => sendBare(message, send),
  }
  const hasRequest = saslAuthenticateApi.apiKey in peer.versions
  const authenticator = new client.modules.Authenticator(connection, quieter(config, peer), peer.versions, hasRequest)
  await authenticator.authenticate()
  const lifetimeMs = Number(authenticator.sessionLifetime)
  if (!lifetimeMs) return Number.POSITIVE_INFINITY
  const thresholdMs = Number.isNaN(Number(reauthenticationThreshold)) ? usualThresholdMs : reauthenticationThreshold
  return now() + Math.max(lifetimeMs - thresholdMs, Math.min(minRenewalMs, lifetimeMs / 2))
}

/** `authBytes` begin with their size. */
type SaslResponse = { authBytes?: Buffer }

/**
 * A broker refuses an OAuth token not with an error code, but with a JSON object that has a `status` (RFC 7628). kafkajs'
 * mechanism does not read it.
 */
function unlessRefused(response: SaslResponse, { modules }: Client, { sasl }: Config): SaslResponse {
  const text = String(response.authBytes?.subarray(4))
  if (sasl?.mechanism?.toUpperCase() !== 'OAUTHBEARER' || !text.includes('"status"')) return response
  const error = modules.protocolErrors.createErrorFromCode(errorCodes.SASL_AUTHENTICATION_FAILED)
  throw Object.assign(error, { message: `the broker refuses the token: ${text}` })
}

interface BareMessage {
  request: { encode(): Buffer | Promise<Buffer> }
  response?: ProtocolRequest['response']
}

/** Before Kafka 1.0, SASL messages are no requests. A mechanism reads and writes each with its size in front. */
async function sendBare({ request, response }: BareMessage, send: Send): Promise<unknown> {
  const read = whole(message => {
    const bytes = Buffer.concat([Buffer.alloc(4), message])
    bytes.writeInt32BE(message.length)
    return { bytes }
  })
  const body = Promise.resolve(request.encode())
  const { bytes } = await send({ api: saslAuthenticateApi, isBare: true, body, read })
  return response?.parse(await response.decode(bytes))
}

/**
 * A mechanism logs an error for each failure. That is left out if a stop has cut the authentication short, or if the
 * credentials of a new socket are rejected, which the socket's owner reports.
 */
function quieter({ logger }: Config, peer: Peer) {
  const isDenial = (message: string) => kindOf({ name: 'KafkaJSSASLAuthenticationError', message }) === 'denied'
  const isMuted = (message: string) => (peer.isClosed && !peer.isBroken) || (peer.isOpening && isDenial(message))
  return {
    namespace(name: string) {
      const inner = logger.namespace!(name)
      return { ...inner, error: (message: string, fields?: object) => isMuted(message) || inner.error(message, fields) }
    },
  }
}
