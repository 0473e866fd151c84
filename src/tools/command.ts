export interface Io {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream
  readonly stderr: NodeJS.WritableStream
}

export interface Command {
  /** A one-line description, which the program's `--help` prints next to the command's name. */
  readonly summary: string
  /** The command's `--help` text. Its first paragraph must be the usage, which is also printed after a UsageError. */
  readonly help: string
  /** Runs the command on the arguments after its name. Returns the exit status, or throws a UsageError for bad ones. */
  run(args: string[], io: Io): Promise<number>
}

/** Thrown for invalid flags or arguments. The program prints the message and the command's usage, and exits with 2. */
export class UsageError extends Error {}

/** Thrown for an expected failure, like an unreachable broker. The program prints only the message and exits with 1. */
export class CommandError extends Error {
  constructor(
    /** A machine-readable name of the failure, such as STICKY_ERR_TIMEOUT. `inspect --format json` prints it. */
    readonly code: `STICKY_ERR_${string}`,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options)
  }
}

export const invalidFlag = (flag: string, expected: string, value: string): UsageError =>
  new UsageError(`${flag}: expected ${expected}, got ${JSON.stringify(value)}`)

export function oneOf<T extends string>(flag: string, allowed: readonly T[], value: string): T {
  if (!allowed.includes(value as T)) throw invalidFlag(flag, `one of ${allowed.join(', ')}`, value)
  return value as T
}

export function matchFlag(flag: string, expected: string, pattern: RegExp, value: string): RegExpExecArray {
  const match = pattern.exec(value)
  if (!match) throw invalidFlag(flag, expected, value)
  return match
}

export function integerFlag(flag: string, unit: string, value: string, min: number, max: number): number {
  if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
  throw invalidFlag(flag, `${unit} from ${min} to ${max}`, value)
}

/** Resolves once the stream has flushed `text`. If the write fails, rejects with a CommandError. */
export function write(stream: NodeJS.WritableStream, text: string): Promise<void> {
  const failed = (cause: Error) =>
    new CommandError('STICKY_ERR_FILE', `cannot write the output: ${cause.message}`, { cause })
  return new Promise((resolve, reject) => stream.write(text, error => (error ? reject(failed(error)) : resolve())))
}
