import type { CommitLimits } from '../commits/commit-limits'
import type { PartitionState } from '../partition-state'
import type { Seeks } from '../positions/seeks'
import type { Retries } from '../retries'
import type { RunState } from '../state'

/** Decides whether a handler may get records. Whatever makes an answer no also wakes the consume loop when it ends. */
export class Admission {
  constructor(
    private readonly run: RunState,
    private readonly limits: CommitLimits,
    private readonly seeks: Seeks,
    private readonly retries: Retries,
  ) {}

  /** Whether an idle worker may take any partition. */
  mayWork(): boolean {
    return this.run.membership.mayConsume && this.limits.allowRecordsOrWake()
  }

  mayBeginTurn(state: PartitionState): boolean {
    if (state.buffer.isEmpty || state.awaitsCommit || state.awaitsEvents || this.run.turns.has(state.name)) return false
    return !this.limits.holdsBackOrWake(state) && this.isOpen(state) && this.retries.mayAttemptOrWake(state)
  }

  /** A turn may rely on a yes until `Partition.tellTurn()`, except that it has to watch the lease by the clock. */
  mayContinueTurn(state: PartitionState): boolean {
    return this.limits.allowRecordsOrWake(state) && this.isOpen(state) && !this.seeks.has(state)
  }

  private isOpen(state: PartitionState): boolean {
    return !state.awaitsEvents && !state.cursor.lookup && this.run.isWantedOrWake(state)
  }
}
