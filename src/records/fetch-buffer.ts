import type { FetchedPartition } from '../cluster/requests'
import type { Partition } from '../group/partitions'
import type { Batch, BatchSummary, Service } from './service'

/** One partition's part of one Fetch response. */
interface Chunk {
  readonly fetchOffset: bigint
  readonly fetched: FetchedPartition
  decoded?: Promise<Batch>
}

/** A batch that has been taken for a handler. */
export interface OpenBatch {
  readonly batch: Batch
  /** How many of its messages `eachMessage` has handled. */
  handled: number
  /** The part that is not handled yet, and the position before it. */
  rest: BatchSummary
  startOffset: bigint
}

/**
 * The records of one partition that are fetched and not yet handled. They stay encoded until a handler is about to get them,
 * so that the memory they take is what `maxBytes` counts.
 */
export class FetchBuffer {
  /** Whether the broker had more records than it sent. Null before the first response. */
  hasBacklog: boolean | null = null
  open: OpenBatch | null = null
  /** Encoded sizes: of the open batch, and of the records behind it. */
  openBytes = 0
  waitingBytes = 0
  private readonly waiting: Chunk[] = []

  constructor(
    private readonly partition: Partition,
    private readonly service: Service,
    /** Where the next Fetch begins; negative while that is unknown. */
    public fetchOffset: bigint,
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

  /** The offset at which the handler goes on. */
  get startOffset(): bigint {
    return this.open?.startOffset ?? this.waiting[0]?.fetchOffset ?? this.fetchOffset
  }

  add(fetched: FetchedPartition): void {
    this.waiting.push({ fetchOffset: this.fetchOffset, fetched })
    this.waitingBytes += fetched.records.length
    // Always forward: a broker may send a batch that ends before the requested offset, where compaction has left a gap.
    this.fetchOffset = fetched.nextOffset > this.fetchOffset ? fetched.nextOffset : this.fetchOffset + 1n
  }

  /** Decodes the next records while a handler works on others. A decoding error is thrown later, by `take()`. */
  decodeAhead(): void {
    if (this.waiting[0]) this.decode(this.waiting[0]).catch(() => {})
  }

  /** Returns the open batch, or opens the next. Responses are merged up to one Fetch's size, to save handler calls. */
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
    this.open = { batch, handled: 0, rest, startOffset }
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
