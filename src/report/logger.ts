/** The fields of a log line. Values are only strings and numbers, because some loggers, such as NestJS', throw on a BigInt. */
export type LogFields = Record<string, string | number>

/** A logger whose methods take the fields first and the message second. A pino logger can be passed as it is. */
export interface FieldsFirstLogger {
  /** If this method is missing, the package's debug lines are dropped. */
  debug?(fields: LogFields, message: string): void
  info(fields: LogFields, message: string): void
  warn(fields: LogFields, message: string): void
  error(fields: LogFields, message: string): void
}

/** A logger whose methods take the message first and the fields second, as kafkajs' own logger does. */
type MessageFirstLogger = Record<keyof Log, (message: string, fields?: object) => void>

/** The logger that the package writes to. Its methods never throw, so a faulty user logger cannot break a rebalance. */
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
