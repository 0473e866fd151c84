import { finderOf, type Group, generationOf } from '../../planner/group'
import { doRacksMatter, racksByPartition } from '../../planner/range'
import type { PlanMember, PlanRequest, TopicPartitions } from '../../planner/types'
import { hashOrder, javaHashCode } from './java-hash'

interface KafkaMember {
  /** Empty if the member has no rack. */
  readonly rack: string
  /** Indexes of the existing topics that the member subscribes to. */
  readonly topics: readonly number[]
  /** The existing partitions that the member claims, without duplicates, in the order given. */
  readonly claims: readonly number[]
  /** Generation of its claims; -1 for none. */
  readonly generation: number
}

/** A group as Kafka's own assignor sees it, with topics and partitions numbered as in planner/group.ts. */
export interface KafkaGroup extends Pick<Group, 'topics' | 'start'> {
  readonly members: readonly KafkaMember[]
  /** Member indexes in the iteration order of Java's HashMap. */
  readonly order: readonly number[]
  /** By partition: the distinct racks of its replicas. Null if racks do not matter (KIP-881). */
  readonly racks: readonly (readonly string[])[] | null
  /** Whether Kafka considers all subscriptions equal and chooses its simpler algorithm. */
  readonly isUniform: boolean
  /** By partition: the member whose claim was accepted, or NOBODY. */
  readonly owned: Int32Array
  /** Partitions claimed twice in one generation. In Java they stay contested even if a newer claim follows. */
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

/** A member's owned and released claims as one list. */
export const claimedBy = ({ owned, released }: Pick<PlanMember, 'owned' | 'released'>): TopicPartitions[] =>
  [owned, released].flatMap(claims =>
    Array.isArray(claims)
      ? claims.filter(item => item)
      : Object.entries(claims ?? {}).map(([topic, partitions]) => ({ topic, partitions })),
  )

/** Converts claims to partition indexes. Drops nonexistent partitions, which Java would assign or throw on. */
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

/** Kafka's test for equal subscriptions, including its quirk: leading empty subscriptions are ignored. */
function looksUniform(subscriptions: readonly (readonly string[])[]): boolean {
  let known = new Set<string>()
  for (const subscription of subscriptions) {
    const topics = new Set(subscription)
    if (known.size === 0) known = topics
    else if (topics.size !== known.size || [...topics].some(topic => !known.has(topic))) return false
  }
  return true
}

/** Resolves conflicting claims as Kafka's sticky assignors do. */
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

/** Whether the member would fetch across racks: the member has a rack, and partition p has no replica there. */
export function isOffRack({ members, racks }: KafkaGroup, member: number, partition: number): boolean {
  const { rack } = members[member]!
  return rack !== '' && racks !== null && !racks[partition]!.includes(rack)
}
