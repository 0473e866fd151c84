import type { RejectedClaims } from '../planner/types'
import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** The timing that the leader needs to estimate `noReaderMs`. */
export interface GroupTiming {
  /** When the group was last seen stable, in ms on the same clock as `now`; 0 if never. */
  readonly stableAt: number
  /** This member's session timeout. The other members are assumed to use the same. */
  readonly sessionMs: number
}

const noRounds = {
  rounds: 0,
  reason: '',
  joined: [] as readonly string[],
  left: [] as readonly string[],
  /** Partitions assigned for the first time. */
  firstAssigned: 0,
  moved: 0,
  minimumMoves: 0,
  noReaderMs: 0,
  noReaderMsIfKilled: 0,
  rejectedClaims: [] as readonly RejectedClaims[],
  fallback: false,
  /** The number of partitions that the previous round withheld, and the time of that round. */
  withheld: 0,
  lastRoundAt: 0,
}

/** Adds up the rounds of a rebalance, on the leader. */
export class RebalanceTotals {
  private sum = noRounds
  /** True after this member's first round. From then on, unclaimed partitions count as moved unless they are new. */
  private hasJoined = false
  /** Since when partitions have waited for a new member (`rebalanceDelayMs`); 0 if none do. */
  private waitingSince = 0

  /** Records a round. Returns the rebalance's totals if this member led the round and withheld nothing, else null. */
  add(
    { plan, reason }: Pick<RebalanceReport, 'plan' | 'reason'>,
    { stableAt, sessionMs }: GroupTiming,
    now: number,
  ): FinishedRebalance | null {
    const { sum, hasJoined } = this
    this.sum = noRounds
    this.hasJoined = true
    if (!plan) {
      // Another member is the leader now and tracks the waiting partitions.
      this.waitingSince = 0
      return null
    }
    const firstAssigned = hasJoined || plan.balanceBefore.max > 0 ? plan.newPartitions : plan.moved
    const moved = Math.max(0, plan.moved - firstAssigned)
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
      // The previous round's minimum already included the partitions that it withheld.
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
