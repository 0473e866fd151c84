import { backoffMs, isTransient } from '../../cluster/failures'
import { now } from '../../support/timing'
import type { Group } from './group'
import { leaveGroup } from './leave'
import type { Membership } from './membership'
import { commitTimeoutMs, type Ownership } from './ownership'
import { groupIsRebalancing, type Recovery } from './recovery'
import type { Rounds } from './rounds'
import type { Waits } from './waits'

/** The end of `Member.live()`, from the stop until the member has left its group. */
export class Departure {
  constructor(
    private readonly membership: Membership,
    private readonly group: Group,
    private readonly ownership: Ownership,
    private readonly rounds: Rounds,
    private readonly waits: Waits,
    private readonly recovery: Pick<Recovery, 'recover'>,
  ) {}

  /** Releases all partitions, or loses them if the session has expired, and then leaves the group. */
  async leave(): Promise<void> {
    const { membership, ownership, rounds } = this
    const { partitions, callbacks, reporter } = this.group
    await this.awaitLateHeartbeat()
    const held = partitions.held.length
    const wasRebalancing = rounds.isUnfinished || partitions.draining.length > 0
    membership.enter('leaving')
    partitions.revokeAll()
    if (membership.hasSession) ownership.releaseIdle()
    else ownership.lose()
    this.group.inBackground(() => this.finishRound())
    while (partitions.held.length > 0) await this.waits.forChange().catch(problem => this.recovery.recover(problem))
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
      await this.waits.forChange(deadline - now()).catch(problem => this.recovery.recover(problem))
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
}
