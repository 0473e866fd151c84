import { list } from './log-lines'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'

/** The times, by `now()`, from which the leader measures a rebalance. Each is null if this member does not know it. */
export interface RoundTimes {
  /** A time shortly before the round at which the group was still stable. */
  readonly stableAt: number | null
  /** A time shortly after the group began the round. */
  readonly noticedAt: number | null
}

export const unknownTimes: RoundTimes = { stableAt: null, noticedAt: null }

export interface PlannedRound extends RoundTimes, Pick<RebalanceReport, 'plan' | 'reason'> {}

type Causes = Omit<FinishedRebalance, 'moved' | 'kept' | 'minimumMoves' | 'pausedMs' | 'durationMs'>

const noCauses: Causes = {
  rounds: 0,
  reason: '',
  joined: [],
  left: [],
  handedOver: [],
  loadChanged: [],
  rejectedClaims: [],
  planFailed: false,
}

/**
 * Remembers the causes of a rebalance on the leader, because a cooperative rebalance moves partitions some rounds after
 * its cause. Moves are not added up over the rounds: each round that moves partitions is reported at once, so that no
 * move goes unreported if the leader stops.
 */
export class RebalanceCauses {
  private causes = noCauses
  /**
   * Set if the previous round assigned some `partitions` to nobody, so that their owners revoke them first. If an owner
   * is slow, that takes several rounds. `noticedAt` and `endedAt` are the times of the first of those rounds.
   */
  private withheld: { partitions: number; noticedAt: number | null; endedAt: number } | null = null

  /**
   * Records a round, and returns its summary. Returns null if this member was not the leader, or if the round moved
   * nothing and the rebalance needs another round.
   */
  add(round: PlannedRound, now: number): FinishedRebalance | null {
    const { plan, stableAt } = round
    const { withheld, causes: earlier } = this
    this.causes = noCauses
    const { noticedAt } = withheld ?? round
    this.withheld = plan?.withheld ? { partitions: plan.withheld, noticedAt, endedAt: withheld?.endedAt ?? now } : null
    if (!plan) return null
    const causes = withRound(earlier, plan, round.reason)
    const { ownerChanges: moved, firstAssigned, handOver } = plan
    // In some rounds of a hand-over, members only announce that they are leaving or are ready for partitions. Such a
    // round is reported together with the later round that moves the partitions.
    const onlyAnnounces = handOver && (handOver.deferred > 0 || causes.joined.length + causes.left.length === 0)
    const isUnfinished = plan.withheld > 0 || (onlyAnnounces && moved + firstAssigned === 0)
    if (isUnfinished) this.causes = causes
    if (isUnfinished && moved === 0) return null
    // The pause cannot be measured if a previous owner is gone, because nobody knows when that member stopped reading.
    // If it was killed, that was at least a session timeout ago.
    const isOwnerGone = causes.left.length > 0 || plan.unclaimed - firstAssigned > (withheld?.partitions ?? 0)
    const avoidable = plan.transferred + plan.unclaimed + plan.withheld - plan.minimumMoves
    return {
      ...causes,
      moved,
      kept: plan.partitions - plan.withheld - firstAssigned - moved,
      minimumMoves: Math.max(0, moved - avoidable),
      ...(plan.load && { loadRatio: loadRatioOf(plan) }),
      durationMs: noticedAt === null || round.noticedAt === null ? null : now - noticedAt,
      pausedMs: moved > 0 && stableAt !== null && !isOwnerGone ? now - (withheld?.endedAt ?? stableAt) : null,
    }
  }
}

/** The heaviest member's load as a multiple of the mean, to two decimals. It is 0 without weights or partitions. */
export const loadRatioOf = ({ load }: Pick<GroupPlanReport, 'load'>): number =>
  load?.mean ? Math.round((load.heaviest / load.mean) * 100) / 100 : 0

const withRound = (earlier: Causes, plan: GroupPlanReport, reason: string): Causes => ({
  rounds: earlier.rounds + 1,
  reason: earlier.reason || reasonOf(reason, plan),
  joined: [...without(earlier.joined, plan.left), ...without(plan.joined, earlier.left)],
  left: [...without(earlier.left, plan.joined), ...without(plan.left, earlier.joined)],
  handedOver: [...new Set([...earlier.handedOver, ...handingOver(plan)])],
  loadChanged: [...new Set([...earlier.loadChanged, ...plan.loadChanged])],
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
    overloaded: plan.overloaded,
  }
  const parts = Object.entries(changes).filter(([, names]) => names.length > 0)
  return parts.map(([what, names]) => `${what}: ${list(names, 3)}`).join('; ') || reason
}
