import type { GroupMember } from '../../cluster/requests'
import { sizeOf, subtract } from '../../planner/partition-lists'
import type { PartitionList } from '../../protocol'

/**
 * The generation with which a member claims the partitions of a crashed process that had another client id. No round
 * has this generation: the member asks for the partitions but has never had them, so each of them is a move.
 */
export const neverOwned = 0

/** Whether a subscription has kafkajs' own version, 0, which has no claims. Then nobody knows what has moved. */
export const isStockMember = ({ memberMetadata }: GroupMember): boolean => !memberMetadata?.[1]

/**
 * The rule by which the metrics count each move once. A partition's new owner counts the move (`keepAssignment`), because it
 * keeps running, whereas every deploy replaces the leader. The leader counts the moves that the new owner cannot see
 * (`LastOwners`): those in its first round, which look like a new group's first assignment, and those of partitions
 * that it claims, which another member has owned meanwhile. Under kafkajs' protocol the leader counts all moves, because
 * only it can see whether a member runs stock kafkajs.
 *
 * Returns how many of the `received` partitions their new owner counts.
 *
 * @param claims the lists of partitions in that member's subscription; null in its first round
 */
export function countedByNewOwner(
  received: readonly PartitionList[],
  claims: readonly (readonly PartitionList[])[] | null,
): number {
  return claims ? sizeOf(claims.reduce((rest, claimed) => subtract(rest, claimed), received)) : 0
}
