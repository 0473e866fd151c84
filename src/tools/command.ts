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

/** Thrown for a flag that the command does not have, if the flag is safe to print. */
export class UnknownOption extends UsageError {
  constructor(readonly flag: string) {
    super(`unknown option ${flag}`)
  }
}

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

type FlagOptions = NonNullable<ParseArgsConfig['options']>

/** Reads the flags of a command that takes no other arguments. */
export const parseFlags = <const Options extends FlagOptions>(args: string[], options: Options): Flags<Options> =>
  parseArguments(args, options, 0).values

/**
 * Reads a command's flags, and up to `maxPositionals` other arguments. An error repeats no value. It gives the position
 * of an unexpected argument and not its text, because the text may be the rest of an unquoted password.
 */
export function parseArguments<const Options extends FlagOptions>(
  args: string[],
  options: Options,
  maxPositionals: number,
): { values: Flags<Options>; positionals: string[] } {
  let previous: string | undefined
  let positionals = 0
  const seen = new Set<string>()
  for (const token of parseArgs({ args, options, strict: false, tokens: true }).tokens) {
    if (token.kind === 'option-terminator') continue
    if (token.kind === 'positional') {
      if (++positionals <= maxPositionals) continue
      if (maxPositionals > 0) throw new UsageError('too many arguments; a path with spaces needs quotes')
      if (!previous) throw new UsageError('unexpected argument after the command; each value needs its flag')
      const advice = options[previous]!.type === 'boolean' ? 'it takes no value' : 'a value with spaces needs quotes'
      throw new UsageError(`unexpected argument after --${previous}; ${advice}`)
    }
    if (!Object.hasOwn(options, token.name)) {
      const [typed = ''] = args[token.index]!.split('=')
      if (previous !== secretFlag && looksLikeFlag.test(typed)) throw new UnknownOption(typed)
      throw new UsageError(`unknown option after ${previous ? `--${previous}` : 'the command'}`)
    }
    const flag = `--${token.name}`
    if (options[token.name]!.type === 'boolean') {
      if (token.inlineValue) throw invalidFlag(flag, 'no value')
    } else if (token.value === undefined || (!token.inlineValue && /^-./s.test(token.value)))
      throw invalidFlag(flag, `a value; write ${flag}=VALUE if it begins with a dash`)
    if (subjects.includes(token.name) && seen.has(flag)) throw invalidFlag(flag, 'it once; run the command for each')
    seen.add(flag)
    previous = token.name
  }
  return parseArgs({ args, options, allowPositionals: true }) as { values: Flags<Options>; positionals: string[] }
}

/** What a command acts on. With other flags, the last one counts; with these, that would silently skip some work. */
const subjects = ['instance', 'topic']

const secretFlag = 'sasl-password'
/** Leaves out what may have a value stuck to it, such as `-psecret`, `--key:secret` or `--sasl-passwordsecret`. */
const looksLikeFlag = /^(?!.*password.)(-[a-z]|--[a-z][a-z._-]{0,29})$/i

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
