import { AsyncLocalStorage } from 'node:async_hooks'
import { now } from '../timing'
import type { Commits } from './commits'
import type { PartitionState, RunState } from './state'

/**
 * For this long after a GROUP_JOIN event, a `seek()` is recognised as coming from a listener of that event. The time is
 * limited because the recognition needs an AsyncLocalStorage, which slows every promise on Node 20 while it is enabled.
 */
const listenerMs = 10_000
/**
 * Has a value only in the async context of a GROUP_JOIN listener: each partition's `PartitionState.stored` offset at the
 * time of the event. All consumers of a process share this one instance, because each enabled AsyncLocalStorage adds to the
 * cost of every promise.
 */
const atGroupJoin = new AsyncLocalStorage<ReadonlyMap<PartitionState, bigint>>()
let disableTimer: NodeJS.Timeout | undefined

/**
 * Implements `consumer.seek()`. A seek stays pending until this member holds the partition and no handler is running for it.
 */
export class Seeks {
  /** Whether the service has called `seek()` during this run. */
  wereUsed = false
  private readonly pending = new Map<string, bigint>()
  /** The offset of the last seek that each partition has carried out. */
  private readonly applied = new WeakMap<PartitionState, bigint>()
  /** Seeks that a release since the last round has undone, by partition name: see `drop`. */
  private readonly undone = new Map<string, bigint>()
  /** By partition name, the time of the last GROUP_JOIN event at which the partition was draining (revoked but still held). */
  private readonly revokedAtJoin = new Map<string, number>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
  ) {}

  /**
   * Registers a call of `consumer.seek()`, which `update()` carries out.
   *
   * @param name the partition, as `topic-partition`
   * @param offset the target; for the special values -1 and -2 see `lookupFor`
   */
  request(name: string, offset: bigint): void {
    this.wereUsed = true
    if (this.isOvertaken(name, offset) || this.isTooLate(name)) return
    this.pending.set(name, offset)
    this.run.wake()
  }

  has({ name }: PartitionState): boolean {
    return this.pending.size > 0 && this.pending.has(name)
  }

  /**
   * Called when the member has released or lost a partition. Its pending seek is dropped, because other members may read on.
   * A seek to before the committed offset that has delivered no record yet is remembered until the round ends. Otherwise
   * an eager rebalance, which restarts the partition at its committed offset, would cancel that replay.
   */
  drop(state: PartitionState): void {
    const { name, position, committed } = state
    this.pending.delete(name)
    if (this.applied.get(state) === position && position < committed) this.undone.set(name, position)
  }

  /** Repeats the remembered seeks of partitions that this member has got back, unless it lost its membership meanwhile. */
  roundEnded(): void {
    const { partitions, membership } = this.run
    for (const [name, offset] of this.undone)
      if (partitions.has(name) && !this.pending.has(name) && !membership.lastRound?.afterLoss)
        this.pending.set(name, offset)
    this.undone.clear()
  }

  update(): void {
    const { partitions, turns } = this.run
    for (const [name, offset] of this.pending) {
      const state = partitions.get(name)
      if (!state || state.lookup === 'committed' || turns.has(name)) continue
      this.pending.delete(name)
      state.moveTo(offset)
      state.stored = offset
      state.retryAt = 0
      if (offset < 0n) state.lookup = this.lookupFor(state, offset)
      else {
        state.lookup = null
        this.applied.set(state, offset)
        this.commits.moved(state)
      }
    }
  }

  /**
   * Which offset to look up for a seek to -1 or -2. In Kafka these mean "latest" and "earliest", but stock kafkajs does not
   * treat them so. With `autoCommit` it goes to the default offset, which `fromBeginning` selects, and without `autoCommit`
   * to offset 0. This method follows stock on purpose: services seek to -1 for "nothing stored yet", and would skip records
   * if that always meant "latest".
   */
  private lookupFor({ topic }: PartitionState, offset: bigint): PartitionState['lookup'] {
    const { service } = this.run
    if (service.fromBeginning(topic)) return 'earliest'
    if (service.autoCommit) return 'latest'
    return offset === -1n ? 'zero' : 'earliest'
  }

  /**
   * Calls `emit`, which emits GROUP_JOIN, in an async context that lets `request()` recognise the seeks of the event's
   * listeners. A service that keeps offsets in its own database reads them in such a listener, and seeks to them. With
   * stock kafkajs that is harmless, because all handlers have stopped for the rebalance. With this package, kept partitions
   * are handled on: the listener may read offset 100, and seek when the handler is at 120. That seek would repeat 20
   * records, so `request()` ignores it.
   */
  duringGroupJoin(emit: () => void): void {
    const kept = [...this.run.partitions.values()].filter(({ lookup }) => lookup !== 'committed')
    if (kept.length === 0) {
      emit()
      return
    }
    for (const { name, partition } of kept) if (partition.phase === 'draining') this.revokedAtJoin.set(name, now())
    clearTimeout(disableTimer)
    disableTimer = setTimeout(() => atGroupJoin.disable(), listenerMs).unref()
    atGroupJoin.run(new Map(kept.map(state => [state, state.stored])), emit)
  }

  /**
   * Whether the member has released the partition since a recent GROUP_JOIN event that still listed it. A seek for it then
   * probably comes from a slow listener of that event, and is ignored. Otherwise the seek would stay pending, and rewind
   * the partition whenever it is assigned to this member again.
   */
  private isTooLate(name: string): boolean {
    return !this.run.partitions.has(name) && now() - (this.revokedAtJoin.get(name) ?? -Infinity) < listenerMs
  }

  /**
   * Whether this seek comes from a GROUP_JOIN listener, and its target lies between the partition's offset at that event
   * and the offset that the handler has reached since. Such a seek is ignored, because it would only repeat records.
   */
  private isOvertaken(name: string, offset: bigint): boolean {
    const state = this.run.partitions.get(name)
    const atEvent = state && atGroupJoin.getStore()?.get(state)
    if (!state || atEvent === undefined || this.has(state)) return false
    return offset >= atEvent && offset <= (this.run.turns.get(name)?.callEndOffset ?? state.position)
  }
}
