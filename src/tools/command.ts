/** Where a command reads and writes. */
export interface Io {
  readonly stdin: AsyncIterable<Uint8Array | string>
  readonly stdout: NodeJS.WritableStream
  readonly stderr: NodeJS.WritableStream
}

export interface Command {
  /** One line for the list of commands. */
  readonly summary: string
  /** The whole help text. Its first paragraph is the usage. */
  readonly help: string
  /** Returns the exit status. Throws UsageError for flags and arguments that it does not understand. */
  run(args: string[], io: Io): Promise<number>
}

/** Wrong flags or arguments: the usage is shown, and the exit status is 2. */
export class UsageError extends Error {}

/** The command failed. The user gets the message without a stack trace, and exit status 1. */
export class CommandError extends Error {
  constructor(
    /** Identifies the failure in the output of `inspect --format json`. */
    readonly code: `STICKY_ERR_${string}`,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options)
  }
}

export const invalidFlag = (flag: string, expected: string, value: string): UsageError =>
  new UsageError(`${flag}: expected ${expected}, got ${JSON.stringify(value)}`)

/** Returns a flag's value if it is allowed, and throws a UsageError otherwise. */
export function oneOf<T extends string>(flag: string, allowed: readonly T[], value: string): T {
  if (!allowed.includes(value as T)) throw invalidFlag(flag, `one of ${allowed.join(', ')}`, value)
  return value as T
}

/** Returns a flag's value as an integer from `min` to `max`, and throws a UsageError otherwise. */
export function integerFlag(flag: string, unit: string, value: string, min: number, max: number): number {
  if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
  throw invalidFlag(flag, `${unit} from ${min} to ${max}`, value)
}

/** Writes `text` and waits until the stream has taken it. On failure, rejects with a CommandError caused by the error. */
export function write(stream: NodeJS.WritableStream, text: string): Promise<void> {
  const failed = (cause: Error) =>
    new CommandError('STICKY_ERR_FILE', `cannot write the output: ${cause.message}`, { cause })
  return new Promise((resolve, reject) => stream.write(text, error => (error ? reject(failed(error)) : resolve())))
}
