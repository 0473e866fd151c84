import { maxOf, sumOf } from '../../support/lists'
import type { Input } from '../input'
import { isWithheld, nobody } from '../input/claims'
import { countByMember, type NumberedGroup } from '../input/numbered-group'
import { isOffRack } from '../input/racks'
import { loadByMember } from '../input/weights'
import type { PlanReport } from '../types'
import { forEach, type Work } from '../work'

/** A plan, with the input that it was made from. */
export interface Outcome extends Input {
  /**
   * For each partition, the index of its planned member. The member gets the partition in this rebalance, unless
   * another member has to revoke it first (`isWithheld`).
   */
  readonly owners: Int32Array
  readonly handOvers?: HandOvers | undefined
  /**
   * Returns the topics that would be uneven without `evenTopics`. It is a function because, during hand-overs, the
   * answer can require planning the group a second time.
   */
  readonly evened?: () => readonly string[]
  /** Whether the search for the most even spread was cut short. */
  readonly limitReached?: boolean
  /** Whether the plan balances loads, and not numbers of partitions. */
  readonly isByWeight?: boolean
}

/** The state of the hand-overs in a plan. Members are indexes into `NumberedGroup.members`. */
interface HandOvers {
  /**
   * For each partition, the member that gets it when the hand-overs have ended. Until that member is ready, the current
   * owner keeps the partition.
   */
  readonly target: Int32Array
  /** The new members that get nothing yet, because a member of another version is expected to stop. */
  readonly waiting: readonly number[]
  readonly leaving: readonly number[]
}

/**
 * Computes a plan's report: moves, balance, topic spread and rack mismatches.
 *
 * @param isOptimal true if the strategy guarantees the fewest moves and the most even spread of topics. The report then
 * gives the plan's own moves as `minimumMoves`, instead of estimating that number.
 */
export function* reportOn(strategy: string, outcome: Outcome, isOptimal: boolean): Work<PlanReport> {
  const { group, claims, racks, weights, owners: plan, handOvers, limitReached } = outcome
  const { members, start } = group
  const before = new Int32Array(members.length)
  const after = new Int32Array(members.length)
  const kept = new Int32Array(members.length)
  const withheldFrom = new Int32Array(members.length)
  let transferred = 0
  let rackMismatches = 0
  let sumOfSquares = 0
  /** How many partitions of the current topic each member gets. */
  const counts = new Int32Array(members.length)
  yield* forEach(group.topics, (_, t) => {
    for (let p = start[t]!; p < start[t + 1]!; p++) {
      const m = plan[p]!
      const owner = claims.owner[p]!
      after[m]!++
      // `sumOfSquares` adds up the squares of `counts`, to measure evenness. From n to n + 1, a square grows by 2n + 1.
      sumOfSquares += 2 * counts[m]!++ + 1
      if (racks && isOffRack(racks, m, p)) rackMismatches++
      if (owner !== nobody) before[owner]!++
      if (isWithheld(claims, p, m)) withheldFrom[m]!++
      else if (owner === m) kept[m]!++
      else if (owner !== nobody) transferred++
    }
    for (let p = start[t]!; p < start[t + 1]!; p++) counts[plan[p]!] = 0
  })
  const withheld = sumOf(withheldFrom)
  const moved = plan.length - sumOf(kept) - withheld
  const underWay = handOvers && reportOnHandOvers(group, plan, handOvers)
  const isSpreadOptimal = isOptimal && !handOvers && !outcome.isByWeight && claims.revoking.size === 0
  return {
    strategy,
    members: members.length,
    partitions: plan.length,
    kept: sumOf(kept),
    moved,
    transferred,
    unclaimed: moved - transferred,
    withheld,
    handOver: underWay?.handOver ?? null,
    minimumMoves: isOptimal ? moved + withheld : plan.length - mostKept(before, after),
    balance: underWay?.balance ?? rangeOf(group, after),
    balanceBefore: rangeOf(group, before),
    ...(weights && { load: reportOnLoad(outcome, weights) }),
    spread: limitReached ? { sumOfSquares, proven: false, limitReached } : { sumOfSquares, proven: isSpreadOptimal },
    rackMismatches,
    rejectedClaims: claims.rejected,
    missingTopics: group.missingTopics,
    changes: members.map(({ memberId }, m) => {
      const assigned = after[m]! - withheldFrom[m]!
      return { memberId, assigned, kept: kept[m]!, gained: assigned - kept[m]!, lost: before[m]! - kept[m]! }
    }),
  }
}

function reportOnHandOvers(group: NumberedGroup, plan: Int32Array, { target, waiting, leaving }: HandOvers) {
  const idsOf = (some: Iterable<number>) => [...some].map(m => group.members[m]!.memberId).sort()
  const deferred = target.filter((m, p) => m !== plan[p])
  const warming = new Set(deferred)
  return {
    handOver: { waiting: idsOf(waiting), warming: idsOf(warming), leaving: idsOf(leaving), deferred: deferred.length },
    // The balance once the hand-overs under way have ended, among the members that neither wait nor leave.
    balance: rangeOf(group, countByMember(group, target), new Set([...waiting, ...leaving])),
  }
}

/** Like `balance`, it describes the group once the hand-overs under way have ended. */
function reportOnLoad({ group, owners, handOvers }: Outcome, weights: Float64Array) {
  const all = loadByMember(group, weights, handOvers?.target ?? owners)
  const aside = new Set(handOvers && [...handOvers.waiting, ...handOvers.leaving])
  const counted = group.classes.flatMap(({ topics, members }) => (topics.length > 0 ? members : []))
  const loads = counted.filter(m => !aside.has(m)).map(m => all[m]!)
  return { heaviest: maxOf(loads, 0), mean: sumOf(loads) / (loads.length || 1) }
}

/**
 * Returns an upper bound on how many partitions can stay with their owners in any plan with these partition `counts`.
 * The best case gives the largest count to the member that owned most, the second largest to the next, and so on. Each
 * member then keeps the smaller of its count and what it `owned`.
 */
function mostKept(owned: Int32Array, counts: Int32Array): number {
  const [had, gets] = [owned.toSorted(), counts.toSorted()]
  return sumOf(had.map((count, i) => Math.min(count, gets[i]!)))
}

/**
 * Returns the lowest and the highest of the members' partition `counts`. Ignores the members in `aside`, and those that
 * subscribe to no existing topic.
 */
function rangeOf({ classes }: NumberedGroup, counts: Int32Array, aside?: ReadonlySet<number>) {
  let min = Number.POSITIVE_INFINITY
  let max = 0
  for (const { topics, members } of classes)
    for (const m of members) {
      if (topics.length === 0 || aside?.has(m)) continue
      min = Math.min(min, counts[m]!)
      max = Math.max(max, counts[m]!)
    }
  return { min: Math.min(min, max), max }
}
