import { type ParseArgsConfig, parseArgs } from 'node:util'

export interface Io {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean }
  readonly stderr: NodeJS.WritableStream
}

export interface Command {
  /** A one-line description, which the program's `--help` prints next to the command's name. */
  readonly summary: string
  /** The command's `--help` text. Its first paragraph must be the usage, which is also printed after a UsageError. */
  readonly help: string
  /**
   * Runs the command with the arguments after its name, and returns the exit status. Throws a UsageError if the
   * arguments are invalid.
   */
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

/** Thrown for well-formed arguments that cannot be used, like a file that is missing. The program exits with 2. */
export class InputError extends CommandError {}

type Flags<Options extends ParseArgsConfig['options']> = ReturnType<typeof parseArgs<{ options: Options }>>['values']

/**
 * Reads a command's flags. The error for an unexpected argument gives the argument's position and not its text, because
 * the text may be the rest of an unquoted password.
 */
export function parseFlags<const Options extends NonNullable<ParseArgsConfig['options']>>(
  args: string[],
  options: Options,
): Flags<Options> {
  let place = 'after the command'
  for (const token of parseArgs({ args, options, strict: false, tokens: true }).tokens) {
    if (token.kind === 'option-terminator') continue
    if (token.kind === 'positional')
      throw new UsageError(`unexpected argument ${place}; a value with spaces needs quotes`)
    if (!Object.hasOwn(options, token.name)) throw new UsageError(`unknown option ${place}`)
    const flag = `--${token.name}`
    if (options[token.name]!.type === 'boolean') {
      if (token.inlineValue) throw invalidFlag(flag, 'no value')
    } else if (token.value === undefined || (!token.inlineValue && /^-./s.test(token.value)))
      throw invalidFlag(flag, `a value; write ${flag}=VALUE if it begins with a dash`)
    place = `after ${flag}`
  }
  return parseArgs({ args, options }).values
}

/** Creates the error for a flag's invalid value. The message omits the value, which may be a misplaced secret. */
export const invalidFlag = (flag: string, expected: string): UsageError =>
  new UsageError(`${flag}: expected ${expected}`)

export function oneOf<T extends string>(flag: string, allowed: readonly T[], value: string): T {
  if (!allowed.includes(value as T)) throw invalidFlag(flag, `one of ${allowed.join(', ')}`)
  return value as T
}

export function matchFlag(flag: string, expected: string, pattern: RegExp, value: string): RegExpExecArray {
  const match = pattern.exec(value)
  if (!match) throw invalidFlag(flag, expected)
  return match
}

export function integerFlag(flag: string, unit: string, value: string, min: number, max: number): number {
  if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
  throw invalidFlag(flag, `${unit} from ${min} to ${max}`)
}

/** Resolves once the stream has flushed `text`. If the write fails, rejects with a CommandError. */
export function write(stream: NodeJS.WritableStream, text: string): Promise<void> {
  const failed = (cause: Error) =>
    new CommandError('STICKY_ERR_FILE', `cannot write the output: ${cause.message}`, { cause })
  return new Promise((resolve, reject) => stream.write(text, error => (error ? reject(failed(error)) : resolve())))
}
