import { createSecureContext } from 'node:tls'
import type { KafkaConfig } from 'kafkajs'
import { CommandError } from '../command'
import { isAddress } from '../config-file'
import type { ConnectionSettings } from '../connection-flags'
import { certificateCode, errorName, kafkaErrorOf, kafkaErrorsIn } from '../error-names'
import { mebibyte } from '../input'
import { isCertificate } from '../pem'
import { maxResponseBytes } from './bounded-sockets'

/** An error of kafkajs or Node, with the optional fields that help to explain it to the user. */
interface Failure extends Error {
  /** The name of the error code in the broker's response, such as `GROUP_AUTHORIZATION_FAILED`. */
  readonly type?: string
  /** For a connection error, the `host:port` of the broker. */
  readonly broker?: string
}

/** Ends the message of each failure that a longer `--timeout` may prevent. */
export const timeoutAdvice = '; if the cluster is slow, raise --timeout'
const timedOut = `timed out${timeoutAdvice}`

/** Returns the original error. When its retries run out, kafkajs wraps that error in another one, as the `cause`. */
export function rootCause(thrown: unknown): Failure {
  const error = thrown as Error | undefined
  if (error?.cause instanceof Error) return rootCause(error.cause)
  return error?.name ? error : new Error(String(thrown))
}

/** Returns a short reason for a failed connection, such as `connection refused`. `tls` says whether it used TLS. */
export function connectionReason(failure: Failure, tls: boolean): string {
  const code = errorName(failure)
  if (reasons[code]) return reasons[code]
  if (/^(ERR_SSL|EPROTO)/.test(code)) return `the TLS handshake failed (${code}): does this port use TLS?`
  if (certificateCode.test(code)) return `its certificate is not accepted (${code})`
  if (failure.name === 'KafkaJSConnectionClosedError')
    return `it closed the connection: does this port want ${tls ? 'SASL' : 'TLS or SASL'}?`
  // Two errors of kafkajs have no code, and are recognised by their messages. "Failed to connect" means that creating
  // the socket threw an exception.
  if (/^Failed to connect: /.test(failure.message))
    return 'no socket can be opened: check the TLS key, or socketFactory'
  return failure.message === 'Connection timeout' ? timedOut : code
}

const reasons: Record<string, string> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'temporary DNS failure',
  ETIMEDOUT: timedOut,
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to its network',
  EMSGSIZE: `its response is larger than the limit of ${maxResponseBytes / mebibyte} MiB: is this a port of Kafka?`,
}

/**
 * Returns why Node refuses the TLS options, or undefined if it accepts them. The options are tried again here, because
 * kafkajs passes on only the message of Node's error, and not its code.
 */
function tlsProblem(ssl: KafkaConfig['ssl'], failure: Failure): string | undefined {
  // Node silently skips a CA that it cannot parse, and then rejects every broker's certificate.
  const ca = typeof ssl === 'object' && ssl.ca
  if (ca && certificateCode.test(errorName(failure)) && ![ca].flat().some(isCertificate))
    return 'ssl.ca of --config has no certificate in PEM format; it takes the content of a file, not its path'
  try {
    if (typeof ssl === 'object') createSecureContext(ssl)
    return undefined
  } catch (error) {
    return `this client's TLS certificate, key or options cannot be used (${errorName(error)})`
  }
}

/**
 * Explains a failure in one line. The line quotes no text from a broker or from the user's code, because such text may
 * contain secrets.
 */
export function clusterError(thrown: unknown, { client: { ssl, brokers } }: ConnectionSettings): CommandError {
  if (thrown instanceof CommandError) return thrown
  const failure = rootCause(thrown)
  const { name, broker, message } = failure
  const type = kafkaErrorOf(failure)
  if (name === 'KafkaJSSASLAuthenticationError' || type?.includes('SASL')) {
    const why = type ?? kafkaErrorsIn(message)[0]
    return new CommandError('STICKY_ERR_AUTHENTICATION', `the SASL authentication has failed${why ? ` (${why})` : ''}`)
  }
  if (type) {
    const code = type.endsWith('_AUTHORIZATION_FAILED') ? 'STICKY_ERR_NO_PERMISSION' : 'STICKY_ERR_CLUSTER'
    return new CommandError(code, `the broker answered ${type}`)
  }
  if (/^KafkaJSConnection/.test(name) && broker) {
    const isAdvertised = Array.isArray(brokers) && !brokers.includes(broker)
    // An address from a `brokers` function has not been validated and may contain credentials, so check it first.
    const given = isAddress(broker) ? broker : 'with an invalid address'
    const which = isAdvertised ? `${broker} (from advertised.listeners)` : given
    const reason = tlsProblem(ssl, failure) ?? connectionReason(failure, ssl !== false)
    return new CommandError('STICKY_ERR_UNREACHABLE', `broker ${which} cannot be reached: ${reason}`)
  }
  const unknown = `${errorName(failure)} was thrown; its message is left out, as it may hold a secret`
  return new CommandError('STICKY_ERR_CLUSTER', explanations.get(name) ?? unknown)
}

const explanations = new Map([
  ['KafkaJSServerDoesNotSupportApiKey', 'the broker does not offer the request'],
  ['KafkaJSRequestTimeoutError', `the broker did not answer${timeoutAdvice}`],
  ['KafkaJSConnectionClosedError', 'the connection was closed'],
  ['EmptyResponseError', 'the response is empty'],
])

/** The reason for a failed request in a few words. */
export const shortReason = (error: unknown): string => {
  if (error instanceof CommandError) return error.message
  const failure = rootCause(error)
  return kafkaErrorOf(failure) ?? connectionReason(failure, false)
}
