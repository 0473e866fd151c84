import { AsyncLocalStorage } from 'node:async_hooks'
import { now, timers } from '../timing'
import type { Commits } from './commits'
import type { PartitionState, RunState } from './state'

/**
 * For this long after a GROUP_JOIN event, outdated seeks from its listeners are detected and ignored (see `duringGroupJoin`).
 * The time is limited because the detection needs an AsyncLocalStorage, which slows every promise on Node 20 while enabled.
 */
const listenerMs = 10_000
// All consumers of a process share one AsyncLocalStorage, because each enabled one slows every promise.
/** Inside a GROUP_JOIN listener, holds the offset up to which each partition had been handled at the time of the event. */
const atGroupJoin = new AsyncLocalStorage<ReadonlyMap<PartitionState, bigint>>()
let disableTimer: NodeJS.Timeout | undefined

/** Implements `consumer.seek()`. A seek stays pending until this member has the partition and no handler is running for it. */
export class Seeks {
  /** The names of the partitions that a GROUP_JOIN listener has sought. The service stores their offsets outside Kafka. */
  readonly soughtAtJoin = new Set<string>()
  private readonly pending = new Map<string, bigint>()
  /** Each partition's `lastTurn` when its last seek was carried out. If that is unchanged, no handler has run since the seek. */
  private readonly appliedAfterTurn = new WeakMap<PartitionState, number>()
  /** By partition name, the target of a seek that was undone by giving up the partition. `roundEnded()` repeats the seek. */
  private readonly undone = new Map<string, bigint>()
  /** For `isTooLate()`: by partition name, when GROUP_JOIN was last emitted while the partition was being revoked. */
  private readonly revokedAtJoin = new Map<string, number>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
  ) {}

  /** Registers a `consumer.seek()` on the partition `name` (`topic-partition`). `update()` carries it out. */
  request(name: string, offset: bigint): void {
    if (atGroupJoin.getStore()) this.soughtAtJoin.add(name)
    if (this.isOvertaken(name, offset) || this.isTooLate(name)) return
    this.pending.set(name, offset)
    const state = this.run.partitions.get(name)
    if (state) this.run.wake(state)
  }

  has({ name }: PartitionState): boolean {
    return this.pending.size > 0 && this.pending.has(name)
  }

  /**
   * Called when the member gives up or loses a partition. Its seek must not stay pending, because another member may consume the
   * partition next. But an eager rebalance often gives the partition straight back, so the seek is kept for `roundEnded()`.
   */
  drop(state: PartitionState): void {
    const { name, position, committed, lastTurn } = state
    // The restart at the committed offset would also undo an earlier seek to before that offset, if no handler has run since.
    const isReplayDue = this.appliedAfterTurn.get(state) === lastTurn && position < committed
    const offset = this.pending.get(name) ?? (isReplayDue ? position : undefined)
    this.pending.delete(name)
    if (offset !== undefined) this.undone.set(name, offset)
  }

  /** Repeats the seeks in `undone` for the partitions that the member has got back. An evicted member repeats none. */
  roundEnded(): void {
    const { partitions, membership } = this.run
    for (const [name, offset] of this.undone)
      if (partitions.has(name) && !this.pending.has(name) && !membership.lastRound?.afterLoss)
        this.pending.set(name, offset)
    this.undone.clear()
  }

  update(state: PartitionState): void {
    const { name, partition } = state
    const offset = this.pending.get(name)
    if (offset === undefined || partition.phase === 'gone') return
    if (state.lookup === 'committed' || this.run.turns.has(name)) return
    this.pending.delete(name)
    state.moveTo(offset)
    state.stored = offset
    state.retryAt = 0
    this.appliedAfterTurn.set(state, state.lastTurn)
    state.lookup = offset < 0n ? this.lookupFor(state, offset) : null
    if (offset >= 0n) this.commits.moved(state)
  }

  /**
   * Which offset to look up for a seek to -1 (in Kafka: "latest") or -2 ("earliest"). As in stock kafkajs, `fromBeginning` and
   * `autoCommit` decide. Services seek to -1 when they have no stored offset, so "latest" could make them skip records.
   */
  private lookupFor({ topic }: PartitionState, offset: bigint): PartitionState['lookup'] {
    const { service } = this.run
    if (service.fromBeginning(topic)) return 'earliest'
    if (service.autoCommit) return 'latest'
    return offset === -1n ? 'zero' : 'earliest'
  }

  /**
   * Calls `emit`, which emits GROUP_JOIN, in an async context that lets `request()` recognise the seeks of the event's listeners.
   * A service that keeps offsets in its own database reads them in such a listener, and seeks to them. With stock kafkajs that is
   * harmless, because all handlers have stopped for the rebalance. Here, handlers keep running: the listener may read
   * offset 100, and seek when the handler is at 120. That seek would repeat 20 records, so `request()` ignores it.
   *
   * @param isFirst true for the first GROUP_JOIN of a run. No handler has run yet, so none of its seeks is ignored.
   */
  duringGroupJoin(emit: () => void, isFirst: boolean): void {
    const kept = isFirst ? [] : [...this.run.partitions.values()].filter(({ lookup }) => lookup !== 'committed')
    // The context slows promises. It is needed only for kept partitions, and without `autoCommit` for `soughtAtJoin`.
    if (kept.length === 0 && this.run.service.autoCommit) {
      emit()
      return
    }
    for (const { name, partition } of kept) if (partition.phase === 'draining') this.revokedAtJoin.set(name, now())
    timers.clearTimeout(disableTimer)
    disableTimer = timers.setTimeout(() => atGroupJoin.disable(), listenerMs).unref()
    atGroupJoin.run(new Map(kept.map(state => [state, state.stored])), emit)
  }

  /**
   * Whether the member has given up the partition since a recent GROUP_JOIN event. A seek on that partition probably comes from
   * a slow listener of the event. If it were not ignored, it would stay pending, and rewind the partition when it comes back.
   */
  private isTooLate(name: string): boolean {
    return !this.run.partitions.has(name) && now() - (this.revokedAtJoin.get(name) ?? -Infinity) < listenerMs
  }

  /** Whether this seek comes from a GROUP_JOIN listener, and would only repeat records handled since that event. */
  private isOvertaken(name: string, offset: bigint): boolean {
    const state = this.run.partitions.get(name)
    const atEvent = state && atGroupJoin.getStore()?.get(state)
    if (!state || atEvent === undefined || this.has(state)) return false
    return offset >= atEvent && offset <= (this.run.turns.get(name)?.callEndOffset ?? state.position)
  }
}
