/**
 * The output of a command ends up in CI logs and bug reports. A broker's error message can repeat credentials, and an
 * error from a `--config` module can hold anything. No filter would know every secret, so commands print the names of
 * errors, and never their messages.
 */
import { constants } from 'node:os'

/** OpenSSL's and Node's codes for a certificate that is not accepted. */
export const certificateCode = /^(ERR_TLS|CERT|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO)_[A-Z_]+$/
/** Since OpenSSL 3.2, the codes of some TLS alerts have a slash. */
const nodeCode = /^(ERR_[A-Z\d_/]+|EAI_[A-Z]+|ENOTFOUND|MODULE_NOT_FOUND)$/

/** Returns the code that Node has given to an error, such as `ENOENT`, or else its class, such as `TypeError`. */
export function errorName(thrown: unknown): string {
  const { code, name } = Object(thrown)
  if (Object.hasOwn(constants.errno, code) || nodeCode.test(code) || certificateCode.test(code)) return code
  return /^(KafkaJS[A-Za-z]+|[A-Za-z]*(Error|Exception))$/.test(name) ? name : 'Error'
}

const kafkaErrors = (): { type: string; code: number; message: string }[] =>
  require('kafkajs/src/protocol/error').errorCodes

/** Returns the name of the Kafka error code that `thrown` carries, or undefined if it carries none. */
export function kafkaErrorOf(thrown: unknown): string | undefined {
  const { type, errorCode } = Object(thrown)
  return kafkaErrors().find(known => known.type === type || known.code === errorCode)?.type
}

/** Returns the names of the Kafka errors that `text` mentions, either by name or by kafkajs' message for the error. */
export function kafkaErrorsIn(text: string): string[] {
  const words = new Set(text.split(/\W+/))
  return kafkaErrors().flatMap(({ type, message }) => (words.has(type) || text.includes(message) ? type : []))
}
