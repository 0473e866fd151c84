import type { PartitionState } from '../partition-state'

const byLastTurn = (a: PartitionState, b: PartitionState) => a.lastTurn - b.lastTurn || a.index - b.index

/**
 * The partitions that have records and wait for a worker, least recently served first.
 *
 * Decoded records need much more memory than encoded ones. With `eachMessage`, a worker may switch partitions in
 * mid-batch, so decoded batches pile up. Once their total size before decoding exceeds `maxBytes`, workers take only
 * `cheap` partitions: those whose batch is already decoded, or whose buffer is small.
 */
export class WaitingPartitions {
  private readonly cheap: PartitionState[] = []
  private readonly costly: PartitionState[] = []
  private readonly entries = new Map<PartitionState, { queue: PartitionState[]; decodedBytes: number }>()
  private decodedBytes = 0

  constructor(private readonly maxBytes: number) {}

  get next(): PartitionState | undefined {
    const cheap = this.cheap[0]
    const costly = this.decodedBytes <= this.maxBytes ? this.costly[0] : undefined
    return costly && !(cheap && byLastTurn(cheap, costly) < 0) ? costly : cheap
  }

  /** Adds the partition, or takes note of a change in its buffer. `partitionCount` is how many the member has. */
  set(state: PartitionState, partitionCount: number): void {
    const { open, bytes, openBytes } = state.buffer
    const queue = open || bytes * partitionCount <= this.maxBytes / 4 ? this.cheap : this.costly
    const entry = this.entries.get(state)
    if (entry?.queue === queue && entry.decodedBytes === openBytes) return
    this.delete(state)
    queue.splice(placeOf(state, queue), 0, state)
    this.entries.set(state, { queue, decodedBytes: openBytes })
    this.decodedBytes += openBytes
  }

  delete(state: PartitionState): void {
    const entry = this.entries.get(state)
    if (!entry) return
    // Unlike `splice()`, `shift()` does not copy the rest of the queue.
    if (entry.queue[0] === state) entry.queue.shift()
    else entry.queue.splice(placeOf(state, entry.queue), 1)
    this.entries.delete(state)
    this.decodedBytes -= entry.decodedBytes
  }
}

/** Binary search for the index that the partition has, or would have, in a sorted queue. */
function placeOf(state: PartitionState, queue: readonly PartitionState[]): number {
  let low = 0
  let high = queue.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (byLastTurn(queue[middle]!, state) < 0) low = middle + 1
    else high = middle
  }
  return low
}
