import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import { markerMs } from './rewinds'

/**
 * Reading starts at an offset that no transaction can change any more (KIP-447), so a new owner waits for a pending
 * transaction. This class finds the exception: a member that gets a partition straight back, as in an eager rebalance,
 * must not wait for its own transaction, because the service may keep that open until further records come. The
 * consumer sees neither `commit()` nor `abort()`, so such a transaction gets only `markerMs`, as in a rewind.
 */
export class OwnTransactions {
  /** For each partition that was given up since the last round, the last record that a handler got. */
  private readonly givenUp = new Map<string, bigint>()
  /** The same records, for the partitions that the following round has given back. */
  private readonly regained = new WeakMap<PartitionState, bigint>()

  drop(state: PartitionState): void {
    const last = state.committed.lastDelivered ?? this.regained.get(state)
    if (last !== undefined) this.givenUp.set(state.name, last)
  }

  roundEnded(states: ReadonlyMap<string, PartitionState>): void {
    for (const [name, last] of this.givenUp) {
      const state = states.get(name)
      if (state) this.regained.set(state, last)
    }
    this.givenUp.clear()
  }

  /** Whether a transaction that is still pending may be the service's own open one. */
  mayBeOpen(state: PartitionState): boolean {
    return this.regained.has(state) && now() - state.assignedAt >= markerMs
  }

  /**
   * Whether the group's offset confirms `mayBeOpen()`. If it covers all records that this member has handled, a pending
   * transaction is another member's, and `mayBeOpen()` is false from now on.
   */
  isConfirmedBy(state: PartitionState, committed: bigint | null): boolean {
    if (committed !== null && committed > this.regained.get(state)!) this.regained.delete(state)
    return this.regained.has(state)
  }
}
