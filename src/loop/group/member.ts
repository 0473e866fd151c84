import { maxBackoffMs } from '../../cluster/failures'
import { stockName } from '../../protocol'
import { now } from '../../support/timing'
import { LoadReports } from '../load/load-reports'
import { callbackTimeoutOf } from './callbacks'
import { DeadMembers } from './crash-recovery/dead-members'
import { Departure } from './departure'
import type { Group } from './group'
import { HandOver } from './hand-over/hand-over'
import { Heartbeats } from './heartbeats'
import { leaseOf } from './lease'
import { leaveGroup, sendLeaveGroup } from './leave'
import type { MemberListener, PartitionConsumer } from './member-interfaces'
import type { Membership } from './membership'
import { Ownership, secondRound } from './ownership'
import { Fatal, groupIsRebalancing, Recovery, stopped, stuck } from './recovery'
import { Releases } from './releases'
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

/**
 * Keeps a consumer in its group during one `consumer.run()`. One loop, `live()`, joins, rejoins and leaves. Heartbeats,
 * handlers and timers only report to that loop: they ask for a round with `Membership.rejoin()`, or interrupt its wait.
 * Outside the loop, only `Departure.finishRound()` (during a stop) and `abandon()` (after an exception) change the membership.
 */
export class Member {
  readonly handOver: HandOver
  private readonly waits: Waits
  private readonly heartbeats: Heartbeats
  private readonly ownership: Ownership
  private readonly deadMembers: DeadMembers
  private readonly rounds: Rounds
  private readonly topicWatch: TopicWatch
  private readonly releases: Releases
  private readonly recovery: Recovery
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
    const loadReports = new LoadReports(membership, () => consumer.loads(), group.reporter)
    this.rounds = new Rounds(membership, group, this.handOver, this.topicWatch, loadReports)
    this.releases = new Releases(membership, group, consumer, this.ownership, this.rounds, this.waits)
    this.recovery = new Recovery(membership, group, this.ownership, this.handOver, listener)
    this.heartbeats = new Heartbeats(membership, group.coordinator, group.inBackground, {
      due: () => void (membership.isActive && consumer.isStuck() && this.waits.interrupt(stuck)),
      acknowledged: () => {
        listener.heartbeat()
        this.handOver.checkHandlers()
        if (membership.state !== 'consuming') return
        this.recovery.backoff.confirmed()
        this.rejoinAfterReload()
        loadReports.check()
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
    const { membership, releases, recovery } = this
    const { coordinator } = this.group
    membership.enter('joining')
    const heartbeats = this.heartbeats.run()
    this.group.inBackground(() => heartbeats)
    while (!this.isStopped) {
      try {
        if (membership.state === 'stuck') await this.stayOutWhileStuck()
        await releases.consumeUntilRejoin(recovery.backoff)
        await releases.releaseBeforeJoin()
        if (!coordinator.memberId && !coordinator.instanceId) await this.getIdAndReplaceTheDead()
        else if (!coordinator.memberId) await this.waits.forRequest(() => secureTimeouts(this.group, membership.config))
        const gained = await this.joinAndSync()
        this.deadMembers.saveStateFile()
        await releases.releaseRevoked()
        this.group.inBackground(() => this.ownership.accept(gained))
      } catch (problem) {
        recovery.recover(problem)
      }
    }
    this.topicWatch.stop()
    await new Departure(membership, this.group, this.ownership, this.rounds, this.waits, recovery).leave()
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
    this.recovery.lose('an unexpected exception')
    this.membership.enter('stopped')
    await Promise.all([leaveGroup(this.membership, this.group, true), this.deadMembers.deleteStateFile()])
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
    this.recovery.backoff.succeeded()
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

  private get expectsPartitions(): boolean {
    const { isInRound, isLeader, lastRound, handOver } = this.membership
    const { partitions, subscription } = this.group
    if (handOver || partitions.assigned.length > 0 || subscription.topics.length === 0) return false
    return isInRound || !isLeader || Boolean(lastRound?.plan?.withheld)
  }
}
