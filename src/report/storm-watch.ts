import { namesOf } from '../planner/partition-lists'
import type { LogLine } from './log-lines'
import type { RebalanceReport } from './rebalance-report'

/** The thresholds for the warning `rebalance-storm`: the group rebalances, or a partition moves, too often. */
export interface StormLimits {
  /**
   * The warning is logged if there are more rebalances than this within `windowMs`. Default 50, which leaves room for a
   * deploy of 20 members without hand-overs. Rebalances that belong to a hand-over do not count.
   *
   * Only the group's leader counts all rebalances, because only the leader knows when a rebalance is complete. Every
   * other member counts only how often it has lost its membership.
   */
  readonly rebalances?: number | undefined
  /**
   * The warning is also logged if this member gains or gives up the same partition more often than this within
   * `windowMs`. Default 10, which the range and round robin assignors can exceed in an ordinary deploy.
   */
  readonly moves?: number | undefined
  /** The length in ms of the sliding window in which rebalances and moves are counted. Default 600000 (ten minutes). */
  readonly windowMs?: number | undefined
}

/** Detects a group that rebalances too often. */
export class StormWatch {
  private seen: RoundSummary[] = []
  /**
   * Whether a member was handing over in the previous round. When that member leaves the group, it causes one more
   * round, which belongs to the hand-over and is not counted.
   */
  private expectsDeparture = false
  private wasLeader = false
  private silentUntil = Number.NEGATIVE_INFINITY

  /** Records a report. Returns the warning if a limit is exceeded, but at most once per `windowMs`. */
  observe(report: RebalanceReport, now: number, limits: StormLimits = {}, isKafkaJSLoop = false): LogLine | null {
    const { rebalances: maxRebalances = 50, moves: maxMoves = 10, windowMs = 600_000 } = limits
    this.seen = this.seen.filter(({ at }) => at > now - windowMs)
    const handOver = report.plan?.handOver
    this.seen.push(summarize(report, now, Boolean(handOver) || this.expectsDeparture, this.wasLeader))
    this.wasLeader = report.plan !== null
    this.expectsDeparture = Boolean(handOver?.leaving.length)
    if (now < this.silentUntil) return null
    const { partition, moves } = this.mostMoved(maxMoves)
    const rebalances = this.seen.filter(({ isCounted }) => isCounted).length
    if (rebalances <= maxRebalances && !partition) return null
    this.silentUntil = now + windowMs
    // A partition that keeps moving points to the membership, whatever this member has seen of it.
    const cause = this.cause(isKafkaJSLoop, !partition && this.rulesOutMembership())
    const what = partition
      ? `${partition} was assigned or revoked ${moves} times`
      : `The group rebalanced ${rebalances} times`
    const message = `${what} in ${Math.round(windowMs / 6000) / 10} minutes; likely cause: ${cause}`
    return { event: 'rebalance-storm', rebalances, windowMs, partition, moves, cause, message }
  }

  /** The partition this member gained or gave up most often, and how often. Empty and 0 if none exceeded the limit. */
  private mostMoved(limit: number): { partition: string; moves: number } {
    const counts = new Map<string, number>()
    let most = { partition: '', moves: 0 }
    for (const partition of this.seen.flatMap(({ changed }) => changed)) {
      const moves = (counts.get(partition) ?? 0) + 1
      counts.set(partition, moves)
      if (moves > Math.max(limit, most.moves)) most = { partition, moves }
    }
    return most
  }

  /**
   * Whether joins and leaves explain fewer than a third of the rebalances that this member has led. Members that join
   * or leave in the same round explain only one rebalance.
   */
  private rulesOutMembership(): boolean {
    const led = this.seen.filter(({ isCounted, lostMembership }) => isCounted && !lostMembership)
    return this.seen.filter(({ membersMayHaveChanged }) => membersMayHaveChanged).length * 3 < led.length
  }

  /** The likely cause of the frequent rebalances, as text for the log. Inferred from this member's own reports only. */
  private cause(isKafkaJSLoop: boolean, isMembershipRuledOut: boolean): string {
    const sum = (of: (seen: RoundSummary) => number) => this.seen.reduce((total, seen) => total + of(seen), 0)
    const losses = sum(seen => Number(seen.lostMembership))
    const limit = isKafkaJSLoop
      ? 'sessionTimeout or, in a rebalance, than rebalanceTimeout'
      : 'maxPollIntervalMs or, in an eager group, than rebalanceTimeout'
    if (losses * 3 >= this.seen.length)
      return `this member lost its membership ${losses} times: its process was paused, or its handlers take longer than ${limit}`
    const joined = sum(seen => seen.joined)
    const left = sum(seen => seen.left)
    if (joined + left > 0 && !isMembershipRuledOut)
      return (
        `the membership keeps changing: ${joined} joined, ${left} left; look for restarts, failing liveness probes, sessions ` +
        'that time out'
      )
    const unreadable = [...new Set(this.seen.flatMap(seen => seen.unreadable))]
    if (unreadable.length > 0) return `the metadata of ${unreadable.slice(0, 3).join(', ')} cannot be read`
    return 'not known to this member; the log of the leader says who joined and left'
  }
}

type RoundSummary = ReturnType<typeof summarize>

const summarize = (
  { plan, finished, gained, revoked, lostMembership }: RebalanceReport,
  at: number,
  isHandOver: boolean,
  wasLeader: boolean,
) => ({
  at,
  /**
   * Whether the round counts towards the limit `rebalances`. It does if this member has lost its membership, or has led
   * the last round of a rebalance that is not part of a hand-over.
   */
  isCounted: (finished !== null && !plan?.withheld && !isHandOver) || lostMembership,
  changed: [gained, revoked].flatMap(namesOf),
  lostMembership,
  joined: plan?.joined.length ?? 0,
  left: plan?.left.length ?? 0,
  /** Whether the leader has seen a member join or leave, or is new as leader and does not know the previous members. */
  membersMayHaveChanged: plan !== null && (plan.joined.length + plan.left.length > 0 || !wasLeader),
  unreadable: plan?.unreadableMembers.map(({ memberId }) => memberId) ?? [],
})
