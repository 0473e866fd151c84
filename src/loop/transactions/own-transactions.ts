import { maxBackoffMs } from '../../cluster/failures'
import type { Round } from '../../report/reporter'
import { now } from '../../support/timing'
import type { Group } from '../group/group'
import type { PartitionState } from '../records/partition-state'
import { markerMs } from '../records/positions/rewinds'

/**
 * Reading starts at an offset that no transaction can change any more (KIP-447), so a new owner waits for a pending
 * transaction. This class finds the exception: a member that gets a partition straight back, as in an eager rebalance,
 * must not wait for its own transaction, because the service may keep that open until further records come. The
 * consume loop sees neither `commit()` nor `abort()`, so such a transaction gets only `markerMs`, as in a rewind.
 */
export class OwnTransactions {
  /** The last record that a handler got, for the partitions that have come straight back. */
  private readonly regained = new WeakMap<PartitionState, bigint>()
  private readonly callSeenUntil = new WeakMap<PartitionState, number>()
  private isFirstRound = true

  /** @param givenUp outlasts the run, because a transaction may stay open across `stop()` or a CRASH */
  constructor(private readonly givenUp: Group['givenUp']) {}

  drop(state: PartitionState, { generation, plan }: Round): void {
    const last = state.committed.lastDelivered ?? this.regained.get(state)
    if (last !== undefined) this.givenUp.set(state.name, { last, generation, wasAlone: plan?.members === 1 })
  }

  roundEnded(states: ReadonlyMap<string, PartitionState>, round: Round): void {
    for (const [name, { last, generation, wasAlone }] of this.givenUp) {
      const state = states.get(name)
      // A round that this member has missed may have given the partition to another. But a group whose only member
      // leaves has a generation without members, so a lone member may be two generations on.
      const rounds = wasAlone && round.plan?.members === 1 ? 2 : 1
      const isNext = generation <= round.generation && round.generation <= generation + rounds
      const mayHaveMissedRounds = this.isFirstRound || round.afterLoss
      if (state && (isNext || !mayHaveMissedRounds)) this.regained.set(state, last)
    }
    this.givenUp.clear()
    this.isFirstRound = false
  }

  /** Whether a pending transaction may be the service's own open one. A call that still runs may yet commit it. */
  mayBeOpen(state: PartitionState, isCallRunning: boolean): boolean {
    if (isCallRunning) this.callSeenUntil.set(state, now() + maxBackoffMs)
    return this.regained.has(state) && now() - (this.callSeenUntil.get(state) ?? state.assignedAt) >= markerMs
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
