import { now } from '../timing'
import type { MemberListener, Membership, PartitionConsumer } from './membership'
import { listOf, type Partition } from './partitions'
import type { PartitionsCallbackName } from './reporter'
import { unitOf } from './units'

/** Starts consuming assigned partitions, gives up revoked ones, and calls the user's partition callbacks for both. */
export class Ownership {
  constructor(
    private readonly membership: Membership,
    private readonly consumer: PartitionConsumer,
    private readonly listener: MemberListener,
  ) {}

  /**
   * Calls `onPartitionsAssigned` for newly assigned partitions, and then makes them active, so that they are consumed.
   * The caller does not await this method, so a slow callback does not delay the rebalance.
   */
  async accept(gained: readonly Partition[]): Promise<void> {
    this.consumer.assigned(gained)
    await this.call('onPartitionsAssigned', gained)
    for (const partition of gained) this.membership.group.partitions.activate(partition)
    this.consumer.phasesChanged()
  }

  /**
   * Before a JoinGroup, waits for the running handlers of the revoked partitions, and then gives these partitions up.
   * An eager member does so for all its partitions. A cooperative member stops waiting after `drainTimeoutMs`: it gives
   * up the revoked partitions that have no running handler, and keeps the others until a later JoinGroup.
   */
  async beforeJoin(isCooperative: boolean): Promise<void> {
    const { membership, consumer } = this
    const { partitions, subscription } = membership.group
    // Co-partitioned partitions are given up together.
    const unit = (partition: Partition) => unitOf(subscription.coPartitioned, partition)
    if (!isCooperative && membership.isActive) partitions.revokeAll()
    membership.revokedAllAt = isCooperative ? Number.POSITIVE_INFINITY : now()
    const deadline = isCooperative ? now() + membership.options.drainTimeoutMs : Number.POSITIVE_INFINITY
    while (membership.isActive && partitions.draining.length > 0) {
      const { draining } = partitions
      const busy = new Set(draining.filter(partition => consumer.isBusy(partition)).map(unit))
      const idle = draining.filter(partition => !busy.has(unit(partition)))
      const isLate = now() >= deadline
      if (idle.length === draining.length || (isLate && idle.length > 0)) return this.release(idle)
      // `drainTimeoutMs` is over, and every revoked partition still has a running handler. If the member needs to
      // rejoin, it does so now and keeps these partitions. Otherwise the whole group would wait for the handlers.
      if (isLate && membership.rejoinReason) return
      await membership.changed.wait(isLate ? undefined : deadline - now())
    }
  }

  private async release(partitions: readonly Partition[]): Promise<void> {
    await this.listener.releasing(partitions)
    await this.consumer.flush(partitions)
    await this.announceEnd('onPartitionsRevoked', partitions)
    // Flush again, because `onPartitionsRevoked` may have started a commit without awaiting it.
    await this.consumer.flush(partitions)
    this.giveUp(partitions.filter(({ phase }) => phase === 'draining'))
  }

  /** Drops all partitions and calls `onPartitionsLost`. Commits nothing, because other members may already own them. */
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

  /** Calls `callback`, but leaves out partitions already reported as revoked or lost, so none is reported twice. */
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
