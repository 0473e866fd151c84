import { describeValue, hasMethods, invalidOption } from '../option-checks'

/** The part of a pino logger that `createPinoLogCreator` uses. */
export interface PinoLike {
  error(fields: object, message: string): void
  warn(fields: object, message: string): void
  info(fields: object, message: string): void
  debug(fields: object, message: string): void
}

interface LogEntry {
  namespace: string
  level: number
  log: { message: string; [field: string]: unknown }
}

/** The numbers that kafkajs' `logLevel` uses for these levels. A higher number is more verbose. */
const ERROR = 1
const WARN = 2
const INFO = 4

/**
 * Creates a `logCreator` that sends kafkajs' own log lines to pino: `new Kafka({ logCreator: createPinoLogCreator(pino()) })`.
 * kafkajs' namespace becomes the field `namespace`, and an Error in the field `error` becomes pino's `err`. kafkajs' timestamp
 * is dropped, because pino writes its own. A line is written only if both kafkajs' `logLevel` and pino's `level` allow it.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if `pino` lacks the method error, warn, info or debug.
 */
export function createPinoLogCreator(pino: PinoLike): (logLevel: number) => (entry: LogEntry) => void {
  if (!hasMethods(pino, 'error', 'warn', 'info', 'debug'))
    throw invalidOption('pino', `createPinoLogCreator: expected a pino logger, got ${describeValue(pino)}`)
  return () =>
    ({ namespace, level, log }) => {
      const { message, timestamp: _, error, ...fields } = log
      const record = {
        ...(namespace ? { namespace } : {}),
        ...fields,
        ...(error instanceof Error ? { err: error } : error === undefined ? {} : { error }),
      }
      if (level <= ERROR) pino.error(record, message)
      else if (level <= WARN) pino.warn(record, message)
      else if (level <= INFO) pino.info(record, message)
      else pino.debug(record, message)
    }
}
