import { hasMethods } from '../support/option-checks'
import { printable } from '../support/printable'

/** The fields of a log line. Only strings and numbers, because some loggers, such as NestJS', throw on a BigInt. */
export type LogFields = Record<string, string | number>

/** A logger whose methods take the fields first and the message second. A pino logger can be passed as it is. */
export interface FieldsFirstLogger {
  /** If this method is missing, the package's debug lines are dropped. */
  debug?(fields: LogFields, message: string): void
  info(fields: LogFields, message: string): void
  warn(fields: LogFields, message: string): void
  error(fields: LogFields, message: string): void
}

// These two types leave `info` and its siblings out. TypeScript could otherwise not infer the parameters of a
// `FieldsFirstLogger` that is written in place.

/** The result of `kafka.logger()` or `consumer.logger()`, or of their `namespace()`. */
interface LoggerOfKafkaJS {
  namespace(name: string): unknown
  setLogLevel(level: never): unknown
}

/** A winston logger, a child of one, or the module `winston` itself. */
interface WinstonLogger {
  readonly transports: object
  add(transport: never): unknown
}

export type Logger = FieldsFirstLogger | LoggerOfKafkaJS | WinstonLogger

export type Level = keyof FieldsFirstLogger

/** Calls a logger in the way that it expects, and returns what it returns. */
export function writeTo(logger: Logger, level: Level, fields: LogFields, message: string): unknown {
  const methods = logger as Partial<Record<Level, (...line: unknown[]) => unknown>>
  // A wrapper may have copied or inherited the rest of a logger. Its methods declare two parameters, unlike these two's.
  const isOriginal = methods[level]?.length !== 2
  if (isOriginal && hasMethods(logger, 'namespace', 'setLogLevel')) return methods[level]?.(message, fields)
  // winston drops fields that follow a message with `%s` or the like.
  if (isOriginal && 'transports' in logger && hasMethods(logger, 'add')) return methods[level]?.({ ...fields, message })
  return methods[level]?.(fields, message)
}

/** Escapes the texts of a log line, in which other members choose the ids and topics. Only `stack` keeps its lines. */
export function printableLine<Line extends LogFields>(line: Line): Line {
  const escaped = (name: string, text: string) =>
    name === 'stack' ? text.split('\n').map(printable).join('\n') : printable(text)
  const entries = Object.entries(line).map(([name, value]) => [
    name,
    typeof value === 'string' ? escaped(name, value) : value,
  ])
  return Object.fromEntries(entries)
}
