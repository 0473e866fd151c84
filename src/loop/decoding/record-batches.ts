import type { DecodedMessage, Modules } from '../../kafkajs/internals'
import { batchAt, endOfBatch, flags, isLegacy, viewOf } from './batch-format'
import { codecLookup, decompressNext, isCompressed, type StoredBatch } from './codecs'
import { Decimals, type Int64, int64At, sum } from './int64'
import { RecordReader } from './record-reader'
import { paceCollections } from './young-memory'

const offsets = new Decimals()
const timestamps = new Decimals()
const producerIds = new Decimals()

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
  if (isLegacy(bytes)) return modules.decodeMessageSet(new modules.Decoder(bytes), bytes.length)
  const messages: DecodedMessage[] = []
  const codecOf = codecLookup(modules)
  const view = viewOf(bytes)
  const plain = new RecordReader(bytes)
  /** The records of the next batches, if they were decompressed together with an earlier one. */
  let ahead: Buffer[] = []
  for (let at = 0, end = 0; at < bytes.length; at = end) {
    const start = at + batchAt.records
    end = endOfBatch(view, at)
    if (end < start) throw damaged(partition, view, at, 'it is shorter than its header')
    const attributes = view.getInt16(at + batchAt.attributes)
    // A batch that compaction has emptied is only a header.
    if (ahead.length === 0 && isCompressed(attributes) && end > start)
      ahead = await decompressNext({ attributes, bytes: bytes.subarray(start, end) }, batchesFrom(end, bytes), codecOf)
    const reader = ahead.length > 0 ? new RecordReader(ahead.shift()!) : plain.within(start, end)
    try {
      readRecords(reader, view, at, messages)
    } catch (error) {
      throw damaged(partition, view, at, (error as Error).message)
    }
  }
  paceCollections(bytes.length, messages.length)
  return messages
}

/** The batches from `at` on, up to one that has no records. */
function* batchesFrom(at: number, bytes: Buffer): Iterable<StoredBatch> {
  const view = viewOf(bytes)
  while (at < bytes.length) {
    const end = endOfBatch(view, at)
    if (end <= at + batchAt.records) return
    yield { attributes: view.getInt16(at + batchAt.attributes), bytes: bytes.subarray(at + batchAt.records, end) }
    at = end
  }
}

const damaged = (partition: string, view: DataView, at: number, reason: string) =>
  new RangeError(`The record batch at offset ${view.getBigInt64(at)} of ${partition} is damaged: ${reason}`)

/** Reads the records of the batch whose header is at `at`. kafkajs gives most of the header to handlers too. */
function readRecords(reader: RecordReader, view: DataView, at: number, into: object[]): void {
  const firstOffset = int64At(view, at + batchAt.firstOffset)
  const firstTimestamp = int64At(view, at + batchAt.firstTimestamp)
  const maxTimestamp = int64At(view, at + batchAt.maxTimestamp)
  const bits = view.getInt16(at + batchAt.attributes)
  const count = view.getInt32(at + batchAt.count)
  const isControlRecord = (bits & flags.control) > 0
  const hasOwnTimes = (bits & flags.logAppendTime) === 0
  const firstTime = timestamps.of(firstTimestamp)
  const batchContext = {
    firstOffset: offsets.of(firstOffset),
    firstTimestamp: firstTime,
    partitionLeaderEpoch: view.getInt32(at + batchAt.leaderEpoch),
    inTransaction: (bits & flags.transactional) > 0,
    isControlBatch: isControlRecord,
    lastOffsetDelta: view.getInt32(at + batchAt.lastOffsetDelta),
    producerId: producerIds.of(int64At(view, at + batchAt.producerId)),
    producerEpoch: view.getInt16(at + batchAt.producerEpoch),
    firstSequence: view.getInt32(at + batchAt.firstSequence),
    maxTimestamp: maxTimestamp === firstTimestamp ? firstTime : timestamps.of(maxTimestamp),
    timestampType: hasOwnTimes ? 0 : 1,
    magicByte: 2,
  }
  let timestamp = hasOwnTimes ? firstTime : batchContext.maxTimestamp
  let lastDelta: Int64 = 0
  for (let i = 0; i < count; i++) {
    const end = reader.varint() + reader.at
    const attributes = reader.int8()
    const delta = reader.varlong()
    if (delta !== lastDelta && hasOwnTimes) timestamp = timestamps.of(sum(firstTimestamp, delta))
    lastDelta = delta
    const offsetDelta = reader.varint()
    const offset = offsetDelta === 0 ? batchContext.firstOffset : offsets.of(sum(firstOffset, offsetDelta))
    const key = reader.nullableBytes()
    const value = reader.nullableBytes()
    const headers = reader.headers()
    if (reader.at !== end) throw new RangeError(`the fields of record ${i} do not end where its length says`)
    into.push({ magicByte: 2, attributes, timestamp, offset, key, value, headers, isControlRecord, batchContext })
  }
  if (!reader.isAtEnd) throw new RangeError(`its ${count} records do not fill it`)
}
