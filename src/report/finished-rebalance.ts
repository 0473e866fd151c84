import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** A round, with what the leader needs to estimate how long moved partitions had no reader (`noReaderMs`). */
export interface PlannedRound extends Pick<RebalanceReport, 'plan' | 'reason'> {
  /** The last time (`now()` in timing.ts) at which this member knew that no rebalance was in progress; 0 if never. */
  readonly stableAt: number
  /** This member's session timeout in ms. The estimate assumes that a killed member had the same timeout. */
  readonly sessionMs: number
}

type Causes = Omit<FinishedRebalance, 'moved' | 'kept' | 'minimumMoves' | 'noReaderMs' | 'noReaderMsIfKilled'>

const noCauses: Causes = {
  rounds: 0,
  reason: '',
  joined: [],
  left: [],
  handedOver: [],
  rejectedClaims: [],
  fallback: false,
}

/**
 * A cooperative rebalance moves partitions some rounds after its cause. The leader remembers the causes here. It keeps
 * no counts: a round that moves partitions is reported at once, so that nothing is lost if the leader stops.
 */
export class RebalanceCauses {
  private causes = noCauses
  /** How many partitions the previous round assigned to nobody, for their owners to revoke them first, and when. */
  private withheld = { partitions: 0, at: 0 }

  /** Takes note of a round. Returns its summary if this member led it, unless it only prepares the next one. */
  add(round: PlannedRound, now: number): FinishedRebalance | null {
    const { plan, stableAt, sessionMs } = round
    const { withheld, causes: earlier } = this
    this.causes = noCauses
    this.withheld = { partitions: plan?.withheld ?? 0, at: now }
    if (!plan) return null
    const causes = withRound(earlier, plan, round.reason)
    const { ownerChanges: moved, firstAssigned, handOver } = plan
    // The rounds in which members only announce that they leave or are ready belong to the move that they prepare.
    const onlyAnnounces = handOver && (handOver.deferred > 0 || causes.joined.length + causes.left.length === 0)
    const isUnfinished = plan.withheld > 0 || (onlyAnnounces && moved + firstAssigned === 0)
    if (isUnfinished) this.causes = causes
    if (isUnfinished && moved === 0) return null
    const unreadSince = withheld.partitions > 0 ? withheld.at : stableAt
    const noReaderMs = moved > 0 && unreadSince > 0 ? now - unreadSince : null
    const mayFollowKill = plan.unclaimed - firstAssigned > withheld.partitions
    const avoidable = plan.transferred + plan.unclaimed + plan.withheld - plan.minimumMoves
    return {
      ...causes,
      moved,
      kept: plan.partitions - plan.withheld - firstAssigned - moved,
      minimumMoves: Math.max(0, moved - avoidable),
      noReaderMs,
      noReaderMsIfKilled: noReaderMs === null ? null : noReaderMs + (mayFollowKill ? sessionMs : 0),
    }
  }
}

const withRound = (earlier: Causes, plan: GroupPlanReport, reason: string): Causes => ({
  rounds: earlier.rounds + 1,
  reason: earlier.reason || reasonOf(reason, plan),
  joined: [...without(earlier.joined, plan.left), ...without(plan.joined, earlier.left)],
  left: [...without(earlier.left, plan.joined), ...without(plan.left, earlier.joined)],
  handedOver: [...new Set([...earlier.handedOver, ...handingOver(plan)])],
  rejectedClaims: [...earlier.rejectedClaims, ...plan.rejectedClaims],
  fallback: earlier.fallback || plan.fallback,
})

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
