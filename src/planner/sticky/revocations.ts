import type { Input } from '../input'
import type { StickyClaims } from '../input/claims'
import { append, topicsByPartition } from '../input/numbered-group'
import { isOffRack } from '../input/racks'

/**
 * Changes `plan` so that a member with too many partitions gives up those that it is already revoking. A revocation
 * cannot be cancelled, so those partitions pause anyway. Taking other partitions from the member would pause them too.
 *
 * The function swaps a partition that was planned to move with a partition that is being revoked but was planned to
 * stay. A swap keeps the balance and the number of moves, and adds no rack mismatch. It can make a topic less even,
 * unless `swaps` is 'same topic'.
 */
export function moveRevokedFirst(
  { group, claims, racks }: Input<StickyClaims>,
  plan: Int32Array,
  swaps: 'any topic' | 'same topic',
): Int32Array {
  const { owner, revoking } = claims
  if (revoking.size === 0) return plan
  const topicOf = topicsByPartition(group)
  /** Two partitions can be swapped only if they have the same key. */
  const keyOf = (p: number) => (swaps === 'same topic' ? owner[p]! * group.topics.length + topicOf[p]! : owner[p]!)
  /** The partitions that are being revoked, and that the plan would leave with their owners. */
  const kept = new Map<number, number[]>()
  for (const p of revoking) if (plan[p] === owner[p]) append(kept, keyOf(p), p)
  if (kept.size === 0) return plan
  const topicsOf = new Map<number, ReadonlySet<number>>()
  for (const { topics, members } of group.classes) {
    const subscribed = new Set(topics)
    for (const m of members) topicsOf.set(m, subscribed)
  }
  const mismatch = (m: number, p: number) => Number(racks !== undefined && isOffRack(racks, m, p))
  for (let p = 0; p < plan.length; p++) {
    const [from, to] = [owner[p]!, plan[p]!]
    const candidates = from === to || revoking.has(p) ? [] : (kept.get(keyOf(p)) ?? [])
    const i = candidates.findIndex(
      other =>
        topicsOf.get(to)!.has(topicOf[other]!) &&
        mismatch(from, p) + mismatch(to, other) <= mismatch(to, p) + mismatch(from, other),
    )
    if (i < 0) continue
    plan[candidates.splice(i, 1)[0]!] = to
    plan[p] = from
  }
  return plan
}
