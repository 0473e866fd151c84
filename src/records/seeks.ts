import { AsyncLocalStorage } from 'node:async_hooks'
import { now } from '../timing'
import type { Commits } from './commits'
import type { PartitionState, RunState } from './state'

/** How long after GROUP_JOIN its listeners' seeks are recognised. Tracking async context slows every promise on Node 20. */
const listenerMs = 10_000
/**
 * Within a GROUP_JOIN listener: each partition's `stored` offset at the event. All consumers of a process share it, because
 * each enabled AsyncLocalStorage adds to the cost of every promise.
 */
const atGroupJoin = new AsyncLocalStorage<ReadonlyMap<PartitionState, bigint>>()
let disableTimer: NodeJS.Timeout | undefined

/** `consumer.seek()`. A seek takes effect when its partition is this member's and no handler runs for it. */
export class Seeks {
  /** Whether the service has called `seek()` during this run. */
  wereUsed = false
  private readonly pending = new Map<string, bigint>()
  /** The offset of the last seek that each partition has carried out. */
  private readonly applied = new WeakMap<PartitionState, bigint>()
  /** Seeks that a release since the last round has undone, by partition name: see `drop`. */
  private readonly undone = new Map<string, bigint>()
  /** When each partition was last revoked but still held at a GROUP_JOIN. */
  private readonly revokedAtJoin = new Map<string, number>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
  ) {}

  /** @param offset -1 and -2 stand for the default offset */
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
   * Where a seek to -1 or -2 leads. Not a bug: with stock kafkajs both mean the default offset, or offset 0 without
   * `autoCommit`, and services store -1 for "nothing yet".
   */
  private lookupFor({ topic }: PartitionState, offset: bigint): PartitionState['lookup'] {
    const { service } = this.run
    if (service.fromBeginning(topic)) return 'earliest'
    if (service.autoCommit) return 'latest'
    return offset === -1n ? 'zero' : 'earliest'
  }

  /**
   * Emits GROUP_JOIN. A service that stores its own offsets seeks to them at this event. With stock kafkajs no handler runs then.
   * Here kept partitions go on, so the stored offset is old by the time of the seek, which would repeat records.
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

  /** Whether the partition was released since a recent GROUP_JOIN. A listener's seek would rewind it when it comes back. */
  private isTooLate(name: string): boolean {
    return !this.run.partitions.has(name) && now() - (this.revokedAtJoin.get(name) ?? -Infinity) < listenerMs
  }

  /** Whether a GROUP_JOIN listener seeks to an offset that the partition has passed only since the event. */
  private isOvertaken(name: string, offset: bigint): boolean {
    const state = this.run.partitions.get(name)
    const atEvent = state && atGroupJoin.getStore()?.get(state)
    if (!state || atEvent === undefined || this.has(state)) return false
    return offset >= atEvent && offset <= (this.run.turns.get(name)?.callEndOffset ?? state.position)
  }
}
