// Reads what a member has said in its last JoinGroup, as partition names such as `orders-3`.
import { claimsOf, decodeSubscription, type PartitionList } from '../../../../src/protocol'
import { noBytes } from '../../kafka/protocol'
import type { GroupMember } from '../../kafka/roster'

const keysIn = (lists: readonly PartitionList[] = []) =>
  lists.flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${id}`))

export function subscriptionOf({ protocols }: GroupMember, protocol: string) {
  const metadata = protocols.find(({ name }) => name === protocol)?.metadata ?? noBytes
  const claims = claimsOf(decodeSubscription(metadata), protocol)
  const { owned, released, revoked, generation, incoming, warming, waiting } = claims
  const [held, notReady] = [new Set(keysIn(owned)), new Set(keysIn(warming))]
  return {
    generation,
    waiting,
    released: keysIn(released),
    revoking: keysIn(revoked).filter(key => held.has(key)),
    readyFor: keysIn(incoming).filter(key => !notReady.has(key)),
  }
}
