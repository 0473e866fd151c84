import { Backoff, isFenced, isMembershipLost, isRebalancing, isUnknownMember } from '../../cluster/failures'
import type { InBackground } from '../../support/background'
import { now, timers } from '../../support/timing'
import type { Coordinator } from './coordinator'
import type { Membership } from './membership'

export const minHeartbeatMs = 20

export interface HeartbeatListener {
  /** Called each time a heartbeat is due, even if none is sent because the consumer is not in the group. */
  due(): void
  /** Called when the coordinator has acknowledged a heartbeat, even with the response REBALANCE_IN_PROGRESS. */
  acknowledged(): void
  /** Called when the coordinator has begun a rebalance. */
  rebalancing(): void
  /** Called when the coordinator has removed or fenced the member, or has begun a generation without it. */
  lost(error: unknown): void
  /** Called with an error after which the heartbeat must not be retried. */
  failed(error: unknown): void
}

/** Sends heartbeats in the background, also while handlers run and during rebalances, and reports the responses. */
export class Heartbeats {
  private readonly backoff = new Backoff()
  /** The member may hear of a fatal error only later. Meanwhile each further attempt would fail at once, in a busy loop. */
  private hasFailed = false
  private retryTimer: NodeJS.Timeout | undefined

  constructor(
    private readonly membership: Membership,
    private readonly coordinator: Coordinator,
    private readonly inBackground: InBackground,
    private readonly listener: HeartbeatListener,
  ) {}

  /**
   * Sends heartbeats until the member has stopped or has had a fatal error. A heartbeat does not wait for the response
   * to the previous heartbeat, because that one's connection may have died unnoticed.
   */
  async run(): Promise<void> {
    const { membership, coordinator, listener } = this
    while (membership.isAlive) {
      await membership.heartbeatDue.wait(this.intervalMs)
      this.inBackground(() => listener.due())
      if (membership.isAlive && !this.hasFailed && coordinator.generation >= 0 && coordinator.isFreeForHeartbeat)
        this.inBackground(() => this.beat())
    }
    timers.clearTimeout(this.retryTimer)
  }

  private async beat(): Promise<void> {
    const { membership, coordinator } = this
    const { lastContact } = coordinator
    const retryMs = await this.send().catch(error => this.refused(error))
    timers.clearTimeout(this.retryTimer)
    if (retryMs !== undefined && membership.isAlive)
      this.retryTimer = timers.setTimeout(() => membership.heartbeatDue.notify(), retryMs)
    // Wake `Membership.catchUpHeartbeat()`, which waits for a heartbeat response.
    if (coordinator.lastContact > lastContact) membership.changed.notify()
  }

  /** Sends one heartbeat. Returns a back-off in ms if it should be retried. Throws the errors that are not retried. */
  private async send(): Promise<number | undefined> {
    const { membership, coordinator, listener, backoff } = this
    const { generation } = coordinator
    const { syncedAt } = membership
    const sentAt = now()
    try {
      await coordinator.heartbeat()
    } catch (error) {
      if (isRebalancing(error)) listener.acknowledged()
      if (generation !== coordinator.generation) return undefined
      // Ignore a lost membership if a round has ended since this heartbeat was sent. The check above is not enough,
      // because a new coordinator may reuse a generation id.
      if (syncedAt !== membership.syncedAt && isMembershipLost(error)) return undefined
      // A member that has been removed must stop waiting for its round at once, because the response to its JoinGroup
      // or SyncGroup may have been lost.
      if (isUnknownMember(error)) throw error
      if (membership.isInRound) return undefined
      // If a JoinGroup response went missing, ILLEGAL_GENERATION is expected, and the member is about to join again.
      if (coordinator.hasUnansweredJoin && isMembershipLost(error)) return undefined
      if (isRebalancing(error) || isMembershipLost(error)) throw error
      return backoff.failed(error)
    }
    // Only a heartbeat of a completed round shows that the group is stable. A heartbeat also succeeds while the
    // coordinator waits for this member's SyncGroup, but does not extend the time limit for that SyncGroup.
    if (generation === membership.lastRound?.generation) membership.noteStable(sentAt)
    backoff.succeeded()
    listener.acknowledged()
    return undefined
  }

  private refused(error: unknown): undefined {
    if (isRebalancing(error)) this.listener.rebalancing()
    else if (isMembershipLost(error) || isFenced(error)) this.listener.lost(error)
    else {
      this.hasFailed = true
      this.listener.failed(error)
    }
  }

  /**
   * The time to the next heartbeat: 20 ms right after a SyncGroup, then growing to the configured interval. In a
   * cooperative rebalance a second round often follows at once, and the member learns of that round only from a
   * heartbeat. While the member is in a round, the configured interval is enough.
   */
  private get intervalMs(): number {
    const { syncedAt, options, leaseMs, isInRound } = this.membership
    const afterRound = isInRound ? leaseMs : minHeartbeatMs + (now() - syncedAt) / 4
    return Math.max(minHeartbeatMs, Math.min(afterRound, options.heartbeatIntervalMs, leaseMs / 3))
  }
}
