import { countWhile } from '../../support/count-while'
import { encode, int8, int16, int32, int64, raw } from './codec'

const recordBatch = {
  base: int64,
  length: int32,
  leaderEpoch: int32,
  magic: int8,
  crc: int32,
  attributes: int16,
  lastOffsetDelta: int32,
  timestamp: int64,
  maxTimestamp: int64,
  producer: int64,
  producerEpoch: int16,
  sequence: int32,
  records: [raw],
}
const [transactional, control] = [0x10, 0x20]
const noHeaders = Buffer.of(0)

export interface BatchOptions {
  size?: number | undefined
  producer?: number | undefined
  marker?: 'commit' | 'abort' | undefined
}

export interface Batch extends BatchOptions {
  base: number
  count: number
  offsets: number[]
  at: number
  timestamp: number
  /** The epoch of the leader that wrote the batch. */
  epoch: number
  bytes?: Buffer | null
}

export class Log {
  /** Batches, in order. Each spans `count` offsets from `base`. Its `offsets` are those that compaction has left. */
  batches: Batch[] = []
  start = 0
  end = 0
  /** The highest end that the log has had before a truncation; -1 if there was none. */
  formerEnd = -1
  /** The leader epoch: each election raises it. */
  epoch = 0
  /** The first offset of each open transaction, by producer id. */
  readonly open = new Map<number, number>()
  readonly aborted: { producer: number; first: number; last: number }[] = []

  /**
   * Appends a batch of `count` records of `size` bytes at the virtual time `at`. With a `producer` id, it belongs to
   * that producer's transaction. With `marker` ('commit' or 'abort'), it is the control batch that ends it.
   */
  append({ count, at, size, producer = -1, marker }: BatchOptions & { count: number; at: number }) {
    const base = this.end
    const offsets = Array.from({ length: count }, (_, i) => base + i)
    this.batches.push({ base, count, offsets, at, timestamp: Date.now(), epoch: this.epoch, size, producer, marker })
    this.end += count
    if (producer >= 0 && !this.open.has(producer)) this.open.set(producer, base)
    if (marker === 'abort') this.aborted.push({ producer, first: this.open.get(producer)!, last: base })
    if (marker) this.open.delete(producer)
  }

  /** Removes the batches from the one that contains `offset` on, as an election of a replica that lacks them does. */
  truncate(offset: number) {
    this.formerEnd = Math.max(this.formerEnd, this.end)
    const [first] = this.batches.splice(this.indexOf(offset))
    this.end = first?.base ?? this.end
  }

  /** Where the records of `epoch` end: at the first of a later leader, or else at the log's end. */
  endOfEpoch(epoch: number) {
    return epoch > this.epoch ? -1 : (this.batches.find(batch => batch.epoch > epoch)?.base ?? this.end)
  }

  /** The last stable offset, where `read_committed` consumers stop: the oldest open transaction's start, or `end`. */
  get stable() {
    return Math.min(this.end, ...this.open.values())
  }

  /**
   * Simulates log compaction: removes the records for which `isObsolete(offset)` is true. The last batch is left alone,
   * like Kafka's active segment. With `keepsEmpty`, a batch that loses all its records stays in the log as a bare
   * header, as the last batch of an idempotent producer does in Kafka.
   */
  compact(isObsolete: (offset: number) => boolean, { keepsEmpty = false } = {}) {
    for (const batch of this.batches.slice(0, -1).filter(({ marker }) => !marker))
      Object.assign(batch, { offsets: batch.offsets.filter(offset => !isObsolete(offset)), bytes: null })
    if (!keepsEmpty) this.batches = this.batches.filter(({ offsets }) => offsets.length > 0)
  }

  /**
   * Serves a Fetch from `offset` up to `end`. Returns encoded batches and the aborted transactions among them, or `{}`.
   * As in Kafka, bytes are cut at `maxBytes`, even inside a batch. But a first batch larger than `maxBytes`
   * is sent whole if no other partition has records in the response (`isFirst`), and otherwise not at all (KIP-74).
   */
  read(offset: number, end: number, maxBytes: number, isFirst: boolean) {
    const { batches } = this
    const found: Buffer[] = []
    let [size, upTo] = [0, offset]
    for (let i = this.indexOf(offset); size === 0 || size < maxBytes; i++) {
      const batch = batches[i]
      if (!batch || batch.base >= end) break
      found.push((batch.bytes ??= encodeBatch(batch)))
      size += batch.bytes.length
      upTo = batch.base + batch.count
    }
    if (!found[0] || (found[0].length > maxBytes && !isFirst)) return {}
    return {
      records: Buffer.concat(found, Math.min(size, Math.max(maxBytes, found[0].length))),
      aborted: this.aborted.filter(({ first, last }) => last >= offset && first < upTo),
    }
  }

  /**
   * The offset of the first record at or after `offset` that a consumer's handler should get; undefined if none.
   * Skips transaction markers, compacted records and, unless `readUncommitted`, records of aborted transactions.
   */
  nextRecord(offset: number, readUncommitted?: boolean) {
    const from = Math.max(offset, this.start)
    for (let i = this.indexOf(from); i < this.batches.length; i++) {
      const { base, offsets, producer, marker } = this.batches[i]!
      const isAborted = this.aborted.some(t => t.producer === producer && t.first <= base && base < t.last)
      if (!marker && (readUncommitted || !isAborted) && (offsets.at(-1) ?? -1) >= from)
        return offsets.find(o => o >= from)
    }
    return undefined
  }

  /** The index of the batch that contains `offset`. If that batch has been removed, the index of the next one. */
  indexOf(offset: number) {
    return countWhile(this.batches, ({ base, count }) => base + count <= offset)
  }
}

/** The bytes of a zigzag varint, as records use for their numbers and lengths. */
function varint(value: number) {
  const bytes = []
  let rest = (value << 1) ^ (value >> 31)
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
  return [...bytes, rest]
}

/** Encodes a batch in Kafka's record batch format (magic 2). The CRC stays 0, because kafkajs does not check it. */
function encodeBatch({ base, count, offsets, timestamp, epoch, size = 1, producer = -1, marker }: Batch) {
  const attributes = (producer >= 0 ? transactional : 0) | (marker ? control : 0)
  const key = marker ? [...varint(4), 0, 0, 0, marker === 'commit' ? 1 : 0] : varint(-1)
  const value = marker ? Buffer.alloc(6) : Buffer.alloc(size, 'x')
  const keyAndSize = [...key, ...varint(value.length)]
  const records = offsets.map(offset => {
    // A record has its length, attributes, timestamp delta, offset delta, key, value and header count.
    const head = [0, 0, ...varint(offset - base), ...keyAndSize]
    return Buffer.concat([Buffer.from([...varint(head.length + value.length + 1), ...head]), value, noHeaders])
  })
  const bytes = encode(recordBatch, {
    base,
    leaderEpoch: epoch,
    magic: 2,
    attributes,
    lastOffsetDelta: count - 1,
    timestamp,
    maxTimestamp: timestamp,
    producer,
    producerEpoch: -1,
    sequence: -1,
    records,
  })
  // Fill in the batch's length field (at byte 8). It counts the bytes after the first 12: the base offset and itself.
  bytes.writeInt32BE(bytes.length - 12, 8)
  return bytes
}
