/**
 * Converts a plan request into the input of oracle.ts, which checks in tests that a plan is optimal. This file shares no code
 * with the planner, so that a bug in the planner cannot hide in the check as well.
 */
import type { PlanMember, PlanRequest, TopicSpec } from '../types'

export interface Partition {
  readonly topic: string
  readonly id: number
  readonly subscribers: readonly OracleMember[]
  /** Of the subscribers that report this partition as theirs, the one with the newest generation. Null if none, or on a tie. */
  readonly owner: OracleMember | null
  /** The members that list this partition as `owned`, and so may still be consuming it. */
  readonly holders: readonly OracleMember[]
  /** Whether `owner` gets the partition only in the next rebalance, because another member may still be consuming it. */
  readonly ownerMustWait: boolean
  /** The racks of this partition's replicas. An empty string stands for a replica whose rack is unknown. */
  readonly racks: ReadonlySet<string>
}

export interface OracleMember {
  readonly memberId: string
  /** The existing topics that the member subscribes to. */
  readonly topics: ReadonlySet<string>
  readonly rackId: string | null
}

export interface OracleGroup {
  readonly members: readonly OracleMember[]
  /** The partitions of subscribed topics, ascending by topic and id. */
  readonly partitions: readonly Partition[]
  /** Whether racks affect the plan: some member's rack holds a replica, and partitions differ in their racks (KIP-881). */
  readonly racksMatter: boolean
  /** How often a subscriber reports a partition as its own, but another does too, with the same or a newer generation. */
  readonly outdatedClaims: number
}

export function readOracleGroup(request: PlanRequest): OracleGroup {
  const topics = new Map(Object.entries(request.topics).map(([topic, spec]) => [topic, racksByPartition(spec)]))
  const members = new Map<PlanMember, OracleMember>()
  for (const member of request.members) {
    const existing = member.topics.filter(topic => (topics.get(topic)?.length ?? 0) > 0)
    members.set(member, { memberId: member.memberId, topics: new Set(existing), rackId: member.rackId || null })
  }

  const claims = new Map([...members].map(([raw, member]) => [member, readClaims(raw)]))
  const all = [...members.values()]

  const partitions: Partition[] = []
  let outdatedClaims = 0
  for (const topic of [...topics.keys()].sort()) {
    const subscribers = all.filter(member => member.topics.has(topic))
    if (subscribers.length === 0) continue
    const holding = all.filter(member => claims.get(member)!.held.has(topic))
    topics.get(topic)!.forEach((racks, id) => {
      const claimants = subscribers.filter(member => claims.get(member)!.all.get(topic)?.has(id))
      const owner = newestClaimant(claimants, member => claims.get(member)!.generation)
      outdatedClaims += claimants.length - (owner ? 1 : 0)
      const holders = holding.filter(member => claims.get(member)!.held.get(topic)!.has(id))
      const ownerMustWait = holders.some(
        member =>
          owner &&
          (!holders.includes(owner) ||
            (!subscribers.includes(member) && claims.get(member)!.generation > claims.get(owner)!.generation)),
      )
      partitions.push({ topic, id, subscribers, owner, holders, ownerMustWait, racks })
    })
  }
  return { members: all, partitions, racksMatter: doRacksMatter(all, partitions), outdatedClaims }
}

interface MemberClaims {
  /** Partition ids by topic. `held` are those that the member may still be consuming. `all` adds those that it has given up. */
  readonly held: ReadonlyMap<string, ReadonlySet<unknown>>
  readonly all: ReadonlyMap<string, ReadonlySet<unknown>>
  readonly generation: number
}

function readClaims({ owned, released, generation }: PlanMember): MemberClaims {
  const known = typeof generation === 'number' && generation >= 0
  return { held: byTopic(owned), all: byTopic(owned, released), generation: known ? generation : -1 }
}

function byTopic(...given: PlanMember['owned'][]): Map<string, Set<unknown>> {
  const result = new Map<string, Set<unknown>>()
  for (const claims of given) {
    if (!claims) continue
    const lists = Array.isArray(claims)
      ? claims.map(({ topic, partitions }) => [topic, partitions] as const)
      : Object.entries(claims)
    for (const [topic, ids] of lists) result.set(topic, new Set([...(result.get(topic) ?? []), ...ids]))
  }
  return result
}

function racksByPartition(spec: TopicSpec): Set<string>[] {
  if (typeof spec === 'number') return Array.from({ length: spec }, () => new Set(['']))
  return spec.map(racks => new Set(racks.length === 0 ? [''] : racks.map(rack => rack ?? '')))
}

function newestClaimant(
  claimants: readonly OracleMember[],
  generationOf: (member: OracleMember) => number,
): OracleMember | null {
  const highest = Math.max(...claimants.map(generationOf))
  const newest = claimants.filter(member => generationOf(member) === highest)
  return newest.length === 1 ? newest[0]! : null
}

function doRacksMatter(members: readonly OracleMember[], partitions: readonly Partition[]): boolean {
  const all = new Set(partitions.flatMap(({ racks }) => [...racks]))
  const someMemberIsThere = members.some(({ rackId, topics }) => rackId !== null && topics.size > 0 && all.has(rackId))
  return someMemberIsThere && partitions.some(({ racks }) => racks.size < all.size)
}

/** Whether the member would fetch the partition from another rack. False if the member's or any replica's rack is unknown. */
export function isMismatch(group: OracleGroup, { racks }: Partition, { rackId }: OracleMember): boolean {
  return group.racksMatter && rackId !== null && !racks.has('') && !racks.has(rackId)
}
