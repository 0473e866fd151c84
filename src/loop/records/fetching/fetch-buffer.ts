import type { FetchedPartition } from '../../../cluster/requests'
import { now } from '../../../support/timing'
import type { Slice } from '../../decoding/slices'
import { rejuvenated } from '../../decoding/young-memory'
import type { Partition } from '../../group/partitions'
import type { Service } from '../service'
import { OpenBatch } from './open-batch'

/** The records that one Fetch response contained for one partition. */
interface Chunk {
  readonly fetchOffset: bigint
  /** Its `records` may be empty once they are cut into slices. */
  readonly fetched: FetchedPartition
  readonly bytes: number
  readonly fetchedAt: number
  /** Only if it is decoded ahead. */
  slices?: Slice[] | undefined
}

/** `eachMessage` gets its records from slices of at least this many. */
export const sliceSize = 128

/** The view of a buffer for all code except `Cursor`: it can take records, but not add any or set the fetch offset. */
export type BufferedRecords = Readonly<Omit<FetchBuffer, 'add' | 'backlogSeen'>>

/**
 * The records of one partition fetched but not yet handled. Decoded records take many times more memory than the
 * fetched bytes, which are what `maxBytes` limits. So the records stay encoded until a handler is about to get them.
 */
export class FetchBuffer {
  /** Whether its last records reached the end of the log. Newer ones that a response had no room for change nothing. */
  keepsUp = false
  /** Whether the partition had more records at the broker than the last Fetch returned. Null before any response. */
  hasBacklog: boolean | null = null
  /** When `hasBacklog` last became true, by `now()`. */
  backlogSince = 0
  open: OpenBatch | null = null
  /** The size that the batch in `open` had before it was decoded. */
  openBytes = 0
  waitingBytes = 0
  /** The mean size of the latest records. */
  recordBytes = 0
  /** The most that a Fetch asks for, until its records are handled, reach the log's end, or are passed over. */
  fetchLimit: number | null = null
  private readonly waiting: Chunk[] = []
  /** Where the Fetch responses in `open` begin, and when they came. */
  private arrivals: Pick<Chunk, 'fetchOffset' | 'fetchedAt'>[] = []

  constructor(
    private readonly partition: Partition,
    private readonly service: Service,
    /** The offset at which the partition's next Fetch begins. It is left out while the partition has no position. */
    public fetchOffset = -1n,
  ) {}

  backlogSeen(hasBacklog: boolean): void {
    if (hasBacklog && !this.hasBacklog) this.backlogSince = now()
    this.hasBacklog = hasBacklog
    this.keepsUp ||= !hasBacklog
    // A limited partition is not fetched ahead. At the log's end it would only miss the long poll, and need short ones.
    if (this.isEmpty || !hasBacklog) this.liftLimit()
  }

  liftLimit(): void {
    this.fetchLimit = null
  }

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
    return (open ? this.arrivals.findLast(({ fetchOffset }) => fetchOffset <= open.startOffset) : this.waiting[0])!
      .fetchedAt
  }

  add(fetched: FetchedPartition): void {
    this.waiting.push({ fetchOffset: this.fetchOffset, fetched, bytes: fetched.records.length, fetchedAt: now() })
    this.waitingBytes += fetched.records.length
    this.keepsUp = false
    this.recordBytes = fetched.records.length / Math.max(1, Number(fetched.nextOffset - this.fetchOffset))
    // In a compacted log, a broker may return a batch that ends before the requested offset. The fetch offset then
    // advances by one, because a Fetch at the same offset would return that batch again, for ever.
    this.fetchOffset = fetched.nextOffset > this.fetchOffset ? fetched.nextOffset : this.fetchOffset + 1n
  }

  get hasDecodedAhead(): boolean {
    return this.waiting[0]?.slices !== undefined
  }

  /** Starts to decode the next records before the handler needs them. A decoding error is thrown later, by `take()`. */
  decodeAhead(): void {
    const chunk = this.waiting[0]
    if (!chunk) return
    chunk.slices = this.takeSlices(chunk)
    for (const slice of chunk.slices) slice.decode().catch(() => {})
  }

  /**
   * Returns the partly handled batch, if any. Otherwise opens a new batch. Rejects if the batch's next records
   * cannot be decoded.
   */
  async take(): Promise<OpenBatch> {
    const open = this.open ?? (await this.openNext())
    this.open = open
    if (open.needsSlice) await open.decodeNext()
    return open
  }

  /** The records of several small Fetch responses are merged, up to `maxBytesPerPartition`, to save handler calls. */
  private async openNext(): Promise<OpenBatch> {
    const maxBytes = Math.min(this.service.maxBytesPerPartition, this.service.fetch.maxBytes)
    const chunks: Chunk[] = []
    for (const chunk of this.waiting) {
      if (chunks.length > 0 && this.openBytes + chunk.bytes > maxBytes) break
      chunks.push(chunk)
      this.openBytes += chunk.bytes
    }
    this.waiting.splice(0, chunks.length)
    this.waitingBytes -= this.openBytes
    this.arrivals = chunks.map(({ fetchOffset, fetchedAt }) => ({ fetchOffset, fetchedAt }))
    const { partition, service, startOffset: nextOffset } = this
    const { fetchOffset } = chunks[0]!
    const { highWatermark } = chunks.at(-1)!.fetched
    const slices = chunks.flatMap(chunk => this.takeSlices(chunk))
    const decoded = service.eachMessage ? null : await Promise.all(slices.map(slice => slice.decode()))
    const open = await OpenBatch.of(slices, fetchOffset, { partition, nextOffset, highWatermark })
    open.whole = decoded && service.batchOf(partition, fetchOffset, highWatermark, decoded)
    return open
  }

  closeBatch(): void {
    this.open = null
    this.openBytes = 0
    this.liftLimit()
  }

  /** The chunk keeps no slices, because it is an old object: see `Slice.forget()`. */
  private takeSlices(chunk: Chunk): Slice[] {
    const { service, partition } = this
    const { slices, fetchOffset, fetched } = chunk
    chunk.slices = undefined
    if (slices) return slices
    const minRecords = service.eachMessage ? sliceSize : Number.POSITIVE_INFINITY
    return service.slice(
      partition.topic,
      fetchOffset,
      { ...fetched, records: rejuvenated(fetched.records) },
      minRecords,
    )
  }
}
