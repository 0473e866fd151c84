/** Codes of the errors that this package throws. */
export type ErrorCode =
  /** An option that is unknown, or of the wrong type or range. */
  | 'STICKY_ERR_INVALID_OPTION'
  /** The input of the planner's `plan()` function or of the `plan` command is invalid. The message names the field. */
  | 'STICKY_ERR_INVALID_REQUEST'
  /** The mock timers of `node:test` were enabled before this package was loaded. */
  | 'STICKY_ERR_MOCK_TIMERS'
  /** Another process has joined the group with this consumer's `groupInstanceId`. */
  | 'STICKY_ERR_FENCED_INSTANCE_ID'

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

/** Formats any thrown value as a string for the log. Never throws, even if the value cannot be turned into a string. */
export function describeError(error: unknown): string {
  try {
    return error instanceof Error ? `${error.name}: ${error.message}` : String(error)
  } catch {
    return 'a value that cannot be shown'
  }
}
