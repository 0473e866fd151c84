import { type Claims, isWithheld, nobody } from './claims'
import type { Group } from './group'
import { isOffRack, type Racks } from './racks'
import type { PlanReport } from './types'
import { forEach, type Work } from './work'

/**
 * Computes a plan's report: moves, balance, topic spread and rack mismatches.
 *
 * @param plan by partition: the member that gets it, or `nobody`
 * @param isOptimal whether the plan is known to be optimal in moves and spread
 */
export function* reportOn(
  strategy: string,
  group: Group,
  claims: Claims,
  racks: Racks | undefined,
  plan: Int32Array,
  isOptimal: boolean,
): Work<PlanReport> {
  const { members, start } = group
  const before = new Int32Array(members.length)
  const after = new Int32Array(members.length)
  const kept = new Int32Array(members.length)
  const withheldFrom = new Int32Array(members.length)
  let transferred = 0
  let rackMismatches = 0
  let waiting = 0
  let sumOfSquares = 0
  /** How many partitions of the current topic each member gets. */
  const counts = new Int32Array(members.length)
  yield* forEach(group.topics, (_, t) => {
    for (let p = start[t]!; p < start[t + 1]!; p++) {
      const m = plan[p]!
      if (m === nobody) {
        waiting++
        continue
      }
      const owner = claims.owner[p]!
      after[m]!++
      // The squares of 1, 2, 3, ... grow by 1, 3, 5, ...
      sumOfSquares += 2 * counts[m]!++ + 1
      if (racks && isOffRack(racks, m, p)) rackMismatches++
      if (owner !== nobody) before[owner]!++
      if (isWithheld(claims, p, m)) withheldFrom[m]!++
      else if (owner === m) kept[m]!++
      else if (owner !== nobody) transferred++
    }
    for (let p = start[t]!; p < start[t + 1]!; p++) counts[plan[p]!] = 0
  })
  const withheld = sum(withheldFrom)
  const moved = plan.length - sum(kept) - withheld - waiting
  return {
    strategy,
    members: members.length,
    partitions: plan.length,
    kept: sum(kept),
    moved,
    transferred,
    unclaimed: moved - transferred,
    withheld,
    waiting,
    minimumMoves: isOptimal ? moved + withheld : plan.length - mostKept(before, after),
    balance: rangeOf(group, after),
    balanceBefore: rangeOf(group, before),
    spread: { sumOfSquares, proven: isOptimal },
    rackMismatches,
    rejectedClaims: claims.rejected,
    missingTopics: group.missingTopics,
    changes: members.map(({ memberId }, m) => {
      const assigned = after[m]! - withheldFrom[m]!
      return { memberId, assigned, kept: kept[m]!, gained: assigned - kept[m]!, lost: before[m]! - kept[m]! }
    }),
  }
}

const sum = (counts: Int32Array): number => counts.reduce((total, count) => total + count, 0)

/** An upper bound on the number of kept partitions. It assumes that the members that owned most get the largest `counts`. */
function mostKept(owned: Int32Array, counts: Int32Array): number {
  const ascending = counts.slice().sort()
  return owned
    .slice()
    .sort()
    .reduce((total, count, i) => total + Math.min(count, ascending[i]!), 0)
}

/** The lowest and highest partition count among members with a subscription. */
function rangeOf({ classes }: Group, counts: Int32Array): { min: number; max: number } {
  let min = Number.POSITIVE_INFINITY
  let max = 0
  for (const { topics, members } of classes) {
    if (topics.length === 0) continue
    for (const m of members) {
      min = Math.min(min, counts[m]!)
      max = Math.max(max, counts[m]!)
    }
  }
  return { min: Math.min(min, max), max }
}
