import { sizeOf } from '../planner/partition-lists'
import type { PartitionList } from '../planner/types'
import { stockName } from '../protocol'
import { now } from '../support/timing'
import type { LogFields } from './logger'
import type { FinishedRebalance, GroupPlanReport, RebalanceReport } from './rebalance-report'
import { counted, describePartitions } from './wording'

export type LogLine = LogFields & { readonly event: string; readonly message: string }

/** Why a group uses kafkajs' own protocol. */
const stockCause = 'a member runs stock kafkajs or a different assignor'

/** Builds the log line `rebalance`, which the leader writes after a round that moves partitions or ends a rebalance. */
export function rebalanceLine(
  { generation, strategy }: Pick<RebalanceReport, 'generation' | 'strategy'>,
  plan: GroupPlanReport,
  finished: FinishedRebalance,
  hasStockMember = false,
): LogLine {
  const { members, partitions } = plan
  const { moved, kept, minimumMoves, durationMs, loadRatio = 0 } = finished
  const joined = clients(finished.joined)
  const left = clients(finished.left)
  const handedOver = clients(finished.handedOver)
  const causes = [joined && `${joined} joined`, left && `${left} left`, handedOver && `${handedOver} handed over`]
  const loadChanged = list(finished.loadChanged, 5)
  const ofLoad = loadChanged && `; the load of ${loadChanged} has changed`
  const cause = (causes.filter(Boolean).join(', ') || finished.reason) + ofLoad
  const group = { event: 'rebalance', generation, strategy, members, partitions }
  // Members that run stock kafkajs do not report their previous partitions, so moves cannot be counted.
  if (hasStockMember) {
    const message = `${cause}: all partitions were paused and reassigned, because a member runs stock kafkajs`
    return { ...group, ...unlessEmpty({ joined, left }), message }
  }
  const byReason = new Map<string, number>()
  for (const { reason, count } of finished.rejectedClaims) byReason.set(reason, (byReason.get(reason) ?? 0) + count)
  const problems = {
    rejectedClaims: [...byReason].map(([reason, count]) => `${reason} ${count}`).join(', '),
    missingTopics: list(plan.missingTopics),
    unreadableMembers: list(plan.unreadableMembers.map(({ memberId }) => memberId)),
    planFailed: finished.planFailed ? 'round robin was used' : '',
  }
  const wasAvoidable = minimumMoves < moved
  const least = wasAvoidable ? ` (least possible ${minimumMoves})` : ''
  const heaviest = loadRatio
    ? `; by the weights, the heaviest member has ${loadRatio.toFixed(2)} times the mean load`
    : ''
  const took = durationMs === null ? '' : `; the rebalance took ${seconds(durationMs)}`
  return {
    ...group,
    moved,
    kept,
    ...(wasAvoidable && { minimumMoves }),
    ...(durationMs !== null && { durationMs }),
    ...unlessEmpty({ loadRatio, loadChanged, joined, left, handedOver, ...problems }),
    message:
      partitions > 0 && moved + kept === 0
        ? `First assignment: ${counted(partitions, 'partition')} to ${counted(members, 'member')}${heaviest}`
        : `${cause}: moved ${moved} of ${counted(partitions, 'partition')}${least}${took}${heaviest}`,
  }
}

/**
 * Builds the log line `rebalance-round`. The leader writes it after a round that only prepares a move: partitions have
 * to be revoked first, or a hand-over is being prepared.
 */
export function roundLine(generation: number, { withheld, handOver }: GroupPlanReport): LogLine {
  const { waiting = [], warming = [], leaving = [] } = handOver ?? {}
  const roles = unlessEmpty({ waiting: clients(waiting), warming: clients(warming), leaving: clients(leaving) })
  const message =
    withheld > 0
      ? `${counted(withheld, 'partition')} will be assigned in the next round of this rebalance, once revoked`
      : 'A hand-over is being prepared'
  return { event: 'rebalance-round', generation, withheld, ...roles, message }
}

/** Tracks a partition that the leader has announced will move to this member. The times are values of `now()`. */
export interface Arrival {
  /** The member id of the partition's previous owner. */
  from: string
  /** When the leader first announced the move. `revokedAt` is when it told the owner to revoke the partition. */
  readonly announcedAt: number
  revokedAt: number | null
  /** When this member became ready for the partition; null until then. */
  readyAt: number | null
  /** True if `onWarmUp` was called for the partition, and has not finished in time. */
  isCold?: boolean
}

/** Builds the log line `hand-over`, which the member `memberId` writes when it gets partitions in a hand-over. */
export function handOverLine(
  { memberId, generation }: { memberId: string; generation: number },
  arrived: readonly Arrival[],
): LogLine & { readonly pausedMs?: number } {
  const longest = (msOf: (each: Arrival) => number) => arrived.reduce((ms, each) => Math.max(ms, msOf(each)), 0)
  const from = clients([...new Set(arrived.map(each => each.from || 'several members'))])
  const to = clients([memberId])
  const warmUpMs = longest(({ announcedAt, readyAt, revokedAt }) => (readyAt ?? revokedAt ?? now()) - announcedAt)
  const fields = { event: 'hand-over', generation, from, to, partitions: arrived.length, warmUpMs }
  const owner = from === to ? 'another member with that client id' : from
  const warmUp = arrived.some(({ isCold }) => isCold) ? 'an unfinished warm-up' : 'warm-up'
  const message = `${to} took over ${counted(arrived.length, 'partition')} from ${owner} after ${seconds(warmUpMs)} of ${warmUp}`
  // If the owner has left before it was told to revoke the partitions, this member cannot know when it stopped reading.
  if (arrived.some(({ revokedAt }) => revokedAt === null)) return { ...fields, message }
  const pausedMs = longest(({ revokedAt }) => now() - revokedAt!)
  return { ...fields, pausedMs, message: `${message}; the move took ${seconds(pausedMs)}` }
}

/**
 * Builds the log line `assignment`: the partitions that this member gained and gave up in a rebalance, or null if none.
 * Those that it lost by dropping out of the group are left out, because the line `partitions-lost` reports them.
 */
export function assignmentLine(report: RebalanceReport): LogLine | null {
  const { generation, assigned, gained, lostMembership, role, strategy } = report
  const revoked = lostMembership ? {} : report.revoked
  const [got, gave] = [sizeOf(gained), sizeOf(revoked)]
  if (got + gave === 0) return null
  const parts = [got && `got ${describePartitions(gained, 60)}`, gave && `gives up ${describePartitions(revoked, 60)}`]
  return {
    event: 'assignment',
    generation,
    assigned: sizeOf(assigned),
    ...unlessEmpty({ gained: got, revoked: gave }),
    message:
      `Has ${counted(sizeOf(assigned), 'partition')}: ${parts.filter(Boolean).join(', ')}` +
      (role === 'broker-assigned' ? '; the broker assigns this group (KIP-848), strategies do not apply' : '') +
      (strategy === stockName ? `; ${stockCause}, so each rebalance pauses the whole group` : ''),
  }
}

/**
 * Builds the log line `member-died`. `removed` has the crashed members that this member has removed from the group.
 * `claimed` has the partitions of `deadMember` that this member asks to get back. `deadMember` is missing from
 * `removed` if another member has removed it. `isRestart` is true if both have the same client id.
 */
export function memberDiedLine(
  deadMember: string,
  removed: readonly string[],
  claimed: readonly PartitionList[],
  isRestart: boolean,
): LogLine {
  const partitions = sizeOf(claimed)
  const deeds = [
    removed.length > 0 && `removed ${counted(removed.length, 'dead member')} from the group`,
    partitions > 0 &&
      `takes ${isRestart ? 'back' : 'over'} ${counted(partitions, 'partition')}: ${describePartitions(claimed, 60)}`,
  ]
  const message = `${clients([deadMember])} has died on this host without leaving the group; this member ${deeds.filter(Boolean).join(', and ')}`
  return { event: 'member-died', deadMember, removed: removed.length, partitions, message }
}

/**
 * Builds the log line `crash-loop`, which is written instead of `member-died`. `crashes` counts the consecutive crashes
 * soon after a start, and `deadMember` is the member that crashed last.
 */
export function crashLoopLine(
  deadMember: string,
  removed: readonly string[],
  crashes: number,
  waitMs: number,
): LogLine {
  const message = `${clients([deadMember])} is in a crash loop: it has crashed ${crashes} times in a row soon after its start. This process stays out of the group for ${Math.ceil(waitMs / 1000)} s, so that the other members read its partitions`
  return { event: 'crash-loop', deadMember, removed: removed.length, crashes, message }
}

/** Builds the log line of a consumer that has stopped, and has left its group unless it `remains` a member. */
export function leftLine(revoked: number, remains: boolean): LogLine {
  const partitions = counted(revoked, 'partition')
  if (!remains && revoked === 0) return { event: 'left-group', message: 'Left the group' }
  if (!remains) return { event: 'left-group', partitions: revoked, message: `Left the group and gave up ${partitions}` }
  const message = `Stopped, but stays a member until its session times out, and keeps ${partitions}`
  return { event: 'stopped-without-leaving', partitions: revoked, message }
}

/** Builds the log line of a consumer that has stopped, but may still be a member because its LeaveGroup has failed. */
export function leaveFailedLine(partitions: number, error: string): LogLine {
  const message = `Stopped, but LeaveGroup has failed (${error}). The group may wait for this member and its ${counted(partitions, 'partition')} until its session times out`
  return { event: 'leave-failed', partitions, error, message }
}

/** Joins names for a log line. Two or more names beyond the first `limit` are only counted, as in `a, b and 7 more`. */
export function list(names: readonly string[], limit = 10): string {
  return names.length > limit + 1
    ? `${names.slice(0, limit).join(', ')} and ${names.length - limit} more`
    : names.join(', ')
}

/** Lists member ids for a log line, without the UUID that the broker appends. */
function clients(memberIds: readonly string[]): string {
  const names = memberIds.toSorted().map(id => id.replace(/-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, ''))
  return list(names, 2)
}

/** Leaves out the fields that are 0 or an empty string. */
const unlessEmpty = (fields: LogFields): LogFields =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value))

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`
