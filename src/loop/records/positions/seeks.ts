import type { AssignedCalls } from '../../group/assigned-calls'
import type { Callbacks } from '../../group/callbacks'
import type { Partition } from '../../group/partitions'
import type { Commits } from '../commits/commits'
import { noOffset } from '../commits/committed-offset'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import type { Starts } from './starts'

/**
 * Implements `consumer.seek()`. A seek stays pending until this member owns the partition, has read its committed
 * offset, and is not running its handler.
 */
export class Seeks {
  /** True once the service has called `seek()` in this run. */
  wasCalled = false
  /** The names of the partitions for which `seek()` was called since `Rewinds` last cleared this set. */
  readonly recent = new Set<string>()
  private readonly pending = new Map<string, bigint>()
  /**
   * Each partition's last applied seek. `afterTurn` is the partition's `lastTurn` at that time. If the two are still
   * equal, the handler has not run since the seek.
   */
  private readonly applied = new WeakMap<PartitionState, { offset: bigint; afterTurn: number }>()
  /**
   * By partition name, the target of a seek that had not taken effect when the member gave up or lost the partition.
   * `roundEnded()` repeats the seek if the member gets the partition straight back.
   */
  private readonly undone = new Map<string, bigint>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly starts: Starts,
    private readonly assignedCalls: Pick<AssignedCalls, 'earlierCall'>,
    private readonly callbacks: Pick<Callbacks, 'hasOnPartitionsAssigned'>,
  ) {}

  /** Registers a `consumer.seek()` on the partition `name` (`topic-partition`). `update()` carries it out. */
  request(name: string, offset: bigint): void {
    // Ignore a seek from an `onPartitionsAssigned` that still runs after its partition was given up. The seek would
    // stay pending until the partition comes back, maybe much later, and then undo the progress of other members.
    if (!this.run.partitions.has(name) && this.assignedCalls.earlierCall(name)) {
      const message = `A seek on ${name} was ignored: the member has given the partition up while its onPartitionsAssigned still runs`
      this.run.reporter.warnOnce('seek-ignored', { offset: String(offset) }, message)
      return
    }
    this.wasCalled = true
    this.recent.add(name)
    this.pending.set(name, offset)
    const state = this.run.partitions.get(name)
    if (!state || this.run.isStopped) return
    // A GROUP_JOIN listener that seeks does so again after each rebalance. `onPartitionsAssigned` is not called again
    // for a partition that stays, so a rewind has to go back to this seek by itself.
    if (state.partition.phase === 'waiting' && this.callbacks.hasOnPartitionsAssigned)
      state.committed.soughtAtAssignment()
    state.isHeldBack = false
    this.run.wake(state)
  }

  has({ name }: PartitionState): boolean {
    return this.pending.size > 0 && this.pending.has(name)
  }

  /**
   * Called when the member gives up or loses a partition. The partition's seek must not stay pending, because another
   * member may get the partition next. But an eager rebalance often gives the partition straight back, so the seek is
   * saved in `undone` until the end of the rebalance round.
   */
  drop(state: PartitionState): void {
    const offset = this.pending.get(state.name) ?? this.dueReplay(state)
    this.pending.delete(state.name)
    if (offset !== undefined) this.undone.set(state.name, offset)
  }

  /**
   * The target of the last applied seek, if it lies before the committed offset and the handler has not run since.
   * Starting again at the committed offset would undo such a seek.
   */
  private dueReplay(state: PartitionState): bigint | undefined {
    const applied = this.applied.get(state)
    if (applied?.afterTurn !== state.lastTurn) return undefined
    const target = state.cursor.position ?? applied.offset
    // If the group has no committed offset, only a seek to -2 whose offset has yet to be looked up is below `noOffset`.
    return target < (state.committed.offset ?? noOffset) ? target : undefined
  }

  /** Called after each rebalance round, with the partitions that the member has gained in that round. */
  roundEnded(gained: readonly Partition[]): void {
    this.repeatUndone()
    for (const { name } of gained) {
      const state = this.run.partitions.get(name)!
      state.isHeldBack = this.shouldHoldBack(state)
    }
  }

  /**
   * Repeats the seeks in `undone` for the partitions that the member has got back, unless it had lost its membership.
   */
  private repeatUndone(): void {
    const { partitions, membership } = this.run
    for (const [name, offset] of this.undone)
      if (partitions.has(name) && !this.pending.has(name) && !membership.lastRound?.afterLoss)
        this.pending.set(name, offset)
    this.undone.clear()
  }

  /**
   * Whether a gained partition is left untouched for its next owner. A member that is stopping or handing over can
   * still gain partitions, at a time when a kafkajs consumer would have left the group. A pending seek for such a
   * partition may be days old. Applying the seek would repeat or skip records, and reading without the seek could skip
   * records of a service that stores its own offsets. If the service seeks again during the hand-over, the partition is
   * read after all. Until then it is not even fetched, as its records would fill the buffers and starve the others.
   */
  private shouldHoldBack(state: PartitionState): boolean {
    return this.run.isStopped || (this.run.membership.handOver === 'leaving' && this.has(state))
  }

  update(state: PartitionState): void {
    const { name, partition } = state
    const offset = this.pending.get(name)
    if (offset === undefined || partition.phase === 'gone' || state.isHeldBack) return
    if (!state.cursor.takesSeek || this.run.turns.has(name)) return
    this.apply(state, offset)
  }

  /**
   * Called before the last commit of a partition that the member gives up. With `autoCommit`, kafkajs commits the
   * offset of a seek before it reads a record. So a pending seek is applied now, for the next owner to start there,
   * even if `onPartitionsAssigned` has not succeeded.
   */
  releasing(state: PartitionState): void {
    const { service } = this.run
    const offset = this.pending.get(state.name)
    if (offset === undefined || !service.autoCommit || state.isHeldBack) return
    const target = this.starts.targetOfLastSeek(state, offset)
    if (target !== null) this.apply(state, target)
  }

  private apply(state: PartitionState, offset: bigint): void {
    const recordsToFetch = this.recordsToFetch(state, offset)
    this.pending.delete(state.name)
    this.applied.set(state, { offset, afterTurn: state.lastTurn })
    state.committed.sought()
    state.cursor.sought(this.starts.targetOfSeek(state, offset), recordsToFetch)
    state.backoff.retryAt = 0
    if (state.cursor.position !== null) this.commits.moved(state)
  }

  /**
   * An `eachMessage` that keeps pausing and seeking, as in a delay topic, discards most of each Fetch. So the next gets
   * about twice the records between its last two seeks. `eachBatch` would notice that, and `minBytes` might not be reached.
   */
  private recordsToFetch(state: PartitionState, offset: bigint): number | undefined {
    const { service } = this.run
    const last = this.applied.get(state)?.offset ?? -1n
    const isHabit = last >= 0n && last <= offset && service.isPaused(state.partition)
    return isHabit && service.eachMessage && service.fetch.minBytes <= 1 ? 2 * Number(offset - last) + 1 : undefined
  }
}
