import type { RejectedClaims } from '../planner/types'
import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** What the leader needs to estimate how long moved partitions had no reader (`FinishedRebalance.noReaderMs`). */
export interface GroupTiming {
  /**
   * The last time at which this member knew that no rebalance was in progress, in ms on the clock of `now()` in timing.ts. It
   * is 0 if the member knows of no such time, for example because it has just started.
   */
  readonly stableAt: number
  /** This member's session timeout in ms. The estimate assumes that a killed member had the same timeout. */
  readonly sessionMs: number
}

/** The running totals of a rebalance before its first round. `FinishedRebalance` describes most of the fields. */
const noRounds = {
  rounds: 0,
  reason: '',
  joined: [] as readonly string[],
  left: [] as readonly string[],
  /** The number of partitions that the group assigned for the first time. They do not count as moved. */
  firstAssigned: 0,
  moved: 0,
  minimumMoves: 0,
  noReaderMs: 0,
  noReaderMsIfKilled: 0,
  rejectedClaims: [] as readonly RejectedClaims[],
  fallback: false,
  /**
   * `withheld` is the number of partitions that the previous round withheld, and `lastRoundAt` is when that round ended, in
   * ms.
   */
  withheld: 0,
  lastRoundAt: 0,
}

/**
 * A cooperative rebalance can take several rounds. On the leader, this class adds their reports up to one `FinishedRebalance`.
 */
export class RebalanceTotals {
  private sum = noRounds
  /**
   * True once this member has completed a round. If no member claims a partition in this member's very first round, the group
   * is taken to be new, and no partition counts as moved. Otherwise only newly created partitions are exempt.
   */
  private hasJoined = false
  /**
   * The time in ms since which a departed member's partitions have waited for a replacement (`rebalanceDelayMs`), or 0 if none
   * wait.
   */
  private waitingSince = 0

  /**
   * Records a round. Returns the totals of the whole rebalance if this member led the round and the round was the last, which
   * means that it withheld no partitions. Otherwise returns null.
   */
  add(
    { plan, reason }: Pick<RebalanceReport, 'plan' | 'reason'>,
    { stableAt, sessionMs }: GroupTiming,
    now: number,
  ): FinishedRebalance | null {
    const { sum, hasJoined } = this
    this.sum = noRounds
    this.hasJoined = true
    if (!plan) {
      // Only the leader has a plan. This member did not lead the round, so it stops timing the partitions that wait for a
      // replacement member.
      this.waitingSince = 0
      return null
    }
    const firstAssigned = hasJoined || plan.balanceBefore.max > 0 ? plan.newPartitions : plan.moved
    const moved = Math.max(0, plan.moved - firstAssigned)
    // The moved partitions may have had no reader since the previous round, if that round withheld them; since the rebalance
    // delay began, if they waited for a replacement member; and otherwise since the group was last stable.
    const unreadSince =
      sum.withheld > 0
        ? sum.lastRoundAt
        : plan.unclaimed > firstAssigned && this.waitingSince > 0
          ? this.waitingSince
          : stableAt
    this.waitingSince = plan.waiting > 0 ? this.waitingSince || stableAt : 0
    const noReaderMs = moved === 0 ? 0 : unreadSince > 0 ? now - unreadSince : Number.POSITIVE_INFINITY
    const mayFollowKill = plan.unclaimed - firstAssigned > sum.withheld
    const total = {
      rounds: sum.rounds + 1,
      reason: sum.reason || reasonOf(reason, plan),
      joined: [...without(sum.joined, plan.left), ...without(plan.joined, sum.left)],
      left: [...without(sum.left, plan.joined), ...without(plan.left, sum.joined)],
      firstAssigned: sum.firstAssigned + firstAssigned,
      moved: sum.moved + moved,
      // Partitions that the previous round withheld count in the `minimumMoves` of both that round and this one, so they are
      // subtracted once. Partitions assigned for the first time are not moves, so they are subtracted too.
      minimumMoves: sum.minimumMoves + plan.minimumMoves - firstAssigned - sum.withheld,
      noReaderMs: Math.max(sum.noReaderMs, noReaderMs),
      noReaderMsIfKilled: Math.max(sum.noReaderMsIfKilled, noReaderMs + (mayFollowKill ? sessionMs : 0)),
      rejectedClaims: [...sum.rejectedClaims, ...plan.rejectedClaims],
      fallback: sum.fallback || plan.fallback,
      withheld: plan.withheld,
      lastRoundAt: now,
    }
    if (plan.withheld === 0) return finished(total, plan.partitions - plan.waiting)
    this.sum = total
    return null
  }
}

function finished(total: typeof noRounds, partitions: number): FinishedRebalance {
  const { firstAssigned, withheld, lastRoundAt, ...sum } = total
  const isKnown = sum.moved > 0 && sum.noReaderMs < Number.POSITIVE_INFINITY
  return {
    ...sum,
    kept: Math.max(0, partitions - firstAssigned - sum.moved),
    minimumMoves: Math.max(0, sum.minimumMoves),
    noReaderMs: isKnown ? sum.noReaderMs : null,
    noReaderMsIfKilled: isKnown ? sum.noReaderMsIfKilled : null,
  }
}

const without = (members: readonly string[], others: readonly string[]) =>
  members.filter(member => !others.includes(member))

function reasonOf(reason: string, plan: GroupPlanReport): string {
  const changes = {
    'changed subscription': plan.resubscribed,
    'topics appeared': plan.topicsAppeared,
    'topics grew': plan.topicsGrown,
    'topics vanished': plan.topicsVanished,
  }
  const parts = Object.entries(changes).filter(([, names]) => names.length > 0)
  return parts.map(([what, names]) => `${what}: ${list(names, 3)}`).join('; ') || reason
}
