import type { DecodedMessage, Modules } from '../internals'

/** The bits of a record batch's attributes. */
const flags = { logAppendTime: 0x08, transactional: 0x10, control: 0x20 }
const recordsAt = 61

/**
 * Decodes whole record batches into the same objects as kafkajs does, with the compression codecs registered there.
 * kafkajs' decoder parses the batch's first offset and timestamp from strings for each record, which takes most of
 * a consumer's CPU time. It is used only for the message formats before Kafka 0.11.
 *
 * @param partition the partition's name, for the error
 * @throws RangeError if a batch's records do not fill it exactly, or a record's fields do not end where its length
 *   says. kafkajs does not retry that error. Checksums are not verified, as in kafkajs
 */
export async function decodeRecords(
  partition: string,
  bytes: Buffer,
  modules: Pick<Modules, 'Decoder' | 'decodeMessageSet' | 'compression'>,
) {
  if (bytes[16] !== 2) return modules.decodeMessageSet(new modules.Decoder(bytes), bytes.length)
  const messages: DecodedMessage[] = []
  for (let at = 0; at < bytes.length; ) {
    const batch = bytes.subarray(at, at + 12 + bytes.readInt32BE(at + 8))
    at += batch.length
    const codec = modules.compression.lookupCodecByAttributes(batch.readInt16BE(21))
    const count = batch.readInt32BE(57)
    const context = contextOf(batch)
    const stored = batch.subarray(recordsAt)
    // A batch that compaction has emptied is only a header.
    const records = codec && stored.length > 0 ? await codec.decompress(stored) : stored
    try {
      readRecords(records, count, context, messages)
    } catch (error) {
      throw new RangeError(
        `The record batch at offset ${context.firstOffset} of ${partition} is damaged: ${(error as Error).message}`,
      )
    }
  }
  return messages
}

/** Reads the header of a record batch. kafkajs gives it to handlers as `message.batchContext`. */
function contextOf(batch: Buffer) {
  const attributes = batch.readInt16BE(21)
  return {
    firstOffset: String(batch.readBigInt64BE(0)),
    firstTimestamp: String(batch.readBigInt64BE(27)),
    partitionLeaderEpoch: batch.readInt32BE(12),
    inTransaction: (attributes & flags.transactional) > 0,
    isControlBatch: (attributes & flags.control) > 0,
    lastOffsetDelta: batch.readInt32BE(23),
    producerId: String(batch.readBigInt64BE(43)),
    producerEpoch: batch.readInt16BE(51),
    firstSequence: batch.readInt32BE(53),
    maxTimestamp: String(batch.readBigInt64BE(35)),
    timestampType: attributes & flags.logAppendTime ? 1 : 0,
    magicByte: 2,
  }
}

function readRecords(bytes: Buffer, count: number, batchContext: ReturnType<typeof contextOf>, into: object[]): void {
  const { magicByte, timestampType, maxTimestamp, isControlBatch: isControlRecord } = batchContext
  const firstOffset = BigInt(batchContext.firstOffset)
  const firstTimestamp = BigInt(batchContext.firstTimestamp)
  const reader = new RecordReader(bytes)
  let timestamp = timestampType === 0 ? batchContext.firstTimestamp : maxTimestamp
  let lastDelta = 0n
  for (let i = 0; i < count; i++) {
    const end = reader.varint() + reader.at
    const attributes = bytes.readInt8(reader.at++)
    const delta = reader.varlong()
    if (delta !== lastDelta && timestampType === 0) timestamp = String(firstTimestamp + delta)
    lastDelta = delta
    const offset = String(firstOffset + BigInt(reader.varint()))
    const key = reader.nullableBytes()
    const value = reader.nullableBytes()
    const headers = reader.headers()
    if (reader.at !== end) throw new RangeError(`the fields of record ${i} do not end where its length says`)
    into.push({ magicByte, attributes, timestamp, offset, key, value, headers, isControlRecord, batchContext })
  }
  if (reader.at !== bytes.length) throw new RangeError(`its ${count} records do not fill it`)
}

/** Reads the fields of records. Their numbers and lengths are zigzag-encoded, with seven bits in each byte. */
class RecordReader {
  at = 0

  constructor(private readonly bytes: Buffer) {}

  varint(): number {
    for (let zigzag = 0, shift = 0; ; shift += 7) {
      const byte = this.bytes.readUInt8(this.at++)
      zigzag |= (byte & 0x7f) << shift
      if (byte < 0x80) return (zigzag >>> 1) ^ -(zigzag & 1)
    }
  }

  varlong(): bigint {
    for (let zigzag = 0n, shift = 0n; ; shift += 7n) {
      const byte = this.bytes.readUInt8(this.at++)
      zigzag |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return (zigzag >> 1n) ^ -(zigzag & 1n)
      // Damaged bytes could otherwise make up a number of a million digits, which would take minutes.
      if (shift >= 63n) throw new RangeError('a timestamp has more than 64 bits')
    }
  }

  nullableBytes(): Buffer | null {
    const length = this.varint()
    if (length < 0) return null
    this.at += length
    return this.bytes.subarray(this.at - length, this.at)
  }

  /** A header that occurs more than once becomes an array of its values. */
  headers(): object {
    const count = this.varint()
    if (count <= 0) return {}
    const headers = new Map<string, unknown>()
    for (let i = 0; i < count; i++) {
      const name = String(this.nullableBytes())
      const value = this.nullableBytes()
      headers.set(name, headers.has(name) ? [headers.get(name), value].flat() : value)
    }
    return Object.fromEntries(headers)
  }
}
