import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'

/** A partition with a backlog may overtake older records once it has had no turn for this long. */
export const standstillMs = 2000

/** A waiting partition, and its buffer as of the last `set()`. */
interface Entry {
  readonly state: PartitionState
  readonly fetchedAt: number
  readonly decodedBytes: number
}

const byLastTurn = ({ state: a }: Entry, { state: b }: Entry) => a.lastTurn - b.lastTurn || a.index - b.index

/**
 * The partitions that have records and wait for a worker.
 *
 * With `eachBatch`, the least recently served partition comes first, so each gets one batch per round, as in kafkajs.
 * The turns of `eachMessage` are limited by time, and that order would let a partition fall behind if it has more or
 * slower records. So `eachMessage` gets the records in the order of their fetch. For up to half of the time, the least
 * recently served partition *overtakes*: one without a backlog, or else one that has stood still for `standstillMs`.
 *
 * Decoded records need much more memory than encoded ones. With `eachMessage`, a worker may switch partitions in
 * mid-batch, so decoded batches pile up. Once their total size before decoding exceeds `maxBytes`, workers take only
 * partitions whose batch is already decoded, or whose buffer is small.
 */
export class WaitingPartitions {
  private readonly entries = new Map<PartitionState, Entry>()
  private readonly oldest = new SortedList((a, b) => a.fetchedAt - b.fetchedAt || byLastTurn(a, b))
  private readonly leastServed = new SortedList(byLastTurn)
  private decodedBytes = 0
  private smallBytes = 0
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
    if (!this.hasTimedTurns) return this.first(this.leastServed)
    return (this.overtakenMs <= 0 && this.overtaker) || this.first(this.oldest)
  }

  private get overtaker(): PartitionState | undefined {
    const quiet = this.first(this.leastServed, ({ buffer }) => !buffer.hasBacklog)
    if (quiet) return quiet
    const longest = this.first(this.leastServed)
    return longest && now() - longest.turnEndedAt >= standstillMs ? longest : undefined
  }

  private first({ entries }: SortedList, fits?: (state: PartitionState) => boolean): PartitionState | undefined {
    const mayDecode = this.decodedBytes <= this.maxBytes
    for (const { state } of entries)
      if ((mayDecode || state.buffer.open || state.buffer.bytes <= this.smallBytes) && (!fits || fits(state)))
        return state
    return undefined
  }

  /** Removes the partition that `next` has named. Returns a function to call at the end of its turn. */
  take(state: PartitionState): () => void {
    const overtakes = state !== this.first(this.oldest)
    // Time that no partition has used to overtake is not saved up.
    if (!overtakes) this.overtakenMs = Math.max(0, this.overtakenMs)
    this.delete(state)
    const startedAt = now()
    return () => {
      state.turnEndedAt = now()
      this.overtakenMs += (overtakes ? 1 : -1) * (now() - Math.max(startedAt, this.contendedSince))
    }
  }

  /** Adds the partition, or takes note of a change in its buffer. `partitionCount` is how many the member has. */
  set(state: PartitionState, partitionCount: number): void {
    const { fetchedAt, openBytes: decodedBytes } = state.buffer
    this.smallBytes = this.maxBytes / 4 / partitionCount
    const old = this.entries.get(state)
    if (old && old.fetchedAt === fetchedAt && old.decodedBytes === decodedBytes) return
    if (this.isEmpty) {
      this.contendedSince = now()
      this.overtakenMs = 0
    }
    this.delete(state)
    const entry = { state, fetchedAt, decodedBytes }
    this.entries.set(state, entry)
    this.oldest.add(entry)
    this.leastServed.add(entry)
    this.decodedBytes += decodedBytes
  }

  delete(state: PartitionState): void {
    const entry = this.entries.get(state)
    if (!entry) return
    this.entries.delete(state)
    this.oldest.delete(entry)
    this.leastServed.delete(entry)
    this.decodedBytes -= entry.decodedBytes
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
