import type { AssignorOptions } from '../../options'
import { plan } from '../../planner'
import type { PartitionList, PlanMember, Strategy } from '../../planner/types'
import type { LogFields } from '../../report/log-lines'
import type { RebalanceReport } from '../../report/rebalance-report'
import { changesSince, type PlannedGroup, plannedGroup } from '../changes'
import { Reporter } from '../reporter'

/** Test helper: plans rounds with the real planner, passes them to a Reporter, and collects its output. */
export class ReportedGroup {
  readonly reports: RebalanceReport[] = []
  readonly lines: { level: string; fields: LogFields; message: string }[] = []
  readonly reporter: Reporter
  private last: PlannedGroup | null = null
  private owned = new Map<string, readonly PartitionList[]>()
  private generation = 0

  constructor(
    private readonly strategy: Strategy,
    options: AssignorOptions = {},
  ) {
    const write = (level: string) => (fields: LogFields, message: string) =>
      void this.lines.push({ level, fields, message })
    const logger = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') }
    this.reporter = new Reporter('orders-service', console)
    this.reporter.clientId = 'orders-1'
    this.reporter.configure({ logger, ...options })
  }

  /** Runs one round as seen by the first member. That member is also the leader, unless `leaderId` is given. */
  round(
    memberIds: readonly string[],
    topics: Record<string, number>,
    {
      stableAt = 0,
      afterLoss = false,
      leaderId = memberIds[0]!,
      protocol = this.strategy as string,
      says = {} as Record<string, Partial<PlanMember>>,
    } = {},
  ): void {
    const own = memberIds[0]!
    const common = { topics: Object.keys(topics), generation: this.generation }
    const members = memberIds.map(id => ({ memberId: id, owned: this.owned.get(id) ?? [], ...common, ...says[id] }))
    const request = { strategy: this.strategy, topics, members }
    const planned = plan(request)
    const changes = changesSince(this.last, plannedGroup(request), '')
    const report = { ...planned.report, ...changes, planMs: 1, fallback: false, unreadableMembers: [] }
    const before = this.owned.get(own) ?? []
    this.owned = new Map(memberIds.map(memberId => [memberId, planned.assignment(memberId)]))
    const reported = this.reporter.rebalanced({
      memberId: own,
      generation: ++this.generation,
      leaderId,
      protocol,
      isCooperative: this.strategy === 'cooperative-sticky',
      reason: 'the group is rebalancing',
      durationMs: 12,
      joinMs: 7,
      callbackMs: { revoke: 0, assign: 0 },
      afterLoss,
      stableAt,
      sessionMs: 10_000,
      before,
      assigned: planned.assignment(own),
      plan: leaderId === own ? report : null,
    })
    this.reports.push(reported)
    if (leaderId === own) this.last = plannedGroup(request)
  }

  takeLines() {
    return this.lines.splice(0).filter(({ level }) => level !== 'debug')
  }
}
