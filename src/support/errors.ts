/** Codes of the errors that this package throws. */
export type ErrorCode =
  /** An option that is unknown, or of the wrong type or range. */
  | 'STICKY_ERR_INVALID_OPTION'
  /** The input of the planner's `plan()` function or of the `plan` command is invalid. The message names the field. */
  | 'STICKY_ERR_INVALID_REQUEST'
  /** The mock timers of `node:test` were enabled before this package was loaded. */
  | 'STICKY_ERR_MOCK_TIMERS'
  /** The consumer comes from a copy of kafkajs that is too old, such as the kafkajs 1 of a wrapper library. */
  | 'STICKY_ERR_UNSUPPORTED_KAFKAJS'
  /** Another process has joined the group with this consumer's `groupInstanceId`. */
  | 'STICKY_ERR_FENCED_INSTANCE_ID'
  /** `enforceRebalance()` has found no consumer in its group, or the consumer has stopped before the rebalance ended. */
  | 'STICKY_ERR_NOT_RUNNING'
  /** `enforceRebalance()` was called for a consumer that runs kafkajs' own loop. */
  | 'STICKY_ERR_KAFKAJS_LOOP'

const brand = Symbol.for('kafkajs-sticky-assignor.error')

/** Base of all errors of this package. `instanceof` also recognises errors of another copy of the package. */
export class StickyAssignorError extends Error {
  readonly code: ErrorCode
  /** The name of the option or request field that caused the error. */
  readonly field: string
  /** Always false, so that kafkajs neither retries the failed call nor restarts the consumer after this error. */
  readonly retriable = false

  constructor(code: ErrorCode, field: string, message: string) {
    super(message)
    this.name = 'StickyAssignorError'
    this.code = code
    this.field = field
    Object.defineProperty(this, brand, { value: true })
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && (value as Record<symbol, unknown>)[brand] === true
  }
}

const maxDescriptionLength = 300

/**
 * Describes any thrown value in one short line, for the log and for `status()`. Never throws. Of an object, it shows
 * only the name, and the message or else a code, because other fields can hold records and secrets.
 */
export function describeError(error: unknown): string {
  try {
    const text = (isObject(error) ? describeObject(error) : String(error)).replace(/\s+/g, ' ').trim()
    return text.length > maxDescriptionLength
      ? `${text.slice(0, maxDescriptionLength - 1)}…`
      : text || 'an empty string'
  } catch {
    return 'a value that cannot be shown'
  }
}

function describeObject(error: Record<string, unknown>): string {
  const { name, message, stack } = error
  // If a handler throws an object without a message, kafkajs makes that object the `message` of its own error.
  const detail = detailOf(error) ?? (isObject(message) ? detailOf(message) : undefined)
  // Only an error's `name` is a type: that of another object may be a customer's. `instanceof` misses other realms.
  const isError = error instanceof Error || (typeof stack === 'string' && typeof name === 'string')
  if (isError) return detail ? `${name}: ${detail}` : String(name)
  return detail ?? `a value of type ${Object.getPrototypeOf(error)?.constructor?.name || 'Object'} without a message`
}

/** Node's AggregateError for a refused connection has an empty message, and says what happened only in its `code`. */
function detailOf(error: Record<string, unknown>): string | undefined {
  if (typeof error.message === 'string' && error.message) return error.message
  const field = ['code', 'statusCode', 'status'].find(each => ['string', 'number'].includes(typeof error[each]))
  return field && `${field} ${error[field]}`
}

const isObject = (value: unknown): value is Record<string, unknown> => Object(value) === value
