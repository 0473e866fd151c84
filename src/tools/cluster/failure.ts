import { CommandError } from '../command'
import type { ConnectionSettings } from '../connection-flags'

/** An error of kafkajs or Node, with the optional fields that help to explain it to the user. */
interface Failure extends Error {
  /** The name of the error code in the broker's response, such as `GROUP_AUTHORIZATION_FAILED`. */
  readonly type?: string
  /** A system or OpenSSL error code, or Kafka's numeric error code. */
  readonly code?: string | number
  /** For a connection error, the `host:port` of the broker. */
  readonly broker?: string
}

/** Returns the original error. When its retries run out, kafkajs wraps that error in another one, as the `cause`. */
export function rootCause(thrown: unknown): Failure {
  const error = thrown as Error | undefined
  if (error?.cause instanceof Error) return rootCause(error.cause)
  return error?.name ? error : new Error(String(thrown))
}

/** Returns a short reason for a failed connection, such as `connection refused`. `tls` says whether it used TLS. */
export function connectionReason(failure: Failure, tls: boolean): string {
  const message = failure.message.replace(/^(Connection error|Failed to connect): /, '')
  const code = String(failure.code)
  if (reasons[code]) return reasons[code]
  if (/^(ERR_SSL|EPROTO)/.test(code)) return `the TLS handshake failed (${code}): does this port use TLS?`
  if (/^(ERR_TLS|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO)/.test(code))
    return `its certificate is not accepted: ${message} (${code})`
  if (failure.name === 'KafkaJSConnectionClosedError')
    return `it closed the connection: does this port want ${tls ? 'SASL' : 'TLS or SASL'}?`
  return /timeout/i.test(message) ? 'timed out' : message
}

const reasons: Record<string, string> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'temporary DNS failure',
  ETIMEDOUT: 'timed out',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to its network',
}

/** Converts an error of kafkajs into a one-line explanation for the user. */
export function clusterError(thrown: unknown, { groupId, client: { ssl, brokers } }: ConnectionSettings): CommandError {
  if (thrown instanceof CommandError) return thrown
  const failure = rootCause(thrown)
  const { name, type, broker, message } = failure
  if (type === 'GROUP_AUTHORIZATION_FAILED')
    return new CommandError('STICKY_ERR_NO_PERMISSION', `no permission to DESCRIBE group ${JSON.stringify(groupId)}`)
  if (type?.endsWith('_AUTHORIZATION_FAILED'))
    return new CommandError('STICKY_ERR_NO_PERMISSION', `${message} (${type})`)
  if (name === 'KafkaJSSASLAuthenticationError' || type?.includes('SASL'))
    return new CommandError('STICKY_ERR_AUTHENTICATION', `the broker refuses to authenticate: ${message}`)
  if (name.startsWith('KafkaJSConnection') && broker) {
    const reason = connectionReason(failure, ssl !== false)
    const named = Array.isArray(brokers) && !brokers.includes(broker) ? ' (from advertised.listeners)' : ''
    return new CommandError('STICKY_ERR_UNREACHABLE', `broker ${broker}${named} cannot be reached: ${reason}`)
  }
  return new CommandError('STICKY_ERR_CLUSTER', type ? `${message} (${type})` : message)
}
