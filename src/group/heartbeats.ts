import { Backoff, isMembershipLost, isRebalancing, isUnknownMember } from '../cluster/failures'
import { now } from '../timing'
import type { Membership } from './membership'

const minIntervalMs = 20

export interface HeartbeatListener {
  /**
   * Called and awaited each time a heartbeat is due, even if none is sent because the consumer is not a member at the
   * moment.
   */
  due(): Promise<void>
  /** Called when the coordinator has renewed the session: a heartbeat succeeded, or got the response REBALANCE_IN_PROGRESS. */
  acknowledged(): void
  /** Called when a heartbeat has succeeded while this member has no JoinGroup or SyncGroup in flight. */
  stable(): Promise<void>
  /**
   * Called with a heartbeat error that is not retried: the group is rebalancing, the membership is lost, or the error is
   * fatal.
   */
  refused(error: unknown): void
}

/** Sends heartbeats from a background loop, which goes on while handlers run and during rebalances. */
export class Heartbeats {
  private readonly backoff = new Backoff()

  constructor(
    private readonly membership: Membership,
    private readonly listener: HeartbeatListener,
  ) {}

  /** Runs the heartbeat loop. Resolves when the member has stopped or has had a fatal error. */
  async run(): Promise<void> {
    const { membership, listener } = this
    let due = membership.heartbeatDue.wait(this.intervalMs)
    while (membership.isAlive) {
      await due
      await listener.due()
      const { lastContact, generation } = membership.group.coordinator
      const isMember = membership.isAlive && membership.state !== 'stuck' && generation >= 0
      const retryMs = isMember ? await this.send().catch(error => void listener.refused(error)) : undefined
      if (membership.isAlive) due = membership.heartbeatDue.wait(retryMs ?? this.intervalMs)
      // If the heartbeat was acknowledged, wake `Membership.catchUpHeartbeat`, which waits for that. This comes after the
      // new wait on `heartbeatDue` above, because that method may notify `heartbeatDue` at once, and the notification must
      // not be missed.
      if (membership.group.coordinator.lastContact > lastContact) membership.changed.notify()
    }
  }

  /**
   * The time until the next heartbeat. It is 20 ms right after a round, and grows to the configured interval. The second
   * round of a cooperative rebalance usually follows soon after the first, and the member learns of it only from a
   * heartbeat response.
   */
  private get intervalMs(): number {
    const { syncedAt, options, config } = this.membership
    const afterRound = minIntervalMs + (now() - syncedAt) / 4
    return Math.max(minIntervalMs, Math.min(afterRound, options.heartbeatIntervalMs, config.sessionTimeout / 3))
  }

  /**
   * Sends one heartbeat. Returns the back-off in ms if it failed and is to be retried, and undefined if the normal interval
   * applies. Throws the errors that are meant for `HeartbeatListener.refused`.
   */
  private async send(): Promise<number | undefined> {
    const { membership, listener } = this
    const { coordinator } = membership.group
    const { generation } = coordinator
    const sentAt = now()
    try {
      await coordinator.heartbeat()
      membership.stableAt = Math.max(membership.stableAt, sentAt)
      listener.acknowledged()
      if (!membership.isInRound) await listener.stable()
      this.backoff.succeeded()
    } catch (error) {
      if (isRebalancing(error)) listener.acknowledged()
      if (generation !== coordinator.generation) return undefined
      if (membership.isInRound) {
        if (!isUnknownMember(error)) return undefined
        // UNKNOWN_MEMBER_ID during a round means that the coordinator has removed this member. Abort the JoinGroup or
        // SyncGroup in flight: if its response was lost, the member would otherwise wait for a long request timeout.
        coordinator.abortJoin()
      }
      if (isRebalancing(error) || isMembershipLost(error)) throw error
      return this.backoff.failed(error)
    }
    return undefined
  }
}
