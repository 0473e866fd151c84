import { changesSince, type PlannedGroup, plannedGroup } from '../../../assignment/changes'
import { LastOwners } from '../../../assignment/moves/owners'
import type { AssignorOptions } from '../../../options'
import { plan } from '../../../planner'
import type { PartitionList, PlanMember, Strategy, Weights } from '../../../planner/types'
import { runAtOnce } from '../../../planner/work'
import type { LogFields } from '../../../report/logger'
import type { RebalanceReport } from '../../../report/rebalance-report'
import { Reporter } from '../../../report/reporter'
import { now } from '../../../support/timing'

/** Test helper: plans rounds with the real planner, passes them to a Reporter, and collects its output. */
export class ReportedGroup {
  readonly reports: RebalanceReport[] = []
  readonly lines: { level: string; fields: LogFields; message: string }[] = []
  readonly reporter: Reporter
  private last: PlannedGroup | null = null
  private owned = new Map<string, readonly PartitionList[]>()
  private owners = new LastOwners()
  private generation = 0

  constructor(
    private readonly strategy: Strategy,
    private readonly options: AssignorOptions = {},
  ) {
    const write = (level: string) => (fields: LogFields, message: string) =>
      void this.lines.push({ level, fields, message })
    const logger = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') }
    this.reporter = new Reporter('orders-service', console)
    this.reporter.setClientId('orders-1')
    this.reporter.configure({ logger, ...options })
  }

  /** Runs one round as seen by the first member. That member is also the leader, unless `leaderId` is given. */
  round(
    memberIds: readonly string[],
    topics: Record<string, number>,
    {
      stableAt = null as number | null,
      noticedAt = (now() - 12) as number | null,
      afterLoss = false,
      leaderId = memberIds[0]!,
      protocol = this.strategy as string,
      hasStockMember = false,
      says = {} as Record<string, Partial<PlanMember>>,
    } = {},
  ): void {
    const own = memberIds[0]!
    const common = { topics: Object.keys(topics), generation: this.generation }
    const members = memberIds.map(memberId => {
      const lastGeneration = this.owned.has(memberId) ? this.generation : null
      return { memberId, owned: this.owned.get(memberId) ?? [], lastGeneration, ...common, ...says[memberId] }
    })
    const request = { strategy: this.strategy, topics, members, weights: this.options.weights as Weights }
    const planned = plan(request)
    const current = plannedGroup(request)
    const counting = this.owners.after(planned, this.generation + 1, members, current.topics, () => false)
    const { owners, ...ownerChanges } = runAtOnce(counting)
    this.owners = owners
    const changes = { ...changesSince(this.last, current, ''), ...ownerChanges }
    const { moved: _, ...planReport } = planned.report
    const report = {
      ...planReport,
      ...changes,
      planMs: 1,
      planFailed: false,
      unreadableMembers: [],
      loadChanged: [],
      overloaded: [],
    }
    const before = this.owned.get(own) ?? []
    this.owned = new Map(memberIds.map(memberId => [memberId, planned.assignment(memberId)]))
    const synced = this.reporter.logPlan({
      generation: ++this.generation,
      protocol,
      hasStockMember,
      reason: 'the group is rebalancing',
      stableAt,
      noticedAt,
      plan: leaderId === own ? report : null,
    })
    const reported = this.reporter.rebalanced({
      ...synced,
      memberId: own,
      leaderId,
      isCooperative: this.strategy === 'cooperative-sticky',
      isKafkaJSLoop: false,
      durationMs: 12,
      joinMs: 7,
      callbackMs: { revoke: 0, assign: 0 },
      afterLoss,
      before,
      assigned: planned.assignment(own),
      gains: 0,
    })
    this.reports.push(reported)
    if (leaderId === own) this.last = current
  }

  takeLines() {
    return this.lines.splice(0).filter(({ level }) => level !== 'debug')
  }
}
