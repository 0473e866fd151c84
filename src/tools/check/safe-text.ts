/**
 * The output of `check` is meant for bug reports. A broker's error message can repeat credentials, and an error of a
 * function in `--config` can hold anything. No filter would know every secret, so such text is never printed: only the
 * names of errors are.
 */
import { clusterError, rootCause } from '../cluster/failure'
import { CommandError } from '../command'
import type { ConnectionSettings } from '../connection-flags'

type KafkaError = { type: string; code: number; message: string }

/** Returns the names of the Kafka errors that `text` has by name, by number, or in the words of kafkajs. */
export function kafkaErrorsIn(text: string): string[] {
  const words = new Set(text.split(/\W+/))
  const isIn = ({ type, code, message }: KafkaError) =>
    words.has(type) || text.includes(message) || text.match(/\berror code (-?\d+)/)?.[1] === String(code)
  const known: KafkaError[] = require('kafkajs/src/protocol/error').errorCodes
  return known.filter(isIn).map(({ type }) => type)
}

/** Explains a failure in one line, which has no text from a broker or from the user's code. */
export function safeError(thrown: unknown, settings: ConnectionSettings): CommandError {
  if (thrown instanceof CommandError) return thrown
  const { name, type, code, broker, message } = rootCause(thrown)
  const [kafkaError] = kafkaErrorsIn(String(type ?? message))
  const failure = (text: string) => new CommandError('STICKY_ERR_CLUSTER', text)
  if (name === 'KafkaJSSASLAuthenticationError')
    return failure(`the SASL authentication has failed${kafkaError ? ` (${kafkaError})` : ''}; ${whereToSee}`)
  if (kafkaError) return failure(`the broker answered ${kafkaError}`)
  if (name === 'KafkaJSServerDoesNotSupportApiKey' || message.startsWith('the broker does not offer'))
    return failure('the broker does not offer the request')
  if (message === 'the response is empty') return failure(message)
  if (name === 'KafkaJSRequestTimeoutError' || /no response for \d+ s$/.test(message))
    return failure('the broker did not answer')
  const systemCode = /^[A-Z_]+$/.test(String(code)) ? String(code) : undefined
  if (!name.startsWith('KafkaJSConnection') || !broker)
    return failure(`${systemCode ?? (/^[A-Za-z]*Error$/.test(name) ? name : 'an error')} was thrown; ${whereToSee}`)
  const reason = /timeout/i.test(message) ? 'timeout' : (systemCode ?? 'connection error')
  return clusterError(Object.assign(new Error(reason), { name, code: systemCode, broker }), settings)
}

const whereToSee = 'the command "inspect" prints the message, which may hold a secret'
