import { finderOf, type Group, generationOf } from '../../planner/group'
import { doRacksMatter, racksByPartition } from '../../planner/range'
import type { PartitionList, PlanMember, PlanRequest } from '../../planner/types'
import { hashOrder, javaHashCode } from './java-hash'

interface KafkaMember {
  /** The member's rack id, or the empty string if it has none. */
  readonly rack: string
  /** Indexes of the existing topics that the member subscribes to. */
  readonly topics: readonly number[]
  /** Indexes of the existing partitions that the member says it owned, without duplicates, in the order it listed them. */
  readonly claims: readonly number[]
  /** The generation in which the member was assigned its `claims`, or -1 if it reported none. */
  readonly generation: number
}

/** The input of the port of Java's StickyAssignor. Its indexes are those of `Group` in planner/group.ts. */
export interface KafkaGroup extends Pick<Group, 'topics' | 'start'> {
  readonly members: readonly KafkaMember[]
  /** The member indexes in the order in which Java iterates a HashMap of the member ids. Java's result depends on this order. */
  readonly order: readonly number[]
  /** For each partition index, the distinct racks of its replicas. Null if racks are ignored, as when no member has one. */
  readonly racks: readonly (readonly string[])[] | null
  /** True if Java considers all subscriptions equal. Then the algorithm of constrained.ts is used, otherwise that of general.ts. */
  readonly isUniform: boolean
  /** For each partition index, the index of its previous owner as `resolveClaims` determines it, or NOBODY. */
  readonly owned: Int32Array
  /**
   * Indexes of the partitions that two members claim with the same generation. Java's algorithm for equal subscriptions
   * lets nobody keep such a partition, not even a third member with a newer claim.
   */
  readonly contested: ReadonlySet<number>
}

export const NOBODY = -1
export const NO_GENERATION = -1

export function readKafkaGroup(group: Group, request: Pick<PlanRequest, 'topics' | 'members'>): KafkaGroup {
  const { topics, start, classes } = group
  const numbers = new Map(group.members.map(({ memberId }, m) => [memberId, m]))
  const joined = [...new Set(request.members.map(({ memberId }) => memberId))]
  const order = hashOrder(joined, javaHashCode).map(id => numbers.get(id)!)
  const subscriptions = new Map(classes.flatMap(each => each.members.map(m => [m, each.topics])))
  const members = group.members.map((member, m) => ({
    rack: member.rackId || '',
    topics: subscriptions.get(m)!,
    claims: numberClaims(member, group),
    generation: generationOf(member),
  }))
  const racks = topics.flatMap(topic => {
    const spec = request.topics[topic]!
    return typeof spec === 'number' ? Array.from({ length: spec }, () => []) : racksByPartition(spec)
  })
  const rackOf = members.map(({ rack }) => rack)
  return {
    topics,
    start,
    members,
    order,
    racks: doRacksMatter(rackOf, racks) ? racks : null,
    isUniform: looksUniform(order.map(m => group.members[m]!.topics)),
    ...resolveClaims(members, order, start.at(-1)!),
  }
}

/** The partitions that a member still consumes (`owned`), plus those that it revoked before it rejoined (`released`). */
export const claimedBy = ({ owned, released }: Pick<PlanMember, 'owned' | 'released'>): PartitionList[] =>
  [owned, released].flatMap(claims =>
    Array.isArray(claims)
      ? claims.filter(item => item)
      : Object.entries(claims ?? {}).map(([topic, partitions]) => ({ topic, partitions })),
  )

/** Converts a member's claims to partition indexes. Drops nonexistent partitions, which Java would assign or throw on. */
function numberClaims(member: PlanMember, { topics, start }: Group): number[] {
  const claims = new Set<number>()
  const find = finderOf(topics)
  for (const { topic, partitions } of claimedBy(member)) {
    const t = find(topic)
    const count = t < 0 ? 0 : start[t + 1]! - start[t]!
    for (const partition of Array.from(partitions ?? []))
      if (Number.isInteger(partition) && partition >= 0 && partition < count) claims.add(start[t]! + partition)
  }
  return [...claims]
}

/**
 * Tests whether all members subscribe to the same topics, as Java does. Java skips empty subscriptions at the start of
 * the list, so `[[], ['a'], ['a']]` counts as equal, while `[['a'], [], ['a']]` does not.
 */
function looksUniform(subscriptions: readonly (readonly string[])[]): boolean {
  let known = new Set<string>()
  for (const subscription of subscriptions) {
    const topics = new Set(subscription)
    if (known.size === 0) known = topics
    else if (topics.size !== known.size || [...topics].some(topic => !known.has(topic))) return false
  }
  return true
}

/** Finds each partition's previous owner as Java does: the claim with the highest generation wins. In a tie nobody does. */
function resolveClaims(members: readonly KafkaMember[], order: readonly number[], partitions: number) {
  const owned = new Int32Array(partitions).fill(NOBODY)
  const claimant = new Int32Array(partitions).fill(NOBODY)
  const contested = new Set<number>()
  for (const member of order) {
    const { claims, generation } = members[member]!
    for (const partition of claims) {
      const rival = claimant[partition]!
      const rivalGeneration = rival === NOBODY ? NO_GENERATION : members[rival]!.generation
      if (generation < rivalGeneration) continue
      const tied = rival !== NOBODY && generation === rivalGeneration
      if (tied) contested.add(partition)
      owned[partition] = tied ? NOBODY : member
      claimant[partition] = member
    }
  }
  return { owned, contested }
}

/** Whether the member would fetch the partition across racks: the member has a rack, and the partition has no replica in it. */
export function isOffRack({ members, racks }: KafkaGroup, member: number, partition: number): boolean {
  const { rack } = members[member]!
  return rack !== '' && racks !== null && !racks[partition]!.includes(rack)
}
