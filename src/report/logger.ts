/** Structured log fields. Only strings and numbers, because some loggers (NestJS) throw on a BigInt. */
export type LogFields = Record<string, string | number>

/** A logger in pino's shape: fields first, then the text. pino itself fits. */
export interface FieldsFirstLogger {
  /** Optional: without this method, debug lines are dropped. */
  debug?(fields: LogFields, message: string): void
  info(fields: LogFields, message: string): void
  warn(fields: LogFields, message: string): void
  error(fields: LogFields, message: string): void
}

/** A logger in kafkajs' shape: the text first. */
type MessageFirstLogger = Record<keyof Log, (message: string, fields?: object) => void>

/** The package's internal logger. It ignores errors of the user's logger, so they cannot break a rebalance. */
export type Log = Required<FieldsFirstLogger>

export function logTo(logger: FieldsFirstLogger): Log {
  return guarded((level, fields, message) => logger[level]?.(fields, message))
}

export function logToMessageFirst(logger: MessageFirstLogger): Log {
  return guarded((level, fields, message) => logger[level](message, fields))
}

function guarded(write: (level: keyof Log, fields: LogFields, message: string) => unknown): Log {
  const at = (level: keyof Log) => async (fields: LogFields, message: string) => {
    try {
      await write(level, fields, message)
    } catch {}
  }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}
