/** The error codes that this package reads or creates itself, under their names in Kafka's protocol. */
export const errorCodes = {
  NONE: 0,
  UNKNOWN_TOPIC_OR_PARTITION: 3,
  LEADER_NOT_AVAILABLE: 5,
  INVALID_TOPIC_EXCEPTION: 17,
  REBALANCE_IN_PROGRESS: 27,
  TOPIC_AUTHORIZATION_FAILED: 29,
  SASL_AUTHENTICATION_FAILED: 58,
} as const

/** The special timestamps with which ListOffsets asks for the start and the end of a log. */
export const [earliest, latest] = [-2, -1]

export const isolationLevels = { readUncommitted: 0, readCommitted: 1 } as const

/** The names that Kafka allows for topics and instance ids. */
export const legalName = /^(?!\.{1,2}$)[a-zA-Z0-9._-]{1,249}$/
