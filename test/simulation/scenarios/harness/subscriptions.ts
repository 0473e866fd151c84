// Reads what a member has said in its last JoinGroup, as partition names such as `orders-3`.
import { claimsOf, decodeSubscription, type PartitionList } from '../../../../src/protocol'
import { noBytes } from '../../kafka/protocol'
import type { GroupMember } from '../../kafka/roster'

const keysIn = (lists: readonly PartitionList[] = []) =>
  lists.flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${id}`))

export const topicOf = (key: string) => key.slice(0, key.lastIndexOf('-'))

export function subscriptionOf({ protocols }: Pick<GroupMember, 'protocols'>, protocol: string) {
  const metadata = protocols.find(({ name }) => name === protocol)?.metadata ?? noBytes
  const subscription = decodeSubscription(metadata)
  const claims = claimsOf(subscription, protocol)
  const { owned, released, revoked, incoming, leaving, waiting } = claims
  const held = new Set(keysIn(owned))
  return {
    /** The generation of its last assignment; null if it has had none. */
    generation: subscription.generationId,
    held,
    released: keysIn(released),
    revoking: keysIn(revoked).filter(key => held.has(key)),
    isInHandOver: Boolean(waiting || leaving) || keysIn(incoming).length > 0,
  }
}
