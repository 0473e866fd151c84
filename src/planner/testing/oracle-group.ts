/**
 * Converts a plan request into the input of oracle.ts, which checks in tests that a plan is optimal. This file shares
 * no code with the planner, so that a bug in the planner cannot hide in the check as well.
 */
import type { PlanRequest, TopicSpec } from '../types'
import { namesOf } from './notation'

export type OracleGroup = ReturnType<typeof readOracleGroup>
export type OracleMember = OracleGroup['members'][number]
export type Partition = OracleGroup['partitions'][number]

export function readOracleGroup(request: PlanRequest) {
  const topics = new Map(Object.entries(request.topics).map(([topic, spec]) => [topic, racksByPartition(spec)]))
  const members = request.members.map(member => ({
    memberId: member.memberId,
    /** The existing topics that the member subscribes to. */
    topics: new Set(member.topics.filter(topic => topics.get(topic)?.length)),
    rackId: member.rackId || null,
    generation: Math.max(member.generation ?? -1, -1),
    /** The partitions that the member may still be consuming, and those that it has given up. */
    held: new Set(namesOf(member.owned)),
    released: new Set(namesOf(member.released)),
  }))
  const claimedBy = new Map<string, typeof members>()
  for (const member of members)
    for (const name of new Set([...member.held, ...member.released]))
      claimedBy.set(name, [...(claimedBy.get(name) ?? []), member])

  /** The partitions of subscribed topics, ascending by topic and id. */
  const partitions = [...topics.keys()].sort().flatMap(topic => {
    const subscribers = members.filter(member => member.topics.has(topic))
    if (subscribers.length === 0) return []
    return topics.get(topic)!.map((racks, id) => {
      const name = `${topic}-${id}`
      const everybody = claimedBy.get(name) ?? []
      const claimants = everybody.filter(member => member.topics.has(topic))
      const newest = claimants.filter(member => claimants.every(other => other.generation <= member.generation))
      const owner = newest.length === 1 ? newest[0]! : null
      const holders = everybody.filter(member => member.held.has(name))
      /** Whether `owner` gets the partition only in the next rebalance, as another member may still be consuming it. */
      const ownerMustWait = holders.some(
        holder =>
          owner && (!owner.held.has(name) || (!holder.topics.has(topic) && holder.generation > owner.generation)),
      )
      return { name, topic, racks, subscribers, claimants, owner, holders, ownerMustWait }
    })
  })

  // Racks affect the plan if some member's rack holds a replica, and partitions differ in their racks (KIP-881).
  const all = new Set(partitions.flatMap(({ racks }) => racks))
  const someMemberIsThere = members.some(({ rackId, topics }) => rackId !== null && topics.size > 0 && all.has(rackId))
  const racksDiffer = partitions.some(({ racks }) => racks.length < all.size)
  return { members, partitions, racksMatter: someMemberIsThere && racksDiffer }
}

/** The distinct racks of each partition's replicas, sorted. An empty string marks a replica whose rack is unknown. */
function racksByPartition(spec: TopicSpec): string[][] {
  if (typeof spec === 'number') return Array(spec).fill([''])
  return spec.map(racks => (racks.length === 0 ? [''] : [...new Set(racks.map(rack => rack ?? ''))].sort()))
}

/** Whether the member would fetch the partition across racks. False if its own or any replica's rack is unknown. */
export function isMismatch(group: OracleGroup, { racks }: Partition, { rackId }: OracleMember): boolean {
  return group.racksMatter && rackId !== null && !racks.includes('') && !racks.includes(rackId)
}
