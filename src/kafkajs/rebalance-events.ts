import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import type { ConsumeLoop } from '../records/consume-loop'
import type { Events } from './events'

/**
 * When REBALANCING and GROUP_JOIN are emitted. Not simply before and after each round, because listeners rely on three things
 * that stock kafkajs does:
 * - No handler runs between the two events. So a member that keeps consuming emits them back to back.
 * - GROUP_JOIN lists every partition whose handler runs. So a revoked partition stays listed until its handler has returned.
 * - A commit at REBALANCING reaches the next owner. So REBALANCING is emitted after the handler of a revoked partition has
 *   returned, and before the partition is released.
 */
export class RebalanceEvents {
  /** REBALANCING has been emitted, and GROUP_JOIN has not followed yet. */
  private isRebalancing = false
  /** The partitions that the last GROUP_JOIN has listed. */
  private listed: ReadonlySet<Partition> = new Set()

  constructor(
    private readonly events: Events,
    private readonly membership: Membership,
    private readonly loop: ConsumeLoop,
    private readonly autoCommit: boolean,
  ) {}

  /** Emits the first GROUP_JOIN of a run, which has no REBALANCING before it. */
  started(): void {
    const { inUse } = this
    this.listed = new Set(inUse)
    this.events.groupJoin(this.membership.lastRound!, inUse)
  }

  /**
   * Whether the member has to give up all its partitions in a rebalance, as stock kafkajs does. Stock then delivers uncommitted
   * records again, so a listener may discard buffered ones. On a partition that is kept, those records would be lost.
   */
  needsEagerRebalance(): boolean {
    const { commits } = this.loop
    // Until the first handler has returned it is unknown (null) whether the service buffers records, so it is protected too.
    if (!this.mayDiscardRecords || commits.areDeferred === false || !this.loop.mayRelyOnRedelivery) return false
    if (commits.areDeferred)
      this.membership.group.reporter.warnOnce(
        'eager-for-listeners',
        {},
        'This service leaves records uncommitted when their handler returns, and has a REBALANCING or GROUP_JOIN listener, which might discard them. So all its partitions pause in a rebalance, and go back to their committed offset. To keep them running, flush in onPartitionsRevoked, and discard nothing in those listeners',
      )
    return true
  }

  /** A JoinGroup is about to be sent. */
  joining(): void {
    if (this.inUse.length === 0) this.emitRebalancing()
  }

  /** A round has ended. If it has only revoked partitions whose handlers still run, `releasing()` emits the events later. */
  joined(): void {
    const { inUse, listed } = this
    const isUnchanged = inUse.length === listed.size && inUse.every(partition => listed.has(partition))
    if (!(isUnchanged && inUse.some(({ phase }) => phase === 'draining'))) this.emitBoth()
  }

  /** The handlers of these revoked partitions have returned, and their offsets can still be committed. */
  releasing(partitions: readonly Partition[]): void {
    if (this.inUse.length === 0) this.emitRebalancing()
    else if (partitions.some(partition => this.listed.has(partition))) this.emitBoth()
  }

  /** The assigned partitions, and the revoked ones whose handler still runs. */
  private get inUse(): Partition[] {
    return this.membership.group.partitions.held.filter(each => each.phase !== 'draining' || this.loop.isBusy(each))
  }

  private emitBoth(): void {
    const { events, inUse, loop } = this
    const round = this.membership.lastRound!
    this.warnOfKeptRecords()
    this.emitRebalancing()
    this.isRebalancing = false
    this.listed = new Set(inUse)
    const emit = () => events.groupJoin(round, inUse)
    // The next tick comes after the promises of an async REBALANCING listener, and before I/O can continue a handler.
    process.nextTick(events.hasListeners('group_join') ? () => loop.seeks.duringGroupJoin(emit) : emit)
  }

  private emitRebalancing(): void {
    if (this.isRebalancing) return
    this.isRebalancing = true
    this.events.rebalancing()
  }

  /** The service commits manually, listens to one of the two events, and was not written for cooperative rebalancing. */
  private get mayDiscardRecords(): boolean {
    const hasListeners = this.events.hasListeners('rebalancing') || this.events.hasListeners('group_join')
    return !this.autoCommit && hasListeners && !this.membership.group.reporter.hasCallback('onPartitionsRevoked')
  }

  /** Warns a service that `needsEagerRebalance` does not cover, because it has no committed offset to go back to. */
  private warnOfKeptRecords(): void {
    if (!this.mayDiscardRecords || this.loop.commits.uncommitted().topics.length === 0) return
    this.membership.group.reporter.warnOnce(
      'uncommitted-kept',
      {},
      'Uncommitted records of kept partitions are not delivered again after a rebalance. If a REBALANCING or GROUP_JOIN listener discards them, they are lost: flush them in onPartitionsRevoked instead, and in onPartitionsLost discard only those of the lost partitions',
    )
  }
}
