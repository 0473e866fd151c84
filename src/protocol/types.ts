/** Decoded messages of Kafka's consumer protocol, as plain values. */

/** Partitions of one topic. */
export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** The reasons why a field cannot be read, with their descriptions for log lines. */
const descriptions = {
  empty: 'there are no bytes',
  truncated: 'the bytes end before the field does',
  oversized: 'its count or length is larger than the bytes left',
  negative: 'its version, count or length is negative',
  null: 'it is null',
  'unknown-layout': 'its layout is not known',
  'negative-partition': 'a partition id is negative',
}

export type ProblemReason = keyof typeof descriptions

/** The first error found while decoding. */
export interface Problem {
  /** Name of the field in Kafka's schema, or a path such as `userData.partitions` for a field inside userData. */
  readonly field: string
  readonly reason: ProblemReason
  /** Where the malformed field starts, in bytes from the start of what was decoded. */
  readonly offset: number
}

/** ConsumerProtocolSubscription: what a member sends in JoinGroup. Lists are in the order of the bytes. */
export interface Subscription {
  /** Empty if the version or the topic list is malformed. */
  readonly topics: readonly string[]
  /** A view of the input bytes. Null is distinct from zero length. */
  readonly userData: Uint8Array | null
  /** Version 1 and up (KIP-429). Empty if any field after the topics is malformed. */
  readonly ownedPartitions: readonly TopicPartitions[]
  /** Version 2 and up (KIP-792). Null if absent, negative or malformed. */
  readonly generationId: number | null
  /** Version 3 and up (KIP-881). The value is not normalised: librdkafka sends '' if it has no rack. */
  readonly rackId: string | null
  readonly problem: Problem | null
}

/** ConsumerProtocolAssignment: what a member is given in SyncGroup. */
export interface Assignment {
  /** One entry per topic, ascending. Empty if the list is malformed. */
  readonly partitions: readonly TopicPartitions[]
  readonly problem: Problem | null
}

/** Formats a decoding problem for a log line. */
export function describeProblem({ field, reason, offset }: Problem): string {
  return `${field} at byte ${offset}: ${descriptions[reason]}`
}
