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

  /** New partitions become active when `onPartitionsAssigned` has returned. The group does not wait for that. */
  async accept(gained: readonly Partition[]): Promise<void> {
    this.consumer.assigned(gained)
    await this.call('onPartitionsAssigned', gained)
    for (const partition of gained) this.membership.group.partitions.activate(partition)
    this.consumer.phasesChanged()
  }

  /**
   * Releases the revoked partitions; an eager member first revokes all. They are released together when their handlers return.
   * After `drainTimeoutMs` a cooperative member releases those that are idle, and keeps the busy ones for a later round.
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
      // A rebalance is pending and the other members wait, so join now and keep the busy partitions.
      if (isLate && membership.rejoinReason) return
      await membership.changed.wait(isLate ? undefined : deadline - now())
    }
  }

  private async release(partitions: readonly Partition[]): Promise<void> {
    this.listener.releasing(partitions)
    await this.consumer.flush(partitions)
    await this.announceEnd('onPartitionsRevoked', partitions)
    // The callback may have committed without waiting for the response.
    await this.consumer.flush(partitions)
    this.giveUp(partitions.filter(({ phase }) => phase === 'draining'))
  }

  /** The membership is lost. Other members may own the partitions already, so nothing is committed. */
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

  /** Calls the user's callback, leaving out the partitions that were already announced as revoked or lost. */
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
