import { isUnknownMember } from '../../cluster/failures'
import { Alarm } from '../../support/alarm'
import { now, timers, within } from '../../support/timing'
import type { Group } from '../group/group'
import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import type { ConsumeLoop } from '../records/consume-loop'
import { chooseStartMs } from '../records/positions/starts'
import type { RunState } from '../records/state'
import type { Events } from './events'
import { LastingPauses, ownResumeMs } from './lasting-pauses'

const nextTick = () => new Promise(resolve => timers.nextTick(resolve))

/**
 * Emits kafkajs' events REBALANCING and GROUP_JOIN when the member's partitions, id or leadership have changed. Services
 * also rely on them in two other cases: after any round, to resume a partition that they have paused (`LastingPauses`),
 * and around a time in which the member's session has run out, and others may have its partitions.
 *
 * The events are not simply emitted before and after each round, because listeners rely on these guarantees of stock
 * kafkajs (see also `Rewinds`):
 * - No handler starts between the two events. So a member that keeps consuming emits them back to back.
 * - GROUP_JOIN lists every partition whose handler runs. So a new partition waits for the event, and a revoked
 *   partition stays listed until its handler has returned.
 * - The next owner of a partition starts at the offset that a REBALANCING listener commits. So REBALANCING is emitted
 *   after the handler of a revoked partition has returned, and before the partition is released.
 * - A commit that a REBALANCING listener has begun ends before GROUP_JOIN, because it precedes the JoinGroup. So the
 *   listener may await it, and then set a flag or pause until GROUP_JOIN.
 * - A GROUP_JOIN listener that pauses, looks up offsets, seeks and resumes is done before it is called again. kafkajs
 *   does not reveal a listener's promise, so the events wait until what the last listeners have paused is resumed.
 */
export class RebalanceEvents {
  /** True from a REBALANCING event until the GROUP_JOIN event that follows it. */
  private isRebalancing = false
  /**
   * True if the member has revoked all partitions for an eager rebalance, or has lost its membership, and the next
   * round has not ended yet. GROUP_JOIN is not emitted until that round has ended.
   */
  private awaitsRound = false
  /** True if no heartbeat was acknowledged for a session timeout. GROUP_JOIN is not emitted until one is. */
  private isCutOff = false
  private readonly sessionEnd = new Alarm(() => this.group.inBackground(() => this.checkSession()))
  private readonly lastingPauses = new LastingPauses(
    partition => this.records.service.isPaused(partition),
    () => this.group.inBackground(() => this.update()),
  )
  /** True until the commits have ended that were pending when the listeners of the last REBALANCING returned. */
  private awaitsCommits = false
  /** What the last GROUP_JOIN event has reported. */
  private told = { partitions: new Set<Partition>(), memberId: '', isLeader: false }
  /** Pending while the events wait for running handlers to return, or the handlers wait for the events' listeners. */
  private emitting: Promise<void> | undefined
  /** What the listeners of the last GROUP_JOIN have paused before their first `await`, and how long that is awaited. */
  private pauses = { partitions: [] as Pick<Partition, 'topic' | 'id'>[], until: 0 }
  private isInGroupJoin = false
  private readonly records: RunState

  constructor(
    private readonly events: Events,
    private readonly membership: Membership,
    private readonly group: Pick<Group, 'partitions' | 'habits' | 'inBackground'>,
    private readonly loop: Pick<ConsumeLoop, 'run' | 'rewinds' | 'starts' | 'commits'>,
  ) {
    this.records = loop.run
  }

  /** Emits the first GROUP_JOIN of a run, which has no REBALANCING before it. */
  started(): void {
    this.emitGroupJoin()
    this.loop.rewinds.announced(this.told.partitions)
    this.checkSession()
  }

  stopped(): void {
    this.sessionEnd.clear()
    this.lastingPauses.clear()
  }

  /** Called after each acknowledged heartbeat, and when the session would end without one. */
  checkSession(): void {
    const { membership, isCutOff: wasCutOff } = this
    if (!this.records.isRunning) return
    this.isCutOff = !membership.hasSession
    if (!this.isCutOff) this.sessionEnd.ringBy(now() + membership.sessionLeftMs + 1)
    if (this.isCutOff !== wasCutOff) this.update()
  }

  /**
   * Called before a JoinGroup. Emits REBALANCING if the member has lost its membership. In other cases it is not known
   * yet whether the round will change anything for this member.
   */
  joining(reason: string): void {
    if (!this.records.isRunning || !this.membership.wasLost || this.awaitsRound) return
    if (isUnknownMember(this.membership.joinError)) this.events.unknownMember(reason)
    this.awaitsRound = true
    this.update()
  }

  joined(): void {
    this.awaitsRound = false
    if (this.records.isRunning)
      this.lastingPauses.roundEnded(this.inUse, this.group.habits.resumesAtJoin ? 0 : ownResumeMs)
    this.checkSession()
    this.update()
  }

  /** Called after each `pause()`. Without `partitions`, the whole topic is paused. */
  paused(topics: readonly { topic: string; partitions?: readonly number[] | undefined }[]): void {
    if (!this.isInGroupJoin) return
    for (const { topic, partitions } of topics) {
      const ids = partitions ?? [...this.told.partitions].filter(each => each.topic === topic).map(({ id }) => id)
      // Partition -1 stands for a whole topic of which the member has no partition yet.
      for (const id of partitions || ids.length > 0 ? ids : [-1]) this.pauses.partitions.push({ topic, id })
    }
  }

  /** Called after each `resume()`. A later pause of the same partitions is not the listener's. */
  resumed(): void {
    const { pauses, records } = this
    this.group.habits.resumesAtJoin ||= this.isInGroupJoin
    this.lastingPauses.resumed()
    if (pauses.partitions.length === 0) return
    pauses.partitions = now() < pauses.until ? pauses.partitions.filter(each => records.service.isPaused(each)) : []
    this.membership.changed.notify()
  }

  /** Resolves when revoked partitions may be released. Until then, a REBALANCING listener can commit their offsets. */
  async releasing(): Promise<void> {
    const { events, records, membership } = this
    if (!records.isRunning) return
    this.awaitsRound = Number.isFinite(membership.revokedAllAt)
    this.update()
    if (!this.emitting || !events.hasListeners('consumer.rebalancing')) return
    await within(this.emitting, membership.options.drainTimeoutMs)
    // REBALANCING may still wait for another partition's handler. A revoked partition with uncommitted records stays
    // meanwhile, because its next owner would repeat the records that the listener has yet to commit.
    const isInTime = () =>
      !this.emitting ||
      !records.isRunning ||
      ![...records.partitions.values()].some(state => state.partition.phase === 'draining' && state.hasUncommitted)
    await membership.changed.until(isInTime, now() + membership.config.sessionTimeout)
  }

  private update(): void {
    if (this.awaitsCommits) this.membership.changed.notify()
    if (this.isDue && !this.emitting) this.group.inBackground(() => (this.emitting = this.emitWhileDue()))
  }

  private async emitWhileDue(): Promise<void> {
    const { events, membership } = this
    const { rewinds } = this.loop
    do {
      // Handlers go on while the events wait for the last GROUP_JOIN listener. A lone REBALANCING does not wait,
      // because it would hold up the group's round.
      if (this.awaitsListener && !this.isAway)
        await membership.changed.until(() => !this.awaitsListener || this.isAway, this.pauses.until)
      const mayDiscard =
        !membership.options.serviceKeepsUncommittedRecords &&
        (events.hasListeners('consumer.rebalancing') || events.hasListeners('consumer.group_join'))
      if (mayDiscard) await rewinds.finishCalls()
      if (this.records.isRunning) await (mayDiscard ? rewinds.around(() => this.emit(true)) : this.emit(false))
    } while (this.isDue)
    rewinds.announced(this.told.partitions)
    this.emitting = undefined
    membership.changed.notify()
  }

  /** @param areHandlersHeld whether `Rewinds` keeps handlers from starting, so that GROUP_JOIN can wait */
  private async emit(areHandlersHeld: boolean): Promise<void> {
    const { events, membership, records } = this
    const { rejoinReason, lastRound } = membership
    const isNew = !this.isRebalancing
    if (isNew) events.rebalancing(this.isCutOff ? 'the session has run out' : (rejoinReason ?? lastRound!.reason))
    this.isRebalancing = true
    // GROUP_JOIN is emitted on the next tick. By then an async REBALANCING listener that awaits no I/O has finished,
    // and no I/O callback has had a chance to resume a handler between the two events.
    await nextTick()
    if (isNew && areHandlersHeld && events.hasListeners('consumer.rebalancing')) this.followCommits()
    if (this.awaitsCommits) {
      await membership.changed.until(() => !this.awaitsCommits || this.isAway || !records.isRunning)
      if (!records.isRunning) return
    }
    if (!this.isAway && !this.awaitsListener) this.emitGroupJoin()
  }

  /** Later commits are not awaited, or a service that is always committing would never get its GROUP_JOIN. */
  private followCommits(): void {
    const ended = this.loop.commits.manualCommitsEnded()
    if (!ended) return
    this.awaitsCommits = true
    this.group.inBackground(async () => {
      // By the next tick, the listener has run the code that follows its `await`.
      await ended.then(nextTick)
      this.awaitsCommits = false
      this.membership.changed.notify()
    })
  }

  private emitGroupJoin(): void {
    const { inUse } = this
    const round = this.membership.lastRound!
    this.isRebalancing = false
    this.lastingPauses.clear()
    this.told = { partitions: new Set(inUse), memberId: round.memberId, isLeader: round.leaderId === round.memberId }
    this.loop.starts.listed(inUse)
    this.pauses = { partitions: [], until: now() + chooseStartMs }
    this.isInGroupJoin = true
    this.events.groupJoin(round, inUse)
    this.isInGroupJoin = false
  }

  /** Whether only REBALANCING may be emitted for now. */
  private get isAway(): boolean {
    return this.awaitsRound || this.isCutOff
  }

  private get awaitsListener(): boolean {
    return this.records.isRunning && this.pauses.partitions.length > 0 && now() < this.pauses.until
  }

  private get isDue(): boolean {
    if (!this.records.isRunning) return false
    if (this.isRebalancing) return !this.isAway
    if (this.isCutOff || this.lastingPauses.areDue) return true
    const { inUse, told } = this
    const { memberId, leaderId } = this.membership.lastRound!
    if (memberId !== told.memberId || (leaderId === memberId) !== told.isLeader) return true
    return inUse.length !== told.partitions.size || inUse.some(partition => !told.partitions.has(partition))
  }

  /** The assigned partitions, and the revoked ones whose handler still runs. */
  private get inUse(): Partition[] {
    return this.group.partitions.held.filter(each => each.phase !== 'draining' || this.records.turns.has(each.name))
  }
}
