/** Decoded messages of Kafka's consumer protocol, as plain values. */

export interface PartitionList {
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
  repeated: 'it names a topic twice',
  'unknown-layout': 'its layout is not known',
  'negative-partition': 'a partition id is negative',
}

export type ProblemReason = keyof typeof descriptions

/** The first error found in a subscription, an assignment or userData. Decoders return it instead of throwing. */
export interface Problem {
  /** Name of the field in Kafka's schema, or a path such as `userData.partitions` for a field inside userData. */
  readonly field: string
  readonly reason: ProblemReason
  /** The byte offset of the malformed field from the start of the subscription, assignment or userData. */
  readonly offset: number
}

/** What a member sends in JoinGroup: Kafka's ConsumerProtocolSubscription. Lists stay in the order they were sent. */
export interface Subscription {
  /** The topics that the member subscribes to. The list is empty if the version or the topic list was malformed. */
  readonly topics: readonly string[]
  /**
   * Bytes whose meaning depends on the strategy. They share memory with the decoder's input. A field of length 0 gives
   * an empty array, not null.
   */
  readonly userData: Uint8Array | null
  /** The partitions the member may still be processing (KIP-429). Empty in version 0, or if any field is malformed. */
  readonly ownedPartitions: readonly PartitionList[]
  /** The generation of the member's partitions (KIP-792). Null before version 2, or if negative or malformed. */
  readonly generationId: number | null
  /** The member's rack (KIP-881). Null before version 3. For "no rack", librdkafka sends an empty string, not null. */
  readonly rackId: string | null
  readonly problem: Problem | null
}

export function describeProblem({ field, reason, offset }: Problem): string {
  return `${field} at byte ${offset}: ${descriptions[reason]}`
}
