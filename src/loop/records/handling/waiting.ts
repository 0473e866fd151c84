import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { RetryRank } from '../retries'

/** A partition with a backlog may overtake older records once it has had no turn for this long. */
export const standstillMs = 2000

/** A waiting partition, and its buffer as of the last `set()`. */
interface Entry {
  readonly state: PartitionState
  /** Its place in the queue. The lowest comes first. */
  readonly place: number
  readonly decodedBytes: number
  readonly retry: RetryRank
}

const byLastTurn = ({ state: a }: Entry, { state: b }: Entry) => a.lastTurn - b.lastTurn || a.index - b.index

/**
 * The partitions that have records and wait for a worker. They stand in a queue, and for up to half of the time, one
 * that cannot wait *overtakes*: a retry, before any other.
 *
 * With `eachBatch`, a partition goes to the back when it has had its turn, so each gets one batch per round, as in
 * kafkajs. One that keeps up moves forward while it has no records, whereas a backlog queues only when it is fetched.
 *
 * The turns of `eachMessage` are limited by time, and that order would let a partition fall behind if it has more or
 * slower records. So it gets the records in the order of their fetch, and the least recently served partition may
 * overtake too: one that keeps up, or else one that has stood still for `standstillMs`.
 *
 * Decoded records need much more memory than encoded ones. With `eachMessage`, a worker may switch partitions in
 * mid-batch, so decoded batches pile up. Once their total size before decoding exceeds `maxBytes`, workers take only
 * partitions whose batch is already decoded, or whose buffer is small.
 */
export class WaitingPartitions {
  private readonly entries = new Map<PartitionState, Entry>()
  private readonly queue = new SortedList((a, b) => a.place - b.place || byLastTurn(a, b))
  /** Those that may overtake. */
  private readonly hurried = new SortedList(
    (a, b) => Number(b.retry === 'first') - Number(a.retry === 'first') || byLastTurn(a, b),
  )
  private decodedBytes = 0
  private smallBytes = 0
  /** The highest `lastTurn` so far. */
  private latestTurn = 0
  /** Since when some partition has always been waiting. Earlier time was taken from nobody, and so is not counted. */
  private contendedSince = 0
  /** How much longer the overtaking turns have taken than the others. No partition overtakes while this is positive. */
  private overtakenMs = 0

  constructor(
    private readonly maxBytes: number,
    private readonly hasTimedTurns: boolean,
  ) {}

  get isEmpty(): boolean {
    return this.entries.size === 0
  }

  get next(): PartitionState | undefined {
    return (this.overtakenMs <= 0 && this.overtaker) || this.first(this.queue)
  }

  private get overtaker(): PartitionState | undefined {
    const urgent = this.first(this.hurried, ({ state, retry }) => retry === 'first' || state.buffer.keepsUp)
    if (urgent) return urgent
    const longest = this.first(this.hurried)
    return longest && now() - longest.turnEndedAt >= standstillMs ? longest : undefined
  }

  private first({ entries }: SortedList, fits?: (entry: Entry) => boolean): PartitionState | undefined {
    const mayDecode = this.decodedBytes <= this.maxBytes
    for (const entry of entries) {
      const { buffer } = entry.state
      const isAllowed = mayDecode || buffer.open || buffer.bytes <= this.smallBytes || entry.retry === 'first'
      if (isAllowed && (!fits || fits(entry))) return entry.state
    }
    return undefined
  }

  /** Removes the partition that `next` has named. Returns a function to call at the end of its turn. */
  take(state: PartitionState): () => void {
    const overtakes = state !== this.first(this.queue)
    // Time that no partition has used to overtake is not saved up.
    if (!overtakes) this.overtakenMs = Math.max(0, this.overtakenMs)
    this.delete(state)
    const startedAt = now()
    return () => {
      state.turnEndedAt = now()
      this.latestTurn = Math.max(this.latestTurn, state.lastTurn)
      this.overtakenMs += (overtakes ? 1 : -1) * (now() - Math.max(startedAt, this.contendedSince))
    }
  }

  /** Adds the partition, or takes note of a change in its buffer. `partitionCount` is how many the member has. */
  set(state: PartitionState, partitionCount: number, retry?: RetryRank): void {
    const { fetchedAt, keepsUp, openBytes: decodedBytes } = state.buffer
    this.smallBytes = this.maxBytes / 4 / partitionCount
    const old = this.entries.get(state)
    this.latestTurn = Math.max(this.latestTurn, state.lastTurn)
    const placeByTurns = old?.place ?? (keepsUp && !retry ? state.lastTurn : this.latestTurn + 0.5)
    const place = this.hasTimedTurns ? fetchedAt : placeByTurns
    if (old && old.place === place && old.decodedBytes === decodedBytes && old.retry === retry) return
    if (this.isEmpty) {
      this.contendedSince = now()
      this.overtakenMs = 0
    }
    this.delete(state)
    const entry = { state, place, decodedBytes, retry }
    this.entries.set(state, entry)
    this.queue.add(entry)
    if (this.mayOvertake(entry)) this.hurried.add(entry)
    this.decodedBytes += decodedBytes
  }

  delete(state: PartitionState): void {
    const entry = this.entries.get(state)
    if (!entry) return
    this.entries.delete(state)
    this.queue.delete(entry)
    if (this.mayOvertake(entry)) this.hurried.delete(entry)
    this.decodedBytes -= entry.decodedBytes
  }

  private mayOvertake({ retry }: Entry): boolean {
    return retry ? retry === 'first' : this.hasTimedTurns
  }
}

class SortedList {
  readonly entries: Entry[] = []

  constructor(private readonly compare: (a: Entry, b: Entry) => number) {}

  add(entry: Entry): void {
    this.entries.splice(this.placeOf(entry), 0, entry)
  }

  delete(entry: Entry): void {
    // Unlike `splice()`, `shift()` does not copy the rest of the list.
    if (this.entries[0] === entry) this.entries.shift()
    else this.entries.splice(this.placeOf(entry), 1)
  }

  /** Binary search for the index that the entry has, or would have. */
  private placeOf(entry: Entry): number {
    let low = 0
    let high = this.entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.compare(this.entries[middle]!, entry) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
