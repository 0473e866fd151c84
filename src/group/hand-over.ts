import { now } from '../timing'
import type { MemberListener, Membership, PartitionConsumer } from './membership'
import { listOf, type Partition } from './partitions'
import type { PartitionsCallbackName } from './reporter'

/** Activates assigned partitions and releases revoked ones, and calls the user's partition callbacks for both. */
export class HandOver {
  constructor(
    private readonly membership: Membership,
    private readonly consumer: PartitionConsumer,
    private readonly listener: MemberListener,
  ) {}

  /**
   * Calls `onPartitionsAssigned` for newly assigned partitions, and then makes them active, so that they are consumed. The
   * caller does not await this method, so a slow callback does not delay the rebalance.
   */
  async accept(gained: readonly Partition[]): Promise<void> {
    this.consumer.assigned(gained)
    await this.call('onPartitionsAssigned', gained)
    for (const partition of gained) this.membership.group.partitions.activate(partition)
    this.consumer.phasesChanged()
  }

  /**
   * Releases the revoked partitions before a JoinGroup; an eager member first revokes all its partitions. Normally this
   * waits until the handlers of all revoked partitions have returned. After `drainTimeoutMs` a cooperative member releases
   * the partitions without a running handler, and keeps the others for a later round.
   */
  async beforeJoin(isCooperative: boolean): Promise<void> {
    const { membership, consumer } = this
    const { partitions } = membership.group
    if (!isCooperative && membership.isActive) partitions.revokeAll()
    membership.revokedAllAt = isCooperative ? Number.POSITIVE_INFINITY : now()
    const deadline = isCooperative ? now() + membership.options.drainTimeoutMs : Number.POSITIVE_INFINITY
    while (membership.isActive && partitions.draining.length > 0) {
      const { draining } = partitions
      const idle = draining.filter(partition => !consumer.isBusy(partition))
      const isLate = now() >= deadline
      if (idle.length === draining.length || (isLate && idle.length > 0)) return this.release(idle)
      // `drainTimeoutMs` has passed, every revoked partition still has a running handler, and a JoinGroup is due. Return
      // without releasing anything, so that the other members do not have to wait for these handlers.
      if (isLate && membership.rejoinReason) return
      await membership.changed.wait(isLate ? undefined : deadline - now())
    }
  }

  private async release(partitions: readonly Partition[]): Promise<void> {
    this.listener.releasing(partitions)
    await this.consumer.flush(partitions)
    await this.announceEnd('onPartitionsRevoked', partitions)
    // `onPartitionsRevoked` may have started a commit without awaiting it. Wait for that commit before the partitions are
    // released.
    await this.consumer.flush(partitions)
    this.giveUp(partitions.filter(({ phase }) => phase === 'draining'))
  }

  /**
   * Drops all partitions after the membership was lost, and calls `onPartitionsLost`. Nothing is committed, because other
   * members may already own the partitions.
   */
  lose(reason: string): void {
    const { coordinator, partitions, reporter } = this.membership.group
    const lost = partitions.held
    coordinator.generation = -1
    this.membership.wasLost = true
    this.giveUp(lost)
    if (lost.length === 0) return
    reporter.lost(reason, lost.length)
    void this.announceEnd('onPartitionsLost', lost)
  }

  giveUp(partitions: readonly Partition[]): void {
    this.membership.group.partitions.giveUp(partitions)
    this.consumer.phasesChanged()
  }

  /**
   * Calls `onPartitionsRevoked` or `onPartitionsLost`. Partitions for which one of the two callbacks was already called are
   * left out.
   */
  announceEnd(callback: 'onPartitionsRevoked' | 'onPartitionsLost', all: readonly Partition[]): Promise<void> {
    const partitions = all.filter(({ wasRevoked }) => !wasRevoked)
    for (const partition of partitions) partition.wasRevoked = true
    return this.call(callback, partitions)
  }

  private async call(callback: PartitionsCallbackName, partitions: readonly Partition[]): Promise<void> {
    if (partitions.length === 0) return
    const { group, config } = this.membership
    const generation = partitions.reduce((latest, each) => Math.max(latest, each.generation), -1)
    const event = { memberId: group.coordinator.memberId, generation, partitions: listOf(partitions) }
    await group.reporter.callService(callback, event, config.sessionTimeout / 2)
  }
}
