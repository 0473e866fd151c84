import type { HandOverFields } from '../../../assignment/subscription'
import { listOf } from '../../../cluster/by-topic'
import { partitionsByTopic } from '../../../planner/partition-lists'
import type { AssignmentExtension } from '../../../protocol'
import type { Reporter, Round } from '../../../report/reporter'
import type { HandOverResult } from '../../../report/status'
import { counted } from '../../../report/wording'
import { timers, within } from '../../../support/timing'
import type { Group } from '../group'
import type { Membership } from '../membership'
import type { Partition } from '../partitions'
import { logObstacle } from './obstacles'
import { WarmUps } from './warm-up'

/** The session timeout of a leaving member: the lowest that a broker accepts by default. */
const leavingSessionMs = 6000

/** The state of `handOver()`, while this member waits for its successors to take its partitions. */
interface Departure {
  /** The partitions that the member still held after the last round, and those that it has handed over. */
  remaining: readonly Partition[]
  handedOver: readonly Partition[]
  /** True once a JoinGroup has told the leader that this member is leaving. */
  isAnnounced: boolean
  /** Whether the last plan has named a successor that is not ready yet. */
  hasSuccessor: boolean
  /** Makes `handOver()` resolve with this outcome. Only the first call counts. */
  end(outcome: HandOverResult['outcome']): void
}

/**
 * A member's part in hand-overs. In a hand-over, the partitions of a stopping member go directly to the new member that
 * replaces it, its successor, so that they move only once in a deploy.
 *
 * A new member waits for an old member to stop, and warms up for its partitions. A stopping member goes on consuming
 * until its successors have taken its partitions. The leader pairs the two (src/planner/sticky/hand-over.ts). All
 * timers run on the members themselves, so that the leader can change at any moment.
 */
export class HandOver {
  private readonly warmUps: WarmUps
  private readonly reporter: Reporter
  /**
   * True until the member has got its place in the group, or has waited for `takeOverTimeoutMs`. A consumer that
   * restarts after a crash does not count as new. It would otherwise wait without partitions and look healthy, and a
   * rollout of a broken version would go on.
   */
  private isNew: boolean
  /** Whether the last plan has told this member to wait. */
  private isWaiting = false
  private hasSought = false
  /** Whether the last plan has said that no successor is to be expected. */
  private expectsNoSuccessor = false
  /** The generation in which this member began to wait, for an old member or for a successor. */
  private waitingSince: number | null = null
  private waitTimer: NodeJS.Timeout | undefined
  private departure: Departure | undefined
  private result: Promise<HandOverResult> | undefined
  private isStopped = false

  constructor(
    private readonly membership: Membership,
    private readonly group: Pick<
      Group,
      'coordinator' | 'partitions' | 'subscription' | 'callbacks' | 'reporter' | 'inBackground'
    >,
    private readonly keepsFailing: () => boolean,
  ) {
    this.isNew = !group.subscription.last?.partitions.length
    this.reporter = group.reporter
    this.warmUps = new WarmUps(membership.options, this.reporter, group.inBackground, () => {
      membership.rejoin('this member is ready for its next partitions')
      this.publishState()
    })
  }

  /** Returns what this member tells the leader in the JoinGroup about to be sent; null if hand-overs are off. */
  announce(): HandOverFields | null {
    const { options } = this.membership
    if (options.takeOverTimeoutMs === 0) return null
    if (this.departure) this.departure.isAnnounced = true
    return {
      // A member whose handler keeps failing reports no version, so that no new member waits for it to stop. That
      // matters when a broken version is rolled back.
      version: this.keepsFailing() ? null : options.version,
      waiting: this.isNew && this.group.coordinator.instanceId === null,
      leaving: this.departure !== undefined,
      waitingSince: this.waitingSince,
      ...(this.hasSought && { hasSought: true }),
      warmsUp: options.onWarmUp !== undefined,
      ...this.warmUps.lists,
    }
  }

  /**
   * The session timeout for the next JoinGroup. A leaving member may be killed at any moment, and the group then has to
   * wait for its session to expire. So a leaving member uses a short timeout, but at least twice the longest time for
   * which the event loop was recently blocked.
   */
  get sessionMs(): number {
    const { config, longestBlockMs } = this.membership
    if (!this.departure) return config.sessionTimeout
    return Math.min(config.sessionTimeout, Math.max(leavingSessionMs, 2 * longestBlockMs))
  }

  /** Called if the member turns out to be the restart of a crashed process, and so is not new. */
  crashed(): void {
    this.isNew = false
  }

  /**
   * Called if the service seeks in a partition that this member does not have. By the time of a hand-over that offset
   * would be outdated, so the member takes its share at once, as with stock kafkajs.
   */
  seekIsPending(): void {
    if (!this.isNew || this.warmUps.isExpecting) return
    this.isNew = false
    this.hasSought = true
    timers.clearTimeout(this.waitTimer)
    if (this.isWaiting) this.membership.rejoin('the service has called seek(), so this member does not wait')
  }

  /** Called at each heartbeat. */
  checkHandlers(): void {
    if (this.departure && this.keepsFailing()) this.departure.end('failing')
  }

  /** Called after each round with what the leader has told this member, and the partitions that it has gained. */
  roundEnded(round: Round, told: AssignmentExtension, gained: readonly Partition[]): void {
    const { takeOverTimeoutMs } = this.membership.options
    if (this.isStopped || takeOverTimeoutMs === 0) return
    const arrived = this.warmUps.update(told.incoming, gained)
    if (arrived.length > 0) this.reporter.tookOver(round, arrived)
    this.expectsNoSuccessor = told.expectsNoSuccessor ?? false
    this.keepWaiting(told.waiting, round)
    if (told.leaving && this.departure) this.keepLeaving(this.departure, told)
    else if (this.departure?.isAnnounced) this.departure.end(round.isCooperative ? 'unsupported-leader' : 'eager')
    this.publishState()
  }

  private keepWaiting(isToldToWait: boolean, { generation }: Round): void {
    const { membership } = this
    const { takeOverTimeoutMs, version } = membership.options
    if (isToldToWait && !this.isWaiting)
      this.reporter.log('info', {
        event: 'hand-over-waiting',
        version: version ?? '',
        message: `Waiting for a member of another version to stop, for at most ${takeOverTimeoutMs} ms`,
      })
    this.isWaiting = isToldToWait
    this.isNew &&= isToldToWait || this.warmUps.isExpecting
    if (!this.departure) this.waitingSince = this.isNew ? (this.waitingSince ?? generation) : null
    const askForShare = () => membership.rejoin('this member has waited for takeOverTimeoutMs')
    // The wait has ended during this round, after the JoinGroup had said that this member is willing to wait.
    if (isToldToWait && !this.isNew) askForShare()
    const timedOut = () => {
      this.isNew = false
      if (!this.isWaiting) return
      this.reporter.handOverTimedOut(
        'predecessor',
        takeOverTimeoutMs,
        'No member of another version has stopped, so this one takes its share from the others. If the rollout waits for this member to get partitions, let it wait for status().ready instead; if it is just slow, or has a long preStop hook, raise takeOverTimeoutMs',
      )
      askForShare()
    }
    if (!this.isNew) timers.clearTimeout(this.waitTimer)
    else this.waitTimer ??= timers.setTimeout(() => this.group.inBackground(timedOut), takeOverTimeoutMs)
  }

  /** Keeps consuming until successors have taken all partitions. Implements `Assignor.handOver()`; never rejects. */
  leave(timeoutMs: number): Promise<HandOverResult> {
    this.result ??= this.awaitSuccessors(timeoutMs)
    return this.result
  }

  private async awaitSuccessors(timeoutMs: number): Promise<HandOverResult> {
    const { lastRound } = this.membership
    const { held } = this.group.partitions
    const departure: Departure = { remaining: held, handedOver: [], isAnnounced: false, hasSuccessor: false, end() {} }
    if (held.length === 0) return resultOf('complete', departure)
    const obstacle = timeoutMs === 0 ? 'disabled' : this.obstacle
    if (obstacle) {
      logObstacle(this.reporter, obstacle)
      return resultOf(obstacle, departure)
    }
    const ended = new Promise<HandOverResult['outcome']>(resolve => (departure.end = resolve))
    this.departure = departure
    this.waitingSince = lastRound?.generation ?? null
    this.publishState()
    this.reporter.log('info', {
      event: 'hand-over-leaving',
      partitions: held.length,
      timeoutMs,
      message: `Waiting for a successor to take ${counted(held.length, 'partition')}, for at most ${timeoutMs} ms`,
    })
    this.membership.rejoin('this member is about to stop')
    const outcome = (await within(ended, timeoutMs)) ?? 'timeout'
    if (outcome === 'timeout') this.reporter.handOverTimedOut('successor', timeoutMs, this.causeOfTimeout(departure))
    logObstacle(this.reporter, outcome)
    return resultOf(outcome, departure)
  }

  private causeOfTimeout({ remaining, hasSuccessor }: Departure): string {
    const partitions = counted(remaining.length, 'partition')
    const raise = 'raise the timeoutMs of handOver() and the grace period for a stop'
    // This member cannot tell whether the successor's version has a warm-up. If the successor's own `onWarmUp` is cut
    // short, the successor logs that.
    const warmUp = this.membership.options.onWarmUp ? ', make onWarmUp faster' : ''
    if (hasSuccessor)
      return `The successor has joined late or is still warming up, and gets ${partitions} before it is ready. Start it earlier${warmUp}, or ${raise}`
    const callback = this.group.callbacks.options.onPartitionsRevoked ? ', onPartitionsRevoked' : ''
    if (this.group.partitions.assigned.length === 0)
      return `The successor is ready, but a handler call, a commit${callback} or the last rebalance has not ended. If that is usual, ${raise}`
    return `No successor has taken ${partitions}. That is expected when the group shrinks, or the new version has dropped their topic. In a deploy, the old and the new members need different values of the option "version". If they have those, start the new member before the old one stops, or ${raise}`
  }

  /** Why this member cannot hand its partitions over, if that is known without asking the leader. */
  private get obstacle(): HandOverResult['outcome'] | undefined {
    const { group } = this
    const { options, lastRound, isActive } = this.membership
    if (this.isStopped || !isActive) return 'stopped'
    if (options.takeOverTimeoutMs === 0) return 'disabled'
    if (group.coordinator.instanceId !== null) return 'static-member'
    if (!group.subscription.isCooperative || lastRound?.isCooperative === false) return 'eager'
    if (lastRound?.leaderId === '') return 'unsupported-leader'
    if (options.version === null) return 'no-version'
    if (this.expectsNoSuccessor) return 'unsupported-member'
    return this.keepsFailing() ? 'failing' : undefined
  }

  private keepLeaving(departure: Departure, { hasSuccessor }: AssignmentExtension): void {
    departure.hasSuccessor = hasSuccessor
    const { held } = this.group.partitions
    const names = new Set(held.map(({ name }) => name))
    departure.handedOver = [...departure.handedOver, ...departure.remaining].filter(({ name }) => !names.has(name))
    departure.remaining = held
    // The hand-over is complete only when a round has given the released partitions to their new owners. If this member
    // left before that round, a new leader could not tell whether those moves have been logged.
    if (held.length + this.group.subscription.revoked.length === 0) departure.end('complete')
    else if (this.expectsNoSuccessor && this.group.partitions.assigned.length > 0) departure.end('unsupported-member')
  }

  /** Called when the membership is lost. The leader then plans without this member, so its hand-overs are cancelled. */
  lost(): void {
    this.warmUps.update([], [])
    this.departure?.end('stopped')
    this.isWaiting = false
    this.publishState()
  }

  /** Ends all waiting for hand-overs. Called as soon as the consumer is told to stop, while handlers may still run. */
  stop(): void {
    this.isStopped = true
    timers.clearTimeout(this.waitTimer)
    this.lost()
  }

  private publishState(): void {
    const asNewMember = this.warmUps.isRunning ? 'warming-up' : this.isWaiting ? 'waiting' : null
    this.membership.handOverChanged(this.isStopped ? null : this.departure ? 'leaving' : asNewMember)
  }
}

const resultOf = (outcome: HandOverResult['outcome'], { handedOver, remaining }: Departure): HandOverResult => ({
  outcome,
  handedOver: partitionsByTopic(listOf(handedOver)),
  remaining: partitionsByTopic(listOf(remaining)),
})
