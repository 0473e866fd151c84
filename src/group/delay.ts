import { type Claims, nobody } from '../planner/claims'
import type { Group } from '../planner/group'

/**
 * Computes the plan while `rebalanceDelayMs` runs. Members keep exactly the partitions that they claim (report as their own when
 * they join). A member without claims counts as the replacement of a departed member, and gets one departed member's share of the
 * unclaimed partitions. The other unclaimed partitions stay unassigned.
 *
 * @returns the member index (or `nobody`) for each partition index. Undefined if the normal plan applies: all or no partitions
 * are claimed, every departed member is replaced, or a member may still be consuming a partition without an accepted claim.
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
  // Estimate from the claims alone how many members have left, so that a new leader can do it too. If all members subscribe to
  // the same topics (`classes.length` is 1), their partition counts differed by at most one. So if 2 members claim 6 partitions,
  // a departed member had at most 4, and 7 unclaimed partitions mean that 2 have left. If subscriptions differ, assume 1.
  const maxPerMember = Math.floor((owner.length - unclaimed.length) / stayed) + 1
  const departed = classes.length === 1 ? Math.ceil(unclaimed.length / maxPerMember) : 1
  if (joined.length >= departed) return undefined
  const plan = owner.slice()
  // Deal the unclaimed partitions round robin into one share for each departed member, so that every share has a part of
  // every topic. Each new member gets one share, and the remaining shares stay unassigned.
  unclaimed.forEach((partition, i) => {
    plan[partition] = joined[i % departed] ?? nobody
  })
  return plan
}
