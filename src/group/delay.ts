import { type Claims, nobody } from '../planner/claims'
import type { Group } from '../planner/group'

/**
 * The plan while `rebalanceDelayMs` runs (compare Kafka Connect's `scheduled.rebalance.max.delay.ms`). Members keep
 * exactly the partitions that they claim. A member without claims counts as a replacement, and gets one departed
 * member's share of the unclaimed partitions. The rest stay unassigned.
 *
 * The number of departed members is estimated from the claims alone, so this also works on a new leader.
 *
 * @returns the member (or `nobody`) for each partition. Undefined if the normal plan applies: all or no partitions are
 * claimed, every departed member is replaced, or a member holds a partition that has no accepted owner.
 */
export function planDuringDelay({ classes, members }: Group, { owner, holder }: Claims): Int32Array | undefined {
  const hasClaims = new Uint8Array(members.length)
  const unclaimed: number[] = []
  for (let partition = 0; partition < owner.length; partition++) {
    if (owner[partition] !== nobody) hasClaims[owner[partition]!] = 1
    else if (holder[partition] !== nobody) return undefined
    else unclaimed.push(partition)
  }
  const joined = [...hasClaims.keys()].filter(member => hasClaims[member] === 0)
  const stayed = members.length - joined.length
  if (unclaimed.length === 0 || stayed === 0) return undefined
  // With equal subscriptions, partition counts differed by at most one. Otherwise assume that one member has left.
  const maxPerMember = Math.floor((owner.length - unclaimed.length) / stayed) + 1
  const departed = classes.length === 1 ? Math.ceil(unclaimed.length / maxPerMember) : 1
  if (joined.length >= departed) return undefined
  const plan = owner.slice()
  // Round robin, so that each replacement gets its share of every topic.
  unclaimed.forEach((partition, i) => {
    plan[partition] = joined[i % departed] ?? nobody
  })
  return plan
}
