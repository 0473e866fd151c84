import type { DecodedMessage, Modules } from '../../kafkajs/internals'
import { codecLookup } from './codecs'
import { RecordReader } from './record-reader'

/** The bits of a record batch's attributes. */
const flags = { logAppendTime: 0x08, transactional: 0x10, control: 0x20 }
const recordsAt = 61

/**
 * Decodes whole record batches into the same objects as kafkajs does, with the compression codecs that are registered
 * in kafkajs. kafkajs' own decoder is used only for the message formats before Kafka 0.11. It is slow: for each record
 * it parses the batch's first offset and timestamp from strings, which takes most of a consumer's CPU time. Like
 * kafkajs, this function does not verify checksums.
 *
 * @param partition the partition's name, for the error message
 * @throws RangeError if a batch's records do not fill it exactly, or a record's fields do not end where its length
 * says. kafkajs does not retry that error.
 */
export async function decodeRecords(
  partition: string,
  bytes: Buffer,
  modules: Pick<Modules, 'Decoder' | 'decodeMessageSet' | 'compression' | 'gzip'>,
) {
  if (bytes[16] !== 2) return modules.decodeMessageSet(new modules.Decoder(bytes), bytes.length)
  const messages: DecodedMessage[] = []
  const headerNames: string[] = []
  const codecOf = codecLookup(modules)
  // A DataView reads 64-bit integers faster than a Buffer, and their `toString()` is faster than `String()`.
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length; ) {
    const header = headerAt(view, at)
    if (header.size < recordsAt) throw damaged(partition, header, 'it is shorter than its header')
    const stored = bytes.subarray(at + recordsAt, at + header.size)
    at += header.size
    const codec = codecOf(header.attributes)
    // A batch that compaction has emptied is only a header.
    const records = codec && stored.length > 0 ? await codec.decompress(stored) : stored
    try {
      readRecords(new RecordReader(records, headerNames), header, messages)
    } catch (error) {
      throw damaged(partition, header, (error as Error).message)
    }
  }
  return messages
}

const damaged = (partition: string, { firstOffset }: BatchHeader, reason: string) =>
  new RangeError(`The record batch at offset ${firstOffset} of ${partition} is damaged: ${reason}`)

type BatchHeader = ReturnType<typeof headerAt>

/** Reads the header of a record batch. kafkajs gives most of it to handlers, as `message.batchContext`. */
function headerAt(view: DataView, at: number) {
  const firstOffset = view.getBigInt64(at)
  const size = 12 + view.getInt32(at + 8)
  const attributes = view.getInt16(at + 21)
  const firstTimestamp = view.getBigInt64(at + 27)
  const count = view.getInt32(at + 57)
  const batchContext = {
    firstOffset: firstOffset.toString(),
    firstTimestamp: firstTimestamp.toString(),
    partitionLeaderEpoch: view.getInt32(at + 12),
    inTransaction: (attributes & flags.transactional) > 0,
    isControlBatch: (attributes & flags.control) > 0,
    lastOffsetDelta: view.getInt32(at + 23),
    producerId: view.getBigInt64(at + 43).toString(),
    producerEpoch: view.getInt16(at + 51),
    firstSequence: view.getInt32(at + 53),
    maxTimestamp: view.getBigInt64(at + 35).toString(),
    timestampType: attributes & flags.logAppendTime ? 1 : 0,
    magicByte: 2,
  }
  return { firstOffset, size, attributes, firstTimestamp, count, batchContext }
}

function readRecords(reader: RecordReader, header: BatchHeader, into: object[]): void {
  const { firstOffset, firstTimestamp, count, batchContext } = header
  const { magicByte, timestampType, maxTimestamp, isControlBatch: isControlRecord } = batchContext
  let timestamp = timestampType === 0 ? batchContext.firstTimestamp : maxTimestamp
  let lastDelta: number | bigint = 0
  for (let i = 0; i < count; i++) {
    const end = reader.varint() + reader.at
    const attributes = reader.int8()
    const delta = reader.varlong()
    if (delta !== lastDelta && timestampType === 0) timestamp = (firstTimestamp + BigInt(delta)).toString()
    lastDelta = delta
    const offset = (firstOffset + BigInt(reader.varint())).toString()
    const key = reader.nullableBytes()
    const value = reader.nullableBytes()
    const headers = reader.headers()
    if (reader.at !== end) throw new RangeError(`the fields of record ${i} do not end where its length says`)
    into.push({ magicByte, attributes, timestamp, offset, key, value, headers, isControlRecord, batchContext })
  }
  if (!reader.isAtEnd) throw new RangeError(`its ${count} records do not fill it`)
}
