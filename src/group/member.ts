import {
  Backoff,
  isFenced,
  isInconsistentProtocol,
  isMembershipLost,
  isRebalancing,
  isUnknownMember,
  typeOf,
} from '../cluster/failures'
import { describeError } from '../errors'
import { now } from '../timing'
import { HandOver } from './hand-over'
import { leave, sendLeaveGroup } from './leave'
import type { MemberListener, Membership, PartitionConsumer } from './membership'
import { Ownership } from './ownership'
import { ProtocolProbe } from './protocol-probe'
import { Rounds } from './rounds'
import { adviceFor } from './subscription'
import { TopicWatch } from './topic-watch'

/** How long `start()` waits for a second round. In a cooperative rebalance, a new member gets partitions only then. */
const secondRoundMs = 2000
/**
 * The minimum time between a SyncGroup response and the next JoinGroup. A JoinGroup starts a new round, after which the
 * coordinator would reject the SyncGroup of slower members that have not finished the previous round yet.
 */
const betweenRoundsMs = 25
/** A failed join is logged after this many consecutive failures, and each time the count doubles: at 4, 8, 16, ... */
const failuresToLog = 4
const minHeartbeatMs = 20

const groupIsRebalancing = 'the group is rebalancing'

/** Keeps a consumer in its group during one `consumer.run()`: joins, rejoins, heartbeats, and recovers from errors. */
export class Member {
  readonly handOver: HandOver
  private readonly ownership: Ownership
  private readonly probe: ProtocolProbe
  private readonly rounds: Rounds
  private readonly topicWatch: TopicWatch
  private readonly backoff = new Backoff()
  private wasFenced = false
  private loops: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly membership: Membership,
    private readonly consumer: PartitionConsumer,
    private readonly listener: MemberListener,
  ) {
    this.topicWatch = new TopicWatch(membership.group, reason => membership.rejoin(reason))
    this.ownership = new Ownership(membership, consumer, listener)
    this.handOver = new HandOver(membership)
    this.probe = new ProtocolProbe(membership)
    this.rounds = new Rounds(membership, this.ownership, this.handOver, this.topicWatch, listener)
  }

  /** Joins the group. Resolves after the first round (but see `secondRoundMs`), or when the member stops or fails. */
  async start(): Promise<void> {
    const { membership } = this
    const { group, options } = membership
    group.coordinator.open(options.instanceId())
    membership.enter('joining')
    this.loops = Promise.all([this.joinWhenNeeded(), this.sendHeartbeats()])
    await this.waitWhile(() => !membership.lastRound)
    await this.waitWhile(() => this.expectsPartitions, now() + secondRoundMs)
    await group.reporter.callbacksDone()
  }

  /** Commits, releases the partitions and leaves the group. Call it only once, after all handlers have returned. */
  async stop(): Promise<void> {
    if (this.membership.state === 'out') return
    this.topicWatch.stop()
    await leave(this.membership, this.ownership, this.consumer)
    this.membership.heartbeatDue.notify()
    await this.loops
    this.membership.group.coordinator.generation = -1
  }

  private async joinWhenNeeded(): Promise<void> {
    const { membership } = this
    while (membership.isAlive) {
      try {
        // A member that is leaving, or whose handler is stuck, sends no JoinGroup. If a leaving member rejoined, the
        // leader could reassign partitions on which its `onPartitionsRevoked` is still working.
        if (membership.isActive && membership.rejoinReason) await this.rebalance()
        else await membership.changed.wait()
      } catch (error) {
        await this.recover(error).catch(fatal => this.refused(fatal))
      }
    }
  }

  /** Runs one rebalance. If a round revokes partitions, the member releases them and joins again, so they can move. */
  private async rebalance(): Promise<void> {
    const { membership } = this
    await this.waitWhileFailing()
    if (!membership.isActive) return
    do {
      const isCooperative = await this.probe.mayKeepPartitions()
      await this.ownership.beforeJoin(isCooperative)
      const earliest = membership.syncedAt + betweenRoundsMs
      if (membership.lastRound && now() < earliest) await membership.group.coordinator.sleep(earliest - now())
      if (!membership.isActive) return
      await this.rounds.joinAndSync()
      this.backoff.succeeded()
      this.membership.heartbeatDue.notify()
    } while (membership.group.partitions.draining.length > 0 && membership.isActive)
  }

  /**
   * Delays the JoinGroup while the handlers are failing, for at most half the session timeout. If a shared database is
   * down, all members crash at about the same time. With the delay, one rebalance covers all their restarts, and no
   * partition moves to a member that is about to crash.
   */
  private waitWhileFailing(): Promise<void> {
    const { sessionTimeout, rebalanceTimeout } = this.membership.config
    return this.waitWhile(() => this.consumer.isFailing(), now() + Math.min(sessionTimeout, rebalanceTimeout) / 2)
  }

  /** Waits while `isTrue()`, but not beyond `deadline`, and only as long as the member takes part in rebalances. */
  private async waitWhile(isTrue: () => boolean, deadline = Number.POSITIVE_INFINITY): Promise<void> {
    const { membership } = this
    while (membership.isActive && isTrue() && now() < deadline) await membership.changed.wait(deadline - now())
  }

  /** Handles a failed round: backs off and requests another join. Rethrows an error that must not be retried. */
  private async recover(error: unknown): Promise<void> {
    if (!this.membership.isAlive) return
    if (isRebalancing(error) || isMembershipLost(error)) return this.refused(error)
    const delayMs = this.backoff.failed(error)
    await this.logFailedJoin(error, this.backoff.failures)
    await this.membership.group.coordinator.sleep(delayMs)
    this.membership.rejoin(groupIsRebalancing)
  }

  /** Handles an error that a retry would not fix. Rejoins if that can help, else reports it as fatal. */
  private refused(error: unknown): void {
    const { membership } = this
    if (!membership.isAlive) return
    if (isRebalancing(error)) membership.rejoin(groupIsRebalancing)
    else if (isMembershipLost(error)) {
      const reason = `the coordinator responded with ${typeOf(error)}`
      if (isUnknownMember(error)) membership.group.coordinator.memberId = ''
      this.lose(reason)
      membership.rejoin(reason)
    } else if (isFenced(error) && !membership.lastRound && !this.wasFenced) {
      // FENCED_INSTANCE_ID normally means that another process has this instance id. But at start-up, a coordinator
      // that just took over may still map it to the old process. A join without a member id replaces that entry.
      this.wasFenced = true
      membership.group.coordinator.memberId = ''
      this.lose('the new coordinator does not know this member')
      membership.rejoin('the new coordinator does not know this member')
    } else {
      if (isFenced(error)) this.lose('another consumer has the same groupInstanceId')
      membership.failure = error
      membership.changed.notify()
      this.listener.failed(error)
    }
  }

  private lose(reason: string): void {
    this.handOver.lost()
    this.ownership.lose(reason)
  }

  private async logFailedJoin(error: unknown, failures: number): Promise<void> {
    const { coordinator, subscription, reporter } = this.membership.group
    if (failures < failuresToLog || !Number.isInteger(Math.log2(failures))) return
    if (isInconsistentProtocol(error)) {
      const speaks = (await coordinator.describeGroup().catch(() => undefined))?.protocol ?? 'something else'
      const offers = subscription.strategies.join(', ')
      reporter.error(
        'protocol-refused',
        { speaks, offers },
        `The group uses the protocol ${speaks}, and this member offers ${offers}: ${adviceFor(speaks)}; retrying`,
      )
    } else if (typeOf(error) === 'UNKNOWN')
      reporter.error(
        'group-too-large',
        { failures },
        'The coordinator cannot store the group. Its record is probably larger than max.message.bytes of the topic __consumer_offsets: raise that; retrying',
      )
    else
      reporter.warn(
        'coordinator-unreachable',
        { failures, error: describeError(error) },
        `${failures} attempts to join the group have failed (${describeError(error)}); retrying`,
      )
  }

  /**
   * Sends heartbeats from a background loop, which goes on while handlers run and during rebalances. Resolves when the
   * member has stopped or has had a fatal error.
   */
  private async sendHeartbeats(): Promise<void> {
    const { membership } = this
    const { coordinator } = membership.group
    const backoff = new Backoff()
    let due = membership.heartbeatDue.wait(intervalOf(membership))
    while (membership.isAlive) {
      await due
      await this.leaveIfStuck()
      const { lastContact, generation } = coordinator
      const isMember = membership.isAlive && membership.state !== 'stuck' && generation >= 0
      const retryMs = isMember ? await this.heartbeat(backoff).catch(error => void this.refused(error)) : undefined
      if (membership.isAlive) due = membership.heartbeatDue.wait(retryMs ?? intervalOf(membership))
      // Wake `Membership.catchUpHeartbeat()`, which waits for a heartbeat response. That method may request another
      // heartbeat at once. This loop would miss the request if `due` were not set already.
      if (coordinator.lastContact > lastContact) membership.changed.notify()
    }
  }

  /** Sends one heartbeat. Returns a back-off in ms if it should be retried. Throws the errors that are not retried. */
  private async heartbeat(backoff: Backoff): Promise<number | undefined> {
    const { membership, listener } = this
    const { coordinator } = membership.group
    const { generation } = coordinator
    const sentAt = now()
    try {
      await coordinator.heartbeat()
      membership.stableAt = Math.max(membership.stableAt, sentAt)
      listener.heartbeat()
      if (!membership.isInRound) {
        void this.topicWatch.checkForDeleted()
        if (membership.isLeader) await this.probe.checkAfterReload()
      }
      backoff.succeeded()
    } catch (error) {
      if (isRebalancing(error)) listener.heartbeat()
      if (generation !== coordinator.generation) return undefined
      if (membership.isInRound) {
        if (!isUnknownMember(error)) return undefined
        // The coordinator has removed this member, so abort its JoinGroup or SyncGroup. The response to that request
        // may have been lost, and the member would then wait until the long request timeout.
        coordinator.abortJoin()
      }
      // ILLEGAL_GENERATION is no loss if the response to a JoinGroup went missing: the member is about to resend it.
      if (coordinator.hasUnansweredJoin && isMembershipLost(error) && !isUnknownMember(error)) return undefined
      if (isRebalancing(error) || isMembershipLost(error)) throw error
      return backoff.failed(error)
    }
    return undefined
  }

  /** Leaves the group if a handler is stuck, as Java does after `max.poll.interval.ms`. Rejoins when none is stuck. */
  private async leaveIfStuck(): Promise<void> {
    const { membership } = this
    const isStuck = this.consumer.isStuck()
    if (isStuck && membership.isActive) {
      membership.enter('stuck')
      this.lose('no progress within maxPollIntervalMs')
      await sendLeaveGroup(membership)
      // A JoinGroup may still be pending. The member has left, so stop waiting for the response.
      membership.group.coordinator.abortJoin()
    } else if (!isStuck && membership.state === 'stuck') {
      membership.enter('joining')
      membership.rejoin('the handlers make progress again')
    }
  }

  private get expectsPartitions(): boolean {
    const { group, isInRound, isLeader, withheld, handOver } = this.membership
    if (handOver || group.partitions.assigned.length > 0 || group.subscription.topics.length === 0) return false
    return isInRound || !isLeader || withheld > 0
  }
}

/**
 * The time to the next heartbeat: 20 ms right after a SyncGroup, then growing to the configured interval. A cooperative
 * rebalance is often followed by a second one at once, and the member learns of it only from a heartbeat.
 */
function intervalOf({ syncedAt, options, config }: Membership): number {
  const afterRound = minHeartbeatMs + (now() - syncedAt) / 4
  return Math.max(minHeartbeatMs, Math.min(afterRound, options.heartbeatIntervalMs, config.sessionTimeout / 3))
}
