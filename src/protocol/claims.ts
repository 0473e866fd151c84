import type { NameTable } from './names'
import type { Problem, Subscription, TopicPartitions } from './types'
import { decodeCooperativeUserData, decodeStickyUserData } from './user-data'

/** The partitions that a member claims in its subscription. At most one of the two lists has entries. */
export interface MemberClaims {
  /** Partitions that the member may still be consuming. */
  readonly owned: readonly TopicPartitions[]
  /** Partitions that the member had last and revoked before it joined. */
  readonly released: readonly TopicPartitions[]
  /** The generation in which these partitions were assigned, or null if unknown. */
  readonly generation: number | null
  /** Why the subscription or its userData could not be decoded, or null. */
  readonly problem: Problem | null
}

const nothing: MemberClaims = { owned: [], released: [], generation: null, problem: null }

/**
 * Extracts a member's claims from where Kafka's own assignors look for them:
 * - `sticky`: claims and generation come from userData only. Its members are eager, so the claims are `released`.
 * - Other strategies: claims come from ownedPartitions, with the generation from the subscription or else from
 *   userData. Sticky userData counts as `released` only if ownedPartitions is empty, because franz-go and librdkafka
 *   repeat their owned partitions there. Java's 4 bytes of userData hold only a generation, and no claims.
 *
 * A malformed subscription claims nothing.
 */
export function claimsOf(subscription: Subscription, strategy: string, names?: NameTable): MemberClaims {
  const { problem, userData, ownedPartitions, generationId } = subscription
  if (problem) return { ...nothing, problem }
  const inOwned = strategy !== 'sticky' && strategy !== 'kafka-sticky'
  if (inOwned && hasPartition(ownedPartitions)) {
    const generation =
      generationId ?? decodeCooperativeUserData(userData) ?? decodeStickyUserData(userData, names).generation
    return { ...nothing, owned: ownedPartitions, generation }
  }
  if (inOwned && userData?.length === 4) return nothing
  const { partitions, generation, problem: unread } = decodeStickyUserData(userData, names)
  // Only the sticky strategies define a layout for userData. For the others, unknown bytes are not a problem.
  if (unread) return { ...nothing, problem: inOwned && strategy !== 'cooperative-sticky' ? null : unread }
  return hasPartition(partitions) ? { ...nothing, released: partitions, generation } : nothing
}

function hasPartition(list: readonly TopicPartitions[]): boolean {
  return list.some(({ partitions }) => partitions.length > 0)
}
