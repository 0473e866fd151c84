import type { Input } from '../../input'
import { type Claims, isWithheld, nobody } from '../../input/claims'
import type { Work } from '../../work'
import { balance } from './balance'
import { WeightedGroup } from './weighted-group'

/** Nearly every search ends within this many attempts. One that does not is going round in a circle. */
const attemptsPerTry = 5
const maxAttempts = 100

/**
 * Balances the loads of the `planned` members. Each other member keeps the partitions that it owns, and gains none.
 *
 * The second round of a cooperative rebalance does not know this plan. It finds the withheld partitions free, might
 * place them otherwise, and might then take more away. So this function plays that round in advance, again and again,
 * until it has a plan that the second round would repeat, or its budget is spent.
 */
export function* planWeighted(
  { group, claims }: Input,
  weights: Float64Array,
  planned: ReadonlySet<number> = new Set(group.members.keys()),
): Work<Int32Array> {
  const weighted = new WeightedGroup(group, weights, planned)
  yield
  // A revocation cannot be cancelled, so its partitions are as good as free.
  let owner: Int32Array = claims.owner.slice()
  for (const p of claims.revoking) if (planned.has(owner[p]!)) owner[p] = nobody
  let { plan, steps } = yield* balance(weighted, owner)
  /** A plan from which the second round takes nothing, although it may give a revoked partition back to its holder. */
  let secondBest: Int32Array | undefined
  for (let attempt = 1; attempt <= maxAttempts && steps < weighted.budget; attempt++) {
    const next = withoutWithheld(plan, claims, planned)
    if (!next.includes(nobody) || next.every((m, p) => m === owner[p])) return plan
    owner = attempt % attemptsPerTry === 0 ? freeSome(next, planned, attempt) : next
    const second = yield* balance(weighted, owner)
    steps += second.steps
    if (owner === next && next.every((m, p) => m === nobody || m === second.plan[p])) secondBest = plan
    plan = second.plan
  }
  return secondBest ?? plan
}

function withoutWithheld(plan: Int32Array, claims: Claims, planned: ReadonlySet<number>): Int32Array {
  const owner = plan.slice()
  for (let p = 0; p < plan.length; p++) if (isWithheld(claims, p, plan[p]!) && planned.has(plan[p]!)) owner[p] = nobody
  return owner
}

/** Frees arbitrary partitions, more with each try, so that the search goes on from elsewhere. */
function freeSome(owned: Int32Array, planned: ReadonlySet<number>, attempt: number): Int32Array {
  const owner = owned.slice()
  for (let i = 0; i < attempt / 10; i++) {
    const p = (Math.imul(attempt * maxAttempts + i, 0x9e3779b1) >>> 8) % owner.length
    if (planned.has(owner[p]!)) owner[p] = nobody
  }
  return owner
}
