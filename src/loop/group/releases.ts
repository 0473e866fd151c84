import { stockName } from '../../protocol'
import { now } from '../../support/timing'
import type { Group } from './group'
import type { PartitionConsumer } from './member-interfaces'
import type { Membership } from './membership'
import type { Ownership } from './ownership'
import type { Rounds } from './rounds'
import type { Waits } from './waits'

/** The steps of `Member.live()` that give partitions up: between rounds, before a JoinGroup, and after a SyncGroup. */
export class Releases {
  constructor(
    private readonly membership: Membership,
    private readonly group: Pick<Group, 'partitions' | 'subscription'>,
    private readonly consumer: Pick<PartitionConsumer, 'staysUntil'>,
    private readonly ownership: Ownership,
    private readonly rounds: Pick<Rounds, 'isUnfinished'>,
    private readonly waits: Waits,
  ) {}

  /**
   * Waits until a round is needed. Meanwhile releases the revoked partitions that have had to stay, and each one whose
   * slow handler has returned.
   */
  async consumeUntilRejoin(backoff: { readonly retryAt: number }): Promise<void> {
    const { membership, waits, ownership } = this
    const { partitions } = this.group
    // After a fatal error, only wait for the stop that follows the error.
    if (membership.failure) await waits.forInterruption()
    await waits.forInterruption(backoff.retryAt)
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
  async releaseBeforeJoin(): Promise<void> {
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

  /** Waits up to `drainTimeoutMs` for the handlers of the revoked partitions, so that one round can move them all. */
  async releaseRevoked(): Promise<void> {
    const { ownership } = this
    await this.waits.until(() => !ownership.isDraining, now() + this.membership.options.drainTimeoutMs)
    ownership.releaseIdle()
  }
}
