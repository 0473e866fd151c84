import { Backoff, isMembershipLost, isRebalancing, isUnknownMember } from '../cluster/failures'
import { now } from '../timing'
import type { Membership } from './membership'

const minIntervalMs = 20

export interface HeartbeatListener {
  /** Called at each interval, also while no heartbeat can be sent. */
  due(): Promise<void>
  /** The session was renewed. */
  acknowledged(): void
  /** A heartbeat has succeeded, and no rebalance is under way. */
  stable(): Promise<void>
  /** The group is rebalancing, has dropped this member, or refuses it for good. */
  refused(error: unknown): void
}

/** Sends heartbeats in the background, whatever the handlers do, and during rebalances too. */
export class Heartbeats {
  private readonly backoff = new Backoff()

  constructor(
    private readonly membership: Membership,
    private readonly listener: HeartbeatListener,
  ) {}

  /** Resolves when the member has ended. */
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
      // Wakes `Membership.catchUpHeartbeat`. `due` is renewed first, because that method may notify `heartbeatDue` at once.
      if (membership.group.coordinator.lastContact > lastContact) membership.changed.notify()
    }
  }

  /** The interval is short after a round, then grows: a cooperative rebalance's second round usually follows soon. */
  private get intervalMs(): number {
    const { syncedAt, options, config } = this.membership
    const afterRound = minIntervalMs + (now() - syncedAt) / 4
    return Math.max(minIntervalMs, Math.min(afterRound, options.heartbeatIntervalMs, config.sessionTimeout / 3))
  }

  /** Returns the back-off after a failure that is to be retried; throws other errors. */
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
        // The coordinator has dropped this member. If the round's response was lost, only a long timeout would end the round.
        coordinator.abortJoin()
      }
      if (isRebalancing(error) || isMembershipLost(error)) throw error
      return this.backoff.failed(error)
    }
    return undefined
  }
}
