import { Backoff, isMembershipLost, isRebalancing, isUnknownMember } from '../cluster/failures'
import { now } from '../timing'
import type { Membership } from './membership'

const minIntervalMs = 20

export interface HeartbeatListener {
  /** Called and awaited each time a heartbeat is due, even if none is sent because the consumer is outside the group. */
  due(): Promise<void>
  /** Called when the coordinator has renewed the session: a heartbeat succeeded, or got the response REBALANCE_IN_PROGRESS. */
  acknowledged(): void
  /** Called when a heartbeat has succeeded while this member has no JoinGroup or SyncGroup in flight. */
  stable(): Promise<void>
  /** Called with a heartbeat error that is not retried: a rebalance, a lost membership or a fatal error. */
  refused(error: unknown): void
}

/**
 * Sends heartbeats from a background loop, which goes on while handlers run and during rebalances. Resolves when the member has
 * stopped or has had a fatal error.
 */
export async function sendHeartbeats(membership: Membership, listener: HeartbeatListener): Promise<void> {
  const { coordinator } = membership.group
  const backoff = new Backoff()
  let due = membership.heartbeatDue.wait(intervalOf(membership))
  while (membership.isAlive) {
    await due
    await listener.due()
    const { lastContact, generation } = coordinator
    const isMember = membership.isAlive && membership.state !== 'stuck' && generation >= 0
    const retryMs = isMember ? await send().catch(error => void listener.refused(error)) : undefined
    if (membership.isAlive) due = membership.heartbeatDue.wait(retryMs ?? intervalOf(membership))
    // Wake `Membership.catchUpHeartbeat()`, which waits for a heartbeat response. That method may request another heartbeat at
    // once. This loop would miss the request if `due` were not set already.
    if (coordinator.lastContact > lastContact) membership.changed.notify()
  }

  /** Sends one heartbeat. Returns a back-off in ms if the heartbeat should be retried. Throws the errors that are not retried. */
  async function send(): Promise<number | undefined> {
    const { generation } = coordinator
    const sentAt = now()
    try {
      await coordinator.heartbeat()
      membership.stableAt = Math.max(membership.stableAt, sentAt)
      listener.acknowledged()
      if (!membership.isInRound) await listener.stable()
      backoff.succeeded()
    } catch (error) {
      if (isRebalancing(error)) listener.acknowledged()
      if (generation !== coordinator.generation) return undefined
      if (membership.isInRound) {
        if (!isUnknownMember(error)) return undefined
        // The coordinator has removed this member, so abort its JoinGroup or SyncGroup. The response to that request may
        // have been lost, and the member would then wait until the long request timeout.
        coordinator.abortJoin()
      }
      // ILLEGAL_GENERATION is no loss if the response to a JoinGroup went missing: the member is about to repeat the request.
      if (coordinator.hasUnansweredJoin && isMembershipLost(error) && !isUnknownMember(error)) return undefined
      if (isRebalancing(error) || isMembershipLost(error)) throw error
      return backoff.failed(error)
    }
    return undefined
  }
}

/**
 * The time until the next heartbeat: 20 ms right after a SyncGroup, then growing to the configured interval. A cooperative
 * rebalance is often followed by a second one at once, and the member learns of that only from a heartbeat response.
 */
function intervalOf({ syncedAt, options, config }: Membership): number {
  const afterRound = minIntervalMs + (now() - syncedAt) / 4
  return Math.max(minIntervalMs, Math.min(afterRound, options.heartbeatIntervalMs, config.sessionTimeout / 3))
}
