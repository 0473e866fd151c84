import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** A round, with what the leader needs to time the rebalance. */
export interface PlannedRound extends Pick<RebalanceReport, 'plan' | 'reason'> {
  /** The last time (`now()` in timing.ts) at which this member knew that no rebalance was in progress; 0 if never. */
  readonly stableAt: number
  /** When this member began to join the round. */
  readonly startedAt: number
}

type Causes = Omit<FinishedRebalance, 'moved' | 'kept' | 'minimumMoves' | 'pausedMs' | 'durationMs'>

const noCauses: Causes = {
  rounds: 0,
  reason: '',
  joined: [],
  left: [],
  handedOver: [],
  rejectedClaims: [],
  planFailed: false,
}

/**
 * A cooperative rebalance moves partitions some rounds after its cause. The leader remembers the causes here. It keeps
 * no counts: a round that moves partitions is reported at once, so that nothing is lost if the leader stops.
 */
export class RebalanceCauses {
  private causes = noCauses
  /**
   * Set if the previous round assigned some `partitions` to nobody, for their owners to revoke them first. A slow owner
   * can need further rounds, so the times are those of the first such round.
   */
  private withheld: { partitions: number; startedAt: number; endedAt: number } | null = null

  /** Takes note of a round. Returns its summary if this member led it, unless it only prepares the next one. */
  add(round: PlannedRound, now: number): FinishedRebalance | null {
    const { plan, stableAt } = round
    const { withheld, causes: earlier } = this
    this.causes = noCauses
    const { startedAt } = withheld ?? round
    this.withheld = plan?.withheld ? { partitions: plan.withheld, startedAt, endedAt: withheld?.endedAt ?? now } : null
    if (!plan) return null
    const causes = withRound(earlier, plan, round.reason)
    const { ownerChanges: moved, firstAssigned, handOver } = plan
    // The rounds in which members only announce that they leave or are ready belong to the move that they prepare.
    const onlyAnnounces = handOver && (handOver.deferred > 0 || causes.joined.length + causes.left.length === 0)
    const isUnfinished = plan.withheld > 0 || (onlyAnnounces && moved + firstAssigned === 0)
    if (isUnfinished) this.causes = causes
    if (isUnfinished && moved === 0) return null
    const unreadSince = withheld?.endedAt ?? stableAt
    // Nobody knows when a member that is gone stopped reading. If it was killed, that was a session ago or more.
    const isOwnerGone = causes.left.length > 0 || plan.unclaimed - firstAssigned > (withheld?.partitions ?? 0)
    const avoidable = plan.transferred + plan.unclaimed + plan.withheld - plan.minimumMoves
    return {
      ...causes,
      moved,
      kept: plan.partitions - plan.withheld - firstAssigned - moved,
      minimumMoves: Math.max(0, moved - avoidable),
      durationMs: now - startedAt,
      pausedMs: moved > 0 && unreadSince > 0 && !isOwnerGone ? now - unreadSince : null,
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
  planFailed: earlier.planFailed || plan.planFailed,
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
