import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import type { ConsumeLoop } from '../records/consume-loop'
import type { Events } from './events'

/**
 * When REBALANCING and GROUP_JOIN are emitted. Not simply before and after each round, because listeners rely on three things
 * that stock kafkajs does:
 * - No handler runs between the two events. So a member that keeps consuming emits them back to back.
 * - GROUP_JOIN lists every partition whose handler runs. So a revoked partition stays listed until its handler has returned.
 * - A commit at REBALANCING reaches the next owner. So the event comes after that handler, and before the release.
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
    this.listed = new Set(this.inUse)
    this.events.groupJoin(this.membership.lastRound!, this.inUse)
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

  /**
   * Stock kafkajs redelivers uncommitted records after a rebalance, so some listeners of these events discard them.
   * Kept partitions do not rewind here, so this warns a service that commits manually and has no `onPartitionsRevoked`.
   */
  private warnOfKeptRecords(): void {
    const { reporter } = this.membership.group
    const hasListeners = this.events.hasListeners('rebalancing') || this.events.hasListeners('group_join')
    if (this.autoCommit || !hasListeners || reporter.hasCallback('onPartitionsRevoked')) return
    if (this.loop.commits.uncommitted().topics.length === 0) return
    reporter.warnOnce(
      'uncommitted-kept',
      {},
      'Uncommitted records of kept partitions are not delivered again after a rebalance. If a REBALANCING or GROUP_JOIN listener discards them, they are lost: flush them in onPartitionsRevoked instead, and in onPartitionsLost discard only those of the lost partitions',
    )
  }
}
