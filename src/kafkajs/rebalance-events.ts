import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import type { ConsumeLoop } from '../records/consume-loop'
import type { Events } from './events'

/**
 * Decides when kafkajs' events REBALANCING and GROUP_JOIN are emitted. They are not simply emitted before and after each
 * round, because listeners rely on three guarantees of stock kafkajs:
 * - No handler runs between the two events. So a member that keeps consuming emits them back to back, after the round.
 * - GROUP_JOIN lists every partition whose handler runs. So a revoked partition stays listed until its handler has returned.
 * - The next owner of a partition starts at the offset that a REBALANCING listener commits. So REBALANCING is emitted after
 *   the handler of a revoked partition has returned, and before the partition is released.
 */
export class RebalanceEvents {
  /** True from a REBALANCING event until the GROUP_JOIN event that follows it. */
  private isRebalancing = false
  /** The partitions listed in the last GROUP_JOIN event. */
  private listed: ReadonlySet<Partition> = new Set()

  constructor(
    private readonly events: Events,
    private readonly membership: Membership,
    private readonly loop: ConsumeLoop,
    private readonly autoCommit: boolean,
  ) {}

  /** Emits the first GROUP_JOIN of a run, which has no REBALANCING before it. */
  started(): void {
    this.prepareGroupJoin(true)()
  }

  /**
   * Whether the member must revoke all its partitions in a rebalance, because the service might otherwise lose records. Stock
   * kafkajs delivers uncommitted records again after a rebalance, so some services discard their buffer in a REBALANCING or
   * GROUP_JOIN listener. A partition that the member keeps is not rewound, so the discarded records would never come again.
   */
  needsEagerRebalance(): boolean {
    const { commits } = this.loop
    // `areDeferred` says whether the service buffers records. Null means not known yet, and to be safe it counts as true.
    if (!this.mayDiscardRecords || commits.areDeferred === false || !this.loop.mayRelyOnRedelivery) return false
    if (commits.areDeferred)
      this.membership.group.reporter.warnOnce(
        'eager-for-listeners',
        {},
        'This service leaves records uncommitted when their handler returns, and has a REBALANCING or GROUP_JOIN listener, which might discard them. So all its partitions pause in a rebalance, and go back to their committed offset. To keep them running, flush in onPartitionsRevoked, and discard nothing in those listeners',
      )
    return true
  }

  /** Called before a JoinGroup is sent. If the member is consuming nothing, emits REBALANCING now, as stock kafkajs does. */
  joining(): void {
    if (this.inUse.length === 0) this.emitRebalancing()
  }

  /**
   * Emits REBALANCING and GROUP_JOIN after a round. If the round only revoked partitions and their handlers still run, GROUP_JOIN
   * would list the same partitions as before. In that case `releasing()` emits the events, once the handlers have returned.
   */
  joined(): void {
    const { inUse, listed } = this
    const isUnchanged = inUse.length === listed.size && inUse.every(partition => listed.has(partition))
    if (!(isUnchanged && inUse.some(({ phase }) => phase === 'draining'))) this.emitBoth()
  }

  /** Emits REBALANCING before revoked partitions are given up, so that a listener can still commit their offsets. */
  releasing(partitions: readonly Partition[]): void {
    if (this.inUse.length === 0) this.emitRebalancing()
    else if (partitions.some(partition => this.listed.has(partition))) this.emitBoth()
  }

  /** The assigned partitions, and the revoked ones whose handler still runs. */
  private get inUse(): Partition[] {
    return this.membership.group.partitions.held.filter(each => each.phase !== 'draining' || this.loop.isBusy(each))
  }

  private emitBoth(): void {
    const emitGroupJoin = this.prepareGroupJoin(false)
    this.warnOfKeptRecords()
    this.emitRebalancing()
    this.isRebalancing = false
    // GROUP_JOIN is emitted on the next tick. By then an async REBALANCING listener that awaits no I/O has finished, and no
    // I/O callback has had a chance to resume a handler between the two events.
    process.nextTick(emitGroupJoin)
  }

  /** Returns a function that emits GROUP_JOIN with the partitions that are in use now. `isFirst`: it is the first of this run. */
  private prepareGroupJoin(isFirst: boolean): () => void {
    const { events, inUse, loop } = this
    const round = this.membership.lastRound!
    this.listed = new Set(inUse)
    const emit = () => events.groupJoin(round, inUse)
    return events.hasListeners('group_join') ? () => loop.seeks.duringGroupJoin(emit, isFirst) : emit
  }

  private emitRebalancing(): void {
    if (this.isRebalancing) return
    this.isRebalancing = true
    this.events.rebalancing()
  }

  /**
   * Whether the service might discard buffered records in a rebalance: it commits manually and listens to REBALANCING or
   * GROUP_JOIN. A service with `onPartitionsRevoked` is taken to be written for cooperative rebalancing, and so to be safe.
   */
  private get mayDiscardRecords(): boolean {
    const hasListeners = this.events.hasListeners('rebalancing') || this.events.hasListeners('group_join')
    return !this.autoCommit && hasListeners && !this.membership.group.reporter.hasCallback('onPartitionsRevoked')
  }

  /**
   * Logs a warning if the member keeps partitions with uncommitted records, although a listener might discard those records.
   * That happens when `needsEagerRebalance()` was false, for example because there is no committed offset to rewind to.
   */
  private warnOfKeptRecords(): void {
    if (!this.mayDiscardRecords || this.loop.commits.uncommitted().topics.length === 0) return
    this.membership.group.reporter.warnOnce(
      'uncommitted-kept',
      {},
      'Uncommitted records of kept partitions are not delivered again after a rebalance. If a REBALANCING or GROUP_JOIN listener discards them, they are lost: flush them in onPartitionsRevoked instead, and in onPartitionsLost discard only those of the lost partitions',
    )
  }
}
