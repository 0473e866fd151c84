import { type Claims, nobody } from '../planner/claims'
import type { Group } from '../planner/group'

/**
 * Computes the plan while `rebalanceDelayMs` runs. Members keep the partitions that they claim (report as theirs in JoinGroup).
 * A member without claims is taken to replace a departed member, and gets that member's share of the unclaimed partitions.
 * The other unclaimed partitions stay unassigned.
 *
 * @returns the member index (or `nobody`) for each partition. Undefined if the normal plan applies: all or no partitions are
 * claimed, every departed member is replaced, or a member may still be consuming a partition although its claim was rejected.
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
  // Estimate how many members have left. Only the claims are used, because a new leader does not know the previous members.
  // With equal subscriptions (`classes.length` is 1), the members' partition counts differed by at most one. So if the others
  // have 3 each, a departed member had at most 4, and 7 unclaimed partitions mean that 2 have left. Otherwise assume that 1 has.
  const maxPerMember = Math.floor((owner.length - unclaimed.length) / stayed) + 1
  const departed = classes.length === 1 ? Math.ceil(unclaimed.length / maxPerMember) : 1
  if (joined.length >= departed) return undefined
  const plan = owner.slice()
  // Split the unclaimed partitions into one share per departed member, round robin so that each topic is spread over the
  // shares. Each new member gets one share. The remaining shares stay unassigned.
  unclaimed.forEach((partition, i) => {
    plan[partition] = joined[i % departed] ?? nobody
  })
  return plan
}
