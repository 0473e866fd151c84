import { describeError } from '../errors'
import type { PartitionList } from '../protocol'
import { publishRebalance, publishState } from '../report/channels'
import { type GroupTiming, RebalanceTotals } from '../report/finished-rebalance'
import { assignmentLine, type LogLine, rebalanceLine, roundLine } from '../report/log-lines'
import { type FieldsFirstLogger, type Log, type LogFields, logTo } from '../report/logger'
import type { ConsumerLabels, HandOverState, HandOverWait, RebalanceMetrics } from '../report/rebalance-report'
import { type GroupPlanReport, type RebalanceReport, stockName } from '../report/rebalance-report'
import { type StormLimits, StormWatch } from '../report/storm-watch'
import { counted, type PartitionsByTopic, partitionsByTopic, subtract } from '../report/topics'
import { now, timers, within } from '../timing'

/** If the user's `onRebalance` callback has not finished after this time, a `callback-failed` error is logged. */
const onRebalanceMs = 30_000

/** The argument of `onPartitionsAssigned`, `onPartitionsRevoked` and `onPartitionsLost`. */
export interface PartitionsEvent {
  readonly groupId: string
  readonly memberId: string
  /** The latest generation in which these partitions were assigned to the member. */
  readonly generation: number
  /** The partition ids by topic, in ascending order. The object has no prototype, so `__proto__` is safe as a topic name. */
  readonly partitions: PartitionsByTopic
}

/**
 * The type of `onPartitionsAssigned`, `onPartitionsRevoked` and `onPartitionsLost`. A returned promise is awaited for up to
 * half the session timeout. If the callback throws or times out, that is logged, and the rebalance continues.
 */
export type PartitionsCallback = (event: PartitionsEvent) => unknown

/** The assignor's options that concern reporting. `AssignorOptions` explains them. */
export interface ReporterOptions extends Partial<Record<PartitionsCallbackName, PartitionsCallback | undefined>> {
  readonly logger?: FieldsFirstLogger | undefined
  readonly onRebalance?: ((report: RebalanceReport) => unknown) | undefined
  readonly metrics?: RebalanceMetrics | undefined
  readonly stormWatch?: StormLimits | false | undefined
}

export type PartitionsCallbackName = 'onPartitionsAssigned' | 'onPartitionsRevoked' | 'onPartitionsLost'

interface PartitionsChange {
  readonly memberId: string
  readonly generation: number
  readonly partitions: readonly PartitionList[]
}

/** One JoinGroup and SyncGroup exchange, as this member saw it. */
export interface Round extends GroupTiming {
  readonly memberId: string
  readonly generation: number
  /** The member id of the group leader. Empty with KIP-848, where the broker computes the assignments and no member leads. */
  readonly leaderId: string
  readonly protocol: string
  readonly isCooperative: boolean
  readonly reason: string
  /** `durationMs` is the time from the JoinGroup request to the SyncGroup response; `joinMs` ends at the JoinGroup response. */
  readonly durationMs: number
  readonly joinMs: number
  readonly afterLoss: boolean
  /** `before` is this member's assignment from the previous round, and `assigned` is its assignment from this round. */
  readonly before: readonly PartitionList[]
  readonly assigned: readonly PartitionList[]
  /** The report on the assignment that this member has computed for the whole group. Null unless it is the leader. */
  readonly plan: GroupPlanReport | null
}

/** Sends a consumer's events to the log, metrics, diagnostics channels and the user's callbacks. Never throws. */
export class Reporter {
  private options: ReporterOptions = {}
  /** The `client_id` label of metrics. `Consumer` sets it after construction, as kafkajs reveals it only asynchronously. */
  clientId = ''
  /** Each partition callback is chained to this promise, so that it starts only after the previous one has ended or timed out. */
  private callbackQueue: Promise<void> = Promise.resolve()
  /** The ms that the user's partition callbacks have taken since the last report of a round. The next report includes them. */
  private spent = { revoke: 0, assign: 0 }
  private totals = new RebalanceTotals()
  private lastStrategy = ''
  private storms: StormWatch | null = null
  private readonly logged = new Set<string>()

  constructor(
    readonly groupId: string,
    private log: Log,
  ) {}

  configure(options: ReporterOptions): void {
    this.options = options
    if (options.logger) this.log = logTo(options.logger)
  }

  info({ fields, message }: LogLine): void {
    this.log.info({ ...fields, groupId: this.groupId }, message)
  }

  error(event: string, fields: LogFields, message: string): void {
    this.log.error({ event, groupId: this.groupId, ...fields }, message)
  }

  /** Logs a warning. `event` names its kind, and must be listed in docs/observability.md; a test checks that. */
  warn(event: string, fields: LogFields, message: string): void {
    this.log.warn({ event, groupId: this.groupId, ...fields }, message)
  }

  warnOnce(event: string, fields: LogFields, message: string): void {
    if (this.logged.has(event)) return
    this.logged.add(event)
    this.warn(event, fields, message)
  }

  forget(event: string): void {
    this.logged.delete(event)
  }

  /** Reports a completed round. Does not wait for `onRebalance`. */
  rebalanced(round: Round): void {
    const unfinished = this.reportOf(round)
    const report = { ...unfinished, finished: this.totals.add(unfinished, round, now()) }
    try {
      this.logRound(report)
    } catch (error) {
      this.error('report-failed', { error: describeError(error) }, 'The rebalance could not be logged')
    }
    this.measure(metrics => metrics.rebalanced(this, this.labels, report))
    publishRebalance(report)
    this.watchForStorm(report)
    const { onRebalance } = this.options
    if (onRebalance) void this.call('onRebalance', () => onRebalance(report), onRebalanceMs)
  }

  private logRound(report: RebalanceReport): void {
    const { plan, finished, strategy } = report
    if (plan && finished) {
      const { fields, message } = rebalanceLine(report, plan, finished)
      this.log.info(fields, message)
      if (this.lastStrategy === stockName && strategy !== stockName)
        this.log.info(
          { event: 'changed-over', groupId: this.groupId, strategy },
          `No member runs stock kafkajs any more: the group uses ${strategy} now`,
        )
    } else if (plan) {
      const { fields, message } = roundLine(report, plan)
      this.log.debug(fields, message)
    }
    // A rebalance can take several rounds, and the leader logs `changed-over` (above) only in the last. So the leader keeps the
    // old `lastStrategy` until then, or it would not notice that the strategy has changed.
    if (finished || !plan) this.lastStrategy = strategy
    const assignment = assignmentLine(report)
    if (assignment) this.log.info(assignment.fields, assignment.message)
  }

  private reportOf(round: Round): Omit<RebalanceReport, 'finished'> {
    const { memberId, generation, leaderId, protocol, reason, durationMs, joinMs, afterLoss, before, assigned, plan } =
      round
    const planMs = plan?.planMs ?? 0
    const { spent } = this
    this.spent = { revoke: 0, assign: 0 }
    return {
      groupId: this.groupId,
      memberId,
      generation,
      strategy: protocol,
      protocol: round.isCooperative ? 'cooperative' : 'eager',
      role: !leaderId ? 'broker-assigned' : leaderId === memberId ? 'leader' : 'follower',
      reason,
      durationMs,
      phasesMs: { join: joinMs, plan: planMs, sync: durationMs - joinMs - planMs, ...spent },
      assigned: partitionsByTopic(assigned),
      gained: partitionsByTopic(subtract(assigned, afterLoss ? [] : before)),
      gaveUp: partitionsByTopic(subtract(before, afterLoss ? [] : assigned)),
      lostMembership: afterLoss,
      plan,
    }
  }

  /** Publishes a state change on the diagnostics channel. `what` is `member`, `hand-over`, or a partition such as `orders-3`. */
  stateChanged(what: string, state: string): void {
    publishState({ groupId: this.groupId, clientId: this.clientId, what, state })
  }

  handOverChanged(from: HandOverState | null, to: HandOverState | null): void {
    this.stateChanged('hand-over', to ?? 'none')
    this.measure(metrics => metrics.handOverChanged?.(this.labels, from, to))
  }

  handOverTimedOut(waitingFor: HandOverWait, timeoutMs: number, advice: string): void {
    this.warn('hand-over-timeout', { waitingFor, timeoutMs }, `Waited ${timeoutMs} ms in vain. ${advice}`)
    this.measure(metrics => metrics.handOverTimedOut?.(this.labels, waitingFor))
  }

  /** Logs that one of the user's callbacks has failed. `what` completes the sentence, as in "threw Error: no". */
  callbackFailed(callback: string, what: string, isCounted = false): void {
    if (!isCounted) this.measure(metrics => metrics.callbackFailed(this.labels, callback))
    this.error('callback-failed', { callback }, `${callback} ${what}`)
  }

  lost(reason: string, partitions: number): void {
    this.warn('partitions-lost', { reason, partitions }, `Lost the membership and ${partitions} partitions (${reason})`)
    this.measure(metrics => metrics.ended(this, this.labels))
  }

  /** Reports that the consumer has stopped. `remains` is true if it did not leave the group (static membership). */
  left(gaveUp: number, remains = false): void {
    this.totals = new RebalanceTotals()
    const partitions = counted(gaveUp, 'partition')
    if (remains)
      this.log.info(
        { event: 'away', groupId: this.groupId, partitions: gaveUp },
        `Stopped, but stays a member until its session times out, and keeps ${partitions}`,
      )
    else
      this.log.info(
        { event: 'left', groupId: this.groupId, ...(gaveUp > 0 ? { gaveUp } : {}) },
        gaveUp > 0 ? `Left the group and gave up ${partitions}` : 'Left the group',
      )
    this.measure(metrics => metrics.ended(this, this.labels))
  }

  /** Queues a call of one of the user's partition callbacks. Resolves when it has finished or timed out. */
  callService(callback: PartitionsCallbackName, about: PartitionsChange, timeoutMs: number): Promise<void> {
    const call = this.options[callback]
    if (!call) return Promise.resolve()
    const event = { ...about, groupId: this.groupId, partitions: partitionsByTopic(about.partitions) }
    this.callbackQueue = this.callbackQueue.then(async () => {
      const start = timers.now()
      await this.call(callback, () => call(event), timeoutMs)
      this.spent[callback === 'onPartitionsAssigned' ? 'assign' : 'revoke'] += timers.now() - start
    })
    return this.callbackQueue
  }

  callbacksDone(): Promise<void> {
    return this.callbackQueue
  }

  private async call(name: string, callback: () => unknown, timeoutMs: number): Promise<void> {
    let isCounted = false
    const failed = (what: string) => {
      this.callbackFailed(name, what, isCounted)
      isCounted = true
    }
    // The error is caught inside `run`, so that it is logged even if the callback rejects after the timeout.
    const run = async () => {
      try {
        await callback()
      } catch (error) {
        failed(`threw ${describeError(error)}`)
      }
      return true
    }
    if (!(await within(run(), timeoutMs))) failed(`did not finish within ${timeoutMs} ms; the group continues`)
  }

  private watchForStorm(report: RebalanceReport): void {
    const { stormWatch } = this.options
    if (stormWatch === false) return
    this.storms ??= new StormWatch(stormWatch)
    const storm = this.storms.observe(report, now())
    if (!storm) return
    const { rebalances, partition, moves, windowMs, cause } = storm
    this.warn(
      'rebalance-storm',
      { rebalances, windowMs, partition, moves, cause },
      `${partition ? `${partition} was assigned or revoked ${moves} times` : `The group rebalanced ${rebalances} times`} in ` +
        `${Math.round(windowMs / 6000) / 10} minutes; likely cause: ${cause}`,
    )
    this.measure(metrics => metrics.stormed(this.labels))
  }

  private measure(record: (metrics: RebalanceMetrics) => void): void {
    const { metrics } = this.options
    if (!metrics) return
    try {
      record(metrics)
    } catch (error) {
      if (this.logged.has('metrics-failed')) return
      this.logged.add('metrics-failed')
      this.error('metrics-failed', { error: describeError(error) }, 'Metrics could not be recorded')
    }
  }

  private get labels(): ConsumerLabels {
    return { group_id: this.groupId, client_id: this.clientId }
  }
}
