import type { GroupMember } from '../cluster/requests'
import { listsOf } from '../planner/input/claims'
import { partitionsWhere, sizeOf } from '../planner/partition-lists'
import type { Plan, PlanMember } from '../planner/types'
import type { Work } from '../planner/work'
import { decodeSubscription } from '../protocol'
import type { Holder, Holders } from '../report/withheld-watch'

/** The members for which a plan's withheld partitions wait. */
export function* holdersOf(plan: Plan, members: readonly PlanMember[]): Work<Holders> {
  if (plan.report.withheld === 0) return []
  /** The next owner of each withheld partition, by topic and partition id. */
  const nextOwners = new Map<string, Map<number, string>>()
  for (const memberId of plan.memberIds) {
    for (const { topic, partitions } of plan.withheld(memberId)) {
      if (!nextOwners.has(topic)) nextOwners.set(topic, new Map())
      for (const id of partitions) nextOwners.get(topic)!.set(id, memberId)
    }
    yield
  }
  const holders: Holder[] = []
  for (const { memberId, owned, revoked = [] } of members) {
    const isForAnother = (topic: string, id: number) => (nextOwners.get(topic)?.get(id) ?? memberId) !== memberId
    const partitions = partitionsWhere(listsOf(owned), isForAnother)
    if (partitions.length > 0) holders.push({ memberId, partitions, isRevoking: sizeOf(revoked) > 0 })
    yield
  }
  return holders
}

/** The members that hold any partitions, for a round in which all have to give up everything. */
export const allHolders = (members: readonly GroupMember[]): Holders =>
  members
    .map(({ memberId, memberMetadata }) => ({
      memberId,
      partitions: decodeSubscription(memberMetadata).ownedPartitions,
      isRevoking: false,
    }))
    .filter(({ partitions }) => sizeOf(partitions) > 0)
