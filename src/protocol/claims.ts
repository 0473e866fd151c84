import { type SubscriptionExtension, splitUserData } from './extension'
import { NameTable } from './names'
import type { PartitionList, Problem, Subscription } from './types'
import { decodeCooperativeUserData, decodeStickyUserData } from './user-data'

/**
 * The partitions that a member reports as its own in its subscription, which are called its *claims*. They are either
 * all in `owned` or all in `released`. The fields of `SubscriptionExtension` are present only if the member runs this
 * package and has sent them.
 */
export interface MemberClaims extends Partial<SubscriptionExtension> {
  /** Partitions that the member may still be consuming. */
  readonly owned: readonly PartitionList[]
  /** Partitions that the member has already revoked. It claims them so that the leader can give them back to it. */
  readonly released: readonly PartitionList[]
  readonly generation: number | null
  /** Why the subscription or its userData could not be decoded, or null. */
  readonly problem: Problem | null
}

const nothing: MemberClaims = { owned: [], released: [], generation: null, problem: null }

/**
 * Extracts a member's claims from its subscription, looking in the same fields as Kafka's own assignors:
 * - Under `sticky`, claims and generation come from userData only. That strategy is eager, so claims are `released`.
 * - Under other strategies, claims come from ownedPartitions, and the generation from generationId or else userData.
 *   Partitions in userData are then ignored, because the clients franz-go and librdkafka list partitions there that
 *   they still own. Only if ownedPartitions is empty do the partitions in userData count, as `released`.
 *
 * A malformed subscription has no claims. If only this package's extension is malformed, the extension is dropped and
 * the claims are kept, because the member may still be consuming those partitions.
 */
export function claimsOf(subscription: Subscription, strategy: string, names = new NameTable()): MemberClaims {
  if (subscription.problem) return { ...nothing, problem: subscription.problem }
  const { standard, extension, problem } = splitUserData(subscription.userData, names)
  const claims = standardClaimsOf({ ...subscription, userData: standard }, strategy, names)
  return { ...claims, ...extension, problem: problem ?? claims.problem }
}

function standardClaimsOf(subscription: Subscription, strategy: string, names: NameTable): MemberClaims {
  const { userData, ownedPartitions, generationId } = subscription
  const inOwned = strategy !== 'sticky' && strategy !== 'kafka-sticky'
  if (inOwned && hasPartition(ownedPartitions)) {
    const generation =
      generationId ?? decodeCooperativeUserData(userData) ?? decodeStickyUserData(userData, names).generation
    return { ...nothing, owned: ownedPartitions, generation }
  }
  // userData of 4 bytes comes from Java's cooperative assignor. It holds only a generation, so it has no claims.
  if (inOwned && userData?.length === 4) return nothing
  const { partitions, generation, problem: unread } = decodeStickyUserData(userData, names)
  // Only the sticky strategies define a layout for userData. Under any other strategy a member may put anything there,
  // so undecodable userData is not reported as a problem.
  if (unread) return { ...nothing, problem: inOwned && strategy !== 'cooperative-sticky' ? null : unread }
  return hasPartition(partitions) ? { ...nothing, released: partitions, generation } : nothing
}

const hasPartition = (list: readonly PartitionList[]) => list.some(({ partitions }) => partitions.length > 0)
