import type { RejectedClaims } from '../planner/types'
import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** A round, with what the leader needs to estimate how long moved partitions had no reader (`noReaderMs`). */
export interface PlannedRound extends Pick<RebalanceReport, 'plan' | 'reason'> {
  /** The last time (`now()` in timing.ts) at which this member knew that no rebalance was in progress; 0 if never. */
  readonly stableAt: number
  /** This member's session timeout in ms. The estimate assumes that a killed member had the same timeout. */
  readonly sessionMs: number
}

const noRounds = {
  rounds: 0,
  reason: '',
  joined: [] as readonly string[],
  left: [] as readonly string[],
  handedOver: [] as readonly string[],
  /** The number of partitions that the group assigned for the first time. They do not count as moved. */
  firstAssigned: 0,
  moved: 0,
  minimumMoves: 0,
  noReaderMs: 0,
  noReaderMsIfKilled: 0,
  rejectedClaims: [] as readonly RejectedClaims[],
  fallback: false,
  /** How many partitions the previous round assigned to nobody, because their old owners had to revoke them first. */
  withheld: 0,
  lastRoundAt: 0,
}

/** A cooperative rebalance can take several rounds of JoinGroup and SyncGroup. The leader sums their reports here. */
export class RebalanceTotals {
  private sum = noRounds
  /** True once this member has completed a round. */
  private hasJoined = false

  /** Adds a round to the totals. Returns them if this member led the round and no other has to follow, or else null. */
  add({ plan, reason, stableAt, sessionMs }: PlannedRound, now: number): FinishedRebalance | null {
    const { sum, hasJoined } = this
    this.sum = noRounds
    this.hasJoined = true
    if (!plan) return null
    // Partitions that get their first owner do not count as moved. Normally these are the new ones. But if no member
    // owned a partition before this member's very first round, the group is taken as new, and nothing counts as moved.
    const firstAssigned = hasJoined || plan.balanceBefore.max > 0 ? plan.newPartitions : plan.moved
    const moved = Math.max(0, plan.moved - firstAssigned)
    // The moved partitions have had no reader since the previous round, if that round left them unassigned for their
    // owners to revoke, and otherwise since `stableAt`.
    const unreadSince = sum.withheld > 0 ? sum.lastRoundAt : stableAt
    const noReaderMs = moved === 0 ? 0 : unreadSince > 0 ? now - unreadSince : Number.POSITIVE_INFINITY
    const mayFollowKill = plan.unclaimed - firstAssigned > sum.withheld
    const total = {
      rounds: sum.rounds + 1,
      reason: sum.reason || reasonOf(reason, plan),
      joined: [...without(sum.joined, plan.left), ...without(plan.joined, sum.left)],
      left: [...without(sum.left, plan.joined), ...without(plan.left, sum.joined)],
      handedOver: [...new Set([...sum.handedOver, ...handingOver(plan)])],
      firstAssigned: sum.firstAssigned + firstAssigned,
      moved: sum.moved + moved,
      // `plan.minimumMoves` includes first assignments, which are not moves, and `sum.withheld`, already counted.
      minimumMoves: sum.minimumMoves + plan.minimumMoves - firstAssigned - sum.withheld,
      noReaderMs: Math.max(sum.noReaderMs, noReaderMs),
      noReaderMsIfKilled: Math.max(sum.noReaderMsIfKilled, noReaderMs + (mayFollowKill ? sessionMs : 0)),
      rejectedClaims: [...sum.rejectedClaims, ...plan.rejectedClaims],
      fallback: sum.fallback || plan.fallback,
      withheld: plan.withheld,
      lastRoundAt: now,
    }
    // The rounds in which members only announce that they leave or are ready belong to the move that they prepare.
    const onlyAnnounces = plan.handOver && (plan.handOver.deferred > 0 || total.joined.length + total.left.length === 0)
    const isPreparing = onlyAnnounces && total.moved + total.firstAssigned === 0
    if (plan.withheld === 0 && !isPreparing) return finished(total, plan.partitions)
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

/** The leaving members that have to revoke partitions in this round. */
const handingOver = ({ handOver, changes }: GroupPlanReport) =>
  changes.filter(({ memberId, lost }) => lost > 0 && handOver?.leaving.includes(memberId)).map(each => each.memberId)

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
