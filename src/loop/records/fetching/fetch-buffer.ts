import type { FetchedPartition } from '../../../cluster/requests'
import type { Batch } from '../../../kafkajs/batch'
import { now } from '../../../support/timing'
import type { Partition } from '../../group/partitions'
import type { BatchSummary, Service } from '../service'

/** The records that one Fetch response contained for one partition. */
interface Chunk {
  readonly fetchOffset: bigint
  readonly fetched: FetchedPartition
  readonly fetchedAt: number
  decoded?: Promise<Batch>
}

/** A decoded batch that has been taken from the buffer, and whose records are not all handled yet. */
export interface OpenBatch {
  readonly batch: Batch
  readonly chunks: readonly Chunk[]
  /** The size and offsets of the part of the batch that is not handled yet. */
  rest: BatchSummary
  /** Where the unhandled part begins: the offset after the last handled message, or at first the fetch offset. */
  startOffset: bigint
}

/** The view of a buffer for all code except `Cursor`: it can take records, but not add any or set the fetch offset. */
export type BufferedRecords = Readonly<Omit<FetchBuffer, 'add'>>

/**
 * The records of one partition fetched but not yet handled. Decoded records take many times more memory than the
 * fetched bytes, which are what `maxBytes` limits. So the records stay encoded until a handler is about to get them.
 */
export class FetchBuffer {
  /** Whether the partition had more records at the broker than the last Fetch returned. Null before any response. */
  hasBacklog: boolean | null = null
  open: OpenBatch | null = null
  /** The size that the batch in `open` had before it was decoded. */
  openBytes = 0
  waitingBytes = 0
  private readonly waiting: Chunk[] = []

  constructor(
    private readonly partition: Partition,
    private readonly service: Service,
    /** The offset at which the partition's next Fetch begins. It is left out while the partition has no position. */
    public fetchOffset = -1n,
  ) {}

  get bytes(): number {
    return this.openBytes + this.waitingBytes
  }

  get mayHaveBacklog(): boolean {
    return this.hasBacklog !== false
  }

  get isEmpty(): boolean {
    return this.bytes === 0
  }

  /** False only if the buffer is empty and the last Fetch response showed no further records at the broker. */
  get mayHaveRecords(): boolean {
    return !this.isEmpty || this.mayHaveBacklog
  }

  /** The offset of the first buffered record that is not handled yet; `fetchOffset` if the buffer is empty. */
  get startOffset(): bigint {
    return this.open?.startOffset ?? this.waiting[0]?.fetchOffset ?? this.fetchOffset
  }

  /** When the record at `startOffset` was fetched, by `now()`. The buffer must not be empty. */
  get fetchedAt(): number {
    const { open } = this
    return (open?.chunks.findLast(({ fetchOffset }) => fetchOffset <= open.startOffset) ?? this.waiting[0]!).fetchedAt
  }

  add(fetched: FetchedPartition): void {
    this.waiting.push({ fetchOffset: this.fetchOffset, fetched, fetchedAt: now() })
    this.waitingBytes += fetched.records.length
    // In a compacted log, a broker may return a batch that ends before the requested offset. The fetch offset then
    // advances by one, because a Fetch at the same offset would return that batch again, for ever.
    this.fetchOffset = fetched.nextOffset > this.fetchOffset ? fetched.nextOffset : this.fetchOffset + 1n
  }

  /** Starts to decode the next records before the handler needs them. A decoding error is thrown later, by `take()`. */
  decodeAhead(): void {
    if (this.waiting[0]) this.decode(this.waiting[0]).catch(() => {})
  }

  /**
   * Returns the partly handled batch, if any. Otherwise decodes the next records into a new batch. The records of
   * several small Fetch responses are merged into one batch, up to `maxBytesPerPartition`, to save handler calls.
   */
  async take(): Promise<OpenBatch> {
    if (this.open) return this.open
    const maxBytes = Math.min(this.service.maxBytesPerPartition, this.service.fetch.maxBytes)
    const chunks: Chunk[] = []
    for (const chunk of this.waiting) {
      const { length } = chunk.fetched.records
      if (chunks.length > 0 && this.openBytes + length > maxBytes) break
      chunks.push(chunk)
      this.openBytes += length
    }
    this.waiting.splice(0, chunks.length)
    this.waitingBytes -= this.openBytes
    const startOffset = chunks[0]!.fetchOffset
    const nextOffset = this.startOffset
    const batch = this.service.join(await Promise.all(chunks.map(chunk => this.decode(chunk))))
    const first = batch.firstOffset()
    const rest = {
      partition: this.partition,
      size: batch.messages.length,
      firstOffset: BigInt(first ?? startOffset),
      lastOffset: first === null ? nextOffset - 1n : BigInt(batch.lastOffset()),
      nextOffset,
      highWatermark: chunks.at(-1)!.fetched.highWatermark,
    }
    this.open = { batch, chunks, rest, startOffset }
    return this.open
  }

  closeBatch(): void {
    this.open = null
    this.openBytes = 0
  }

  private decode(chunk: Chunk): Promise<Batch> {
    chunk.decoded ??= this.service.decode(this.partition.topic, chunk.fetchOffset, chunk.fetched)
    return chunk.decoded
  }
}
