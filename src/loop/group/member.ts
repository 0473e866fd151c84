import {
  backoffMs,
  isFenced,
  isMembershipLost,
  isRebalancing,
  isTransient,
  isUnknownMember,
  maxBackoffMs,
  refusedWith,
  typeOf,
} from '../../cluster/failures'
import { stockName } from '../../protocol'
import { now } from '../../support/timing'
import { callbackTimeoutOf } from './callbacks'
import { DeadMembers } from './crash-recovery/dead-members'
import { logFailedJoin } from './failed-joins'
import type { Group } from './group'
import { HandOver } from './hand-over/hand-over'
import { Heartbeats } from './heartbeats'
import { JoinBackoff } from './join-backoff'
import { leaseOf } from './lease'
import { leaveGroup, sendLeaveGroup } from './leave'
import type { MemberListener, PartitionConsumer } from './member-interfaces'
import type { Membership } from './membership'
import { commitTimeoutMs, Ownership, secondRound } from './ownership'
import { Rounds } from './rounds'
import { secureTimeouts } from './static-timeouts'
import { TopicWatch } from './topic-watch'
import { Waits } from './waits'

/** How long `start()` waits for a second round. In a cooperative rebalance, a new member gets partitions only then. */
export const secondRoundMs = 2000
/**
 * The minimum time between a SyncGroup response and the next JoinGroup. A JoinGroup starts a new round, after which the
 * coordinator would reject the SyncGroup of slower members that have not finished the previous round yet.
 */
export const betweenRoundsMs = 25

const groupIsRebalancing = 'the group is rebalancing'

/** `stopped`, `stuck` and `Fatal` interrupt the loop in `Member.live()`, as an error from the coordinator does. */
const stopped = Symbol('the consumer is stopped')
const stuck = Symbol('a handler makes no progress')
class Fatal {
  constructor(readonly error: unknown) {}
}

/**
 * Keeps a consumer in its group during one `consumer.run()`. One loop, `live()`, joins, rejoins and leaves. Heartbeats,
 * handlers and timers only report to that loop: they ask for a round with `Membership.rejoin()`, or interrupt its wait.
 * Outside the loop, only `finishRound()` (during a stop) and `abandon()` (after an exception) change the membership.
 */
export class Member {
  readonly handOver: HandOver
  private readonly waits: Waits
  private readonly heartbeats: Heartbeats
  private readonly ownership: Ownership
  private readonly deadMembers: DeadMembers
  private readonly rounds: Rounds
  private readonly topicWatch: TopicWatch
  private readonly backoff = new JoinBackoff()
  private wasFenced = false
  private isStopped = false
  private life: Promise<void> | undefined

  constructor(
    private readonly membership: Membership,
    private readonly group: Group,
    private readonly consumer: PartitionConsumer,
    private readonly listener: MemberListener,
  ) {
    this.waits = new Waits(membership.changed)
    this.topicWatch = new TopicWatch(group, reason => membership.rejoin(reason))
    this.ownership = new Ownership(membership, group, consumer, listener)
    this.handOver = new HandOver(membership, group, () => consumer.keepsFailing())
    this.deadMembers = new DeadMembers(membership.options.stateDirectory, group)
    this.rounds = new Rounds(membership, group, this.handOver, this.topicWatch)
    this.heartbeats = new Heartbeats(membership, group.coordinator, group.inBackground, {
      due: () => void (membership.isActive && consumer.isStuck() && this.waits.interrupt(stuck)),
      acknowledged: () => {
        listener.heartbeat()
        this.handOver.checkHandlers()
        if (membership.state !== 'consuming') return
        this.backoff.confirmed()
        this.rejoinAfterReload()
        this.group.inBackground(() => this.topicWatch.checkForDeleted())
      },
      rebalancing: () => membership.rejoin(groupIsRebalancing),
      lost: error => this.waits.interrupt(error),
      failed: error => this.waits.interrupt(new Fatal(error)),
    })
  }

  /** Joins the group. Resolves after the first round (but see `secondRoundMs`), or when the member stops or fails. */
  async start(): Promise<void> {
    const { membership } = this
    const { changed } = membership
    this.group.coordinator.open(membership.options.instanceId())
    this.life = this.live().catch(error => this.abandon(error))
    await changed.until(() => !membership.isActive || membership.lastRound !== null)
    await changed.until(() => !membership.isActive || !this.expectsPartitions, now() + secondRoundMs)
    const { assigned } = this.group.partitions
    const deadline = now() + callbackTimeoutOf(membership.config)
    const awaitsCall = () => assigned.some(partition => this.ownership.awaitsFirstCall(partition))
    await changed.until(() => !membership.isActive || !awaitsCall(), deadline)
  }

  /** Commits, releases the partitions and leaves the group. Call it only once, after all handlers have returned. */
  async stop(): Promise<void> {
    this.isStopped = true
    this.waits.interrupt(stopped)
    await this.life
  }

  /**
   * The member's main loop, from its first JoinGroup until it has left. An interruption makes the step that is waiting
   * throw, and `recover()` handles that in the same way as a failed request.
   */
  private async live(): Promise<void> {
    const { membership } = this
    const { coordinator } = this.group
    membership.enter('joining')
    const heartbeats = this.heartbeats.run()
    this.group.inBackground(() => heartbeats)
    while (!this.isStopped) {
      try {
        if (membership.state === 'stuck') await this.stayOutWhileStuck()
        await this.consumeUntilRejoin()
        await this.releaseBeforeJoin()
        if (!coordinator.memberId && !coordinator.instanceId) await this.getIdAndReplaceTheDead()
        else if (!coordinator.memberId) await this.waits.forRequest(() => secureTimeouts(this.group, membership.config))
        const gained = await this.joinAndSync()
        this.deadMembers.saveStateFile()
        await this.releaseRevoked()
        this.group.inBackground(() => this.ownership.accept(gained))
      } catch (problem) {
        this.recover(problem)
      }
    }
    await this.leave()
    this.group.assignedCalls.runEnded(membership.options.maxPollIntervalMs)
    await Promise.all([heartbeats, this.deadMembers.deleteStateFile()])
    coordinator.generation = -1
  }

  /**
   * Ends a member whose main loop has thrown. Otherwise its heartbeats would keep it in the group, and nobody would
   * read its partitions.
   */
  private async abandon(error: unknown): Promise<void> {
    this.group.inBackground(() => Promise.reject(error))
    this.topicWatch.stop()
    this.lose('an unexpected exception')
    this.membership.enter('stopped')
    await Promise.all([leaveGroup(this.membership, this.group, true), this.deadMembers.deleteStateFile()])
  }

  /**
   * Waits until a round is needed. Meanwhile releases the revoked partitions that have had to stay, and each one whose
   * slow handler has returned.
   */
  private async consumeUntilRejoin(): Promise<void> {
    const { membership, waits, ownership } = this
    const { partitions } = this.group
    // After a fatal error, only wait for the stop that follows the error.
    if (membership.failure) await waits.forInterruption()
    await waits.forInterruption(this.backoff.retryAt)
    while (true) {
      const { owed } = partitions
      const staying = owed.find(ownership.mustStay)
      if (owed.length > 0 && !staying) {
        ownership.revokeOwed()
        await this.releaseRevoked()
      } else ownership.releaseIdle()
      const joinsAt = membership.rejoinReason ? this.joinsAt : Number.POSITIVE_INFINITY
      if (now() >= joinsAt) return
      await waits.forChange(Math.min(joinsAt, staying ? this.consumer.staysUntil(staying) : joinsAt) - now())
    }
  }

  /**
   * When the member joins a round that is needed, by `now()`. An eager member cannot keep a partition during the round,
   * so it goes on consuming while one must stay. The whole group waits meanwhile, and `onPartitionsRevoked` may take
   * half of `rebalanceTimeout` too, so the limit is a quarter, from when the round can have begun. Stock kafkajs commits
   * no starts: beside it, a delay would only make its own partitions skip more.
   */
  private get joinsAt(): number {
    const { lastRound, stableAt, config } = this.membership
    if (this.keepsPartitions || this.rounds.isUnfinished || lastRound?.protocol === stockName) return 0
    const staying = this.group.partitions.held.find(this.ownership.mustStay)
    return staying ? Math.min(this.consumer.staysUntil(staying), stableAt + config.rebalanceTimeout / 4) : 0
  }

  /**
   * Releases partitions before a JoinGroup. A cooperative member waits up to `drainTimeoutMs` for the releases that
   * have begun, so that this round can move those partitions, and then joins with the partitions that it still holds.
   * An eager member has to release all partitions first.
   */
  private async releaseBeforeJoin(): Promise<void> {
    const { membership, waits, ownership, rounds } = this
    // After a round has broken off, the coordinator may reject commits until this member has joined again. Releases and
    // handlers may be waiting for such a commit. So in that case the member does not wait for them, and joins with the
    // partitions that it holds, as it did in the broken round.
    const mayJoin = () => !ownership.isReleasing || rounds.isUnfinished
    await waits.until(mayJoin, ownership.releasedAt + membership.options.drainTimeoutMs)
    if (this.keepsPartitions) return
    this.group.partitions.revokeAll()
    membership.revokedAllAt = now()
    await waits.until(() => !ownership.isDraining || rounds.isUnfinished)
    ownership.releaseIdle()
    await waits.until(mayJoin)
  }

  /**
   * Whether the member keeps its partitions during the next round. It cannot know beforehand which protocol that round
   * will use, and neither can Java's client. So it keeps the partitions if its last round was cooperative, and releases
   * them afterwards if the new round turns out to be eager.
   */
  private get keepsPartitions(): boolean {
    const { subscription, partitions } = this.group
    return subscription.isCooperative && (partitions.held.length === 0 || this.membership.lastRound!.isCooperative)
  }

  /**
   * Makes the leader start a round if the coordinator may have reloaded the group. In that round the members tell the
   * coordinator again that they also offer kafkajs' default protocol, which a rollback to stock kafkajs needs. The
   * leader first waits until errors such as NOT_COORDINATOR have ended, because each of them would cause another round.
   */
  private rejoinAfterReload(): void {
    const { membership } = this
    const { mayHaveReloaded, unavailableAt } = this.group.coordinator
    if (now() - unavailableAt < membership.options.heartbeatIntervalMs + 2 * maxBackoffMs) return
    if (membership.isLeader && mayHaveReloaded && membership.lastRound?.protocol !== stockName)
      membership.rejoin('the coordinator may have restarted or moved')
  }

  /**
   * Gets a member id. From then on, the coordinator waits for this member before it completes a round. Before its first
   * round, the member also replaces the members that have crashed on this host (see `DeadMembers`).
   */
  private async getIdAndReplaceTheDead(): Promise<void> {
    const { membership, deadMembers } = this
    const [, giveWayMs] = await this.waits.forRequest(() => {
      membership.enter('joining')
      const hasId = this.rounds.requestMemberId().then(() => deadMembers.saveStateFile())
      return Promise.all([hasId, membership.lastRound ? 0 : deadMembers.replace(hasId, leaseOf(membership.config))])
    })
    if (giveWayMs <= 0) return
    await this.giveWay(giveWayMs)
    await this.getIdAndReplaceTheDead()
  }

  /**
   * In a crash loop: stays out of the group for `ms`, so that the other members get the partitions. A restarted stock
   * kafkajs process would wait as long, for the session of its crashed member to expire.
   */
  private async giveWay(ms: number): Promise<void> {
    const { membership, waits } = this
    const { coordinator } = this.group
    membership.givesWayUntil = now() + ms
    this.handOver.crashed()
    coordinator.generation = -1
    // The round that redistributes the crashed member's partitions waits for this member id, so give the id back.
    await sendLeaveGroup(coordinator)
    await waits.forInterruption(membership.givesWayUntil)
  }

  /** Takes part in one round, and applies its assignment. Returns the gained partitions, which are not yet consumed. */
  private async joinAndSync() {
    const { membership, waits, rounds, listener } = this
    if (membership.lastRound) await waits.forInterruption(membership.syncedAt + betweenRoundsMs)
    const synced = await waits.forRequest(() => {
      this.topicWatch.stop()
      membership.enter('joining')
      listener.joining(membership.rejoinReason!)
      return rounds.joinAndSync()
    })
    this.backoff.succeeded()
    if (!membership.lastRound) this.group.inBackground(() => this.topicWatch.readAtStart())
    const { round, gained, assignedTopics } = rounds.apply(synced, this.ownership.mustStay)
    membership.enter('consuming')
    membership.heartbeatDue.notify()
    this.consumer.assigned(gained)
    this.group.reporter.rebalanced(round)
    listener.joined(round, assignedTopics)
    // The group has fallen back to an eager protocol. Partitions are assigned only after this member has released all
    // of its own, which takes another round.
    if (!round.isCooperative && this.group.partitions.draining.length > 0) membership.rejoin(secondRound)
    return gained
  }

  /** Waits up to `drainTimeoutMs` for the handlers of the revoked partitions, so that one round can move them all. */
  private async releaseRevoked(): Promise<void> {
    const { ownership } = this
    await this.waits.until(() => !ownership.isDraining, now() + this.membership.options.drainTimeoutMs)
    ownership.releaseIdle()
  }

  /**
   * Leaves the group because a handler is stuck, as Java's client does after `max.poll.interval.ms`. Asks to rejoin
   * once no handler is stuck any more.
   */
  private async stayOutWhileStuck(): Promise<void> {
    const { membership, waits } = this
    await sendLeaveGroup(this.group.coordinator)
    while (this.consumer.isStuck()) await waits.forChange(membership.options.heartbeatIntervalMs)
    membership.enter('joining')
    membership.rejoin('the handlers make progress again')
  }

  /** Decides how to go on after a failed request or an interruption. Never waits. */
  private recover(problem: unknown): void {
    const { membership } = this
    const { coordinator } = this.group
    if (problem === stopped || membership.failure) return
    if (problem !== stuck) membership.joinError = problem
    if (problem === stuck) {
      membership.enter('stuck')
      this.lose('no progress within maxPollIntervalMs, or within sessionTimeout during a stop')
    } else if (isRebalancing(problem)) this.rejoinAfterRefusal(groupIsRebalancing)
    else if (isMembershipLost(problem)) {
      const reason = refusedWith(typeOf(problem))
      // `lose()` reads the member id for `onPartitionsLost`, so the id is forgotten only afterwards.
      this.lose(reason)
      if (isUnknownMember(problem)) coordinator.memberId = ''
      this.rejoinAfterRefusal(reason)
    } else if (isFenced(problem) && !membership.lastRound && !this.wasFenced) {
      // FENCED_INSTANCE_ID normally means that another process has this instance id. But at start-up, a coordinator
      // that just took over may still map it to the old process. A join without a member id replaces that entry.
      this.wasFenced = true
      coordinator.memberId = ''
      this.lose('the new coordinator does not know this member')
      membership.rejoin('the new coordinator does not know this member')
    } else if (problem instanceof Fatal) this.fail(problem.error)
    else this.retryOrFail(problem)
  }

  private rejoinAfterRefusal(reason: string): void {
    this.backoff.refused()
    this.membership.rejoin(reason)
  }

  private retryOrFail(error: unknown): void {
    try {
      const failures = this.backoff.attemptFailed(error)
      this.group.inBackground(() => logFailedJoin(this.group, error, failures))
      this.membership.rejoin(groupIsRebalancing)
    } catch {
      this.fail(error)
    }
  }

  private fail(error: unknown): void {
    if (isFenced(error)) this.lose('another consumer has the same groupInstanceId')
    this.membership.failed(error)
    this.listener.failed(error)
  }

  private lose(reason: string): void {
    const { coordinator, partitions, reporter } = this.group
    if (this.membership.isInRound) coordinator.abortJoin()
    coordinator.generation = -1
    this.membership.wasLost = true
    if (partitions.held.length > 0) reporter.lost(reason, partitions.held.length)
    this.handOver.lost()
    this.ownership.lose()
  }

  /** Releases all partitions, or loses them if the session has expired, and then leaves the group. */
  private async leave(): Promise<void> {
    const { membership, ownership, rounds } = this
    const { partitions, callbacks, reporter } = this.group
    await this.awaitLateHeartbeat()
    const held = partitions.held.length
    const wasRebalancing = rounds.isUnfinished || partitions.draining.length > 0
    this.topicWatch.stop()
    membership.enter('leaving')
    partitions.revokeAll()
    if (membership.hasSession) ownership.releaseIdle()
    else ownership.lose()
    this.group.inBackground(() => this.finishRound())
    while (partitions.held.length > 0) await this.waits.forChange().catch(problem => this.recover(problem))
    membership.enter('stopped')
    membership.heartbeatDue.notify()
    const { remains, error } = await leaveGroup(membership, this.group, wasRebalancing)
    if (membership.lastRound) reporter.left(held, { remains, error })
    // A callback that is still running concerns no partition that this member holds. So it delays only the return of
    // `stop()`, and not the LeaveGroup.
    await callbacks.finished()
  }

  /**
   * Waits for a heartbeat if the short session timeout of a hand-over seems to have expired. If the only cause is that
   * the coordinator was down, a heartbeat still succeeds, and the member can make its last commit. The member waits for
   * that heartbeat as long as it would have waited for the commit.
   */
  private async awaitLateHeartbeat(): Promise<void> {
    const { membership } = this
    const { coordinator, partitions } = this.group
    // A jump of the wall clock looks like an expired session too, until the next heartbeat.
    if (!membership.hasSession && partitions.held.length > 0) await membership.catchUpHeartbeat()
    const usualSessionLeftMs = membership.config.sessionTimeout - coordinator.silenceMs
    const isSettled = () => membership.hasSession || partitions.held.length === 0 || !membership.isAlive
    const deadline = now() + Math.min(commitTimeoutMs, usualSessionLeftMs)
    while (!isSettled() && now() < deadline)
      await this.waits.forChange(deadline - now()).catch(problem => this.recover(problem))
  }

  /**
   * Repeats a round that breaks off while the member is leaving, because the coordinator may reject the member's last
   * commit until that round is complete.
   */
  private async finishRound(): Promise<void> {
    const { membership, rounds } = this
    const { coordinator, partitions } = this.group
    await this.waits.requestEnded
    for (let failures = 1; rounds.isUnfinished && partitions.held.length > 0 && membership.isAlive; failures++) {
      membership.rejoin(groupIsRebalancing)
      const error = await rounds.joinAndSync().then(
        () => null,
        error => error,
      )
      if (!isTransient(error)) return
      await coordinator.sleep(backoffMs(failures))
    }
  }

  private get expectsPartitions(): boolean {
    const { isInRound, isLeader, lastRound, handOver } = this.membership
    const { partitions, subscription } = this.group
    if (handOver || partitions.assigned.length > 0 || subscription.topics.length === 0) return false
    return isInRound || !isLeader || Boolean(lastRound?.plan?.withheld)
  }
}
