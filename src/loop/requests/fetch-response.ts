import { type FetchedPartition, noRecords } from '../../cluster/requests'
import { batchAt } from '../decoding/batch-format'
import { Fields } from './response-fields'

/** The size and the correlation id, which precede a response's body. */
const responseHeaderBytes = 8
const logStartOffsetBytes = 8

/**
 * Parses a Fetch response of versions 0 to 11, and leaves its records encoded. kafkajs' own decoder is not used for two
 * reasons. It decompresses the records of all partitions at once, which takes much memory. And it drops a batch that
 * compaction has emptied, including the offsets in its header, so the consumer fetches that same batch for ever.
 */
export function readFetchResponse(bytes: Buffer | readonly Buffer[], version: number) {
  const fields = new Fields(bytes)
  const { size } = fields
  // A handler cannot transfer a value to a worker if that lies in Node's shared buffer pool. kafkajs' values lie there
  // only if the whole response is small, so the copy of a partition's records must not depend on its own size.
  const isPooled = responseHeaderBytes + size < Buffer.poolSize >>> 1
  const allocate = isPooled ? Buffer.allocUnsafe : Buffer.allocUnsafeSlow

  const readPartition = (): FetchedPartition & { errorCode: number } => {
    const partition = fields.int32()
    const errorCode = fields.int16()
    const highWatermark = fields.int64()
    const lastStableOffset = version >= 4 ? fields.int64() : -1n
    if (version >= 5) fields.skip(logStartOffsetBytes)
    const abortedTransactions = version >= 4 ? fields.array(readAborted) : []
    const preferredReadReplica = version >= 11 ? fields.int32() : -1
    const length = Math.min(fields.int32(), size)
    // The bytes are copied, as a subarray would keep the whole response alive until its slowest partition is handled.
    const { records, nextOffset, firstEpoch, lastEpoch } =
      length > 0 ? wholeBatches(fields.copyTo(allocate(length)), allocate) : noRecords
    return {
      partition,
      errorCode,
      highWatermark,
      lastStableOffset,
      abortedTransactions,
      preferredReadReplica,
      records,
      nextOffset,
      firstEpoch,
      lastEpoch,
    }
  }

  const throttleTime = version >= 1 ? fields.int32() : 0
  const errorCode = version >= 7 ? fields.int16() : 0
  const sessionId = version >= 7 ? fields.int32() : 0
  const responses = fields.array(() => ({ topic: fields.string(), partitions: fields.array(readPartition) }))
  // Before version 8, a broker enforces a quota by delaying its response. Since version 8 it responds at once and the
  // client has to wait for the throttle time (KIP-219), which `Wire` does if `clientSideThrottleTime` is set.
  return { clientSideThrottleTime: version >= 8 ? throttleTime : 0, errorCode, sessionId, responses, toJSON }
}

const readAborted = (fields: Fields) => ({ producerId: String(fields.int64()), firstOffset: String(fields.int64()) })

/** kafkajs logs the response if KAFKAJS_DEBUG_EXTENDED_PROTOCOL_BUFFERS is set, and JSON cannot express a bigint. */
function toJSON(this: { responses: unknown }): unknown {
  const text = JSON.stringify(this.responses, (_, value) => (typeof value === 'bigint' ? String(value) : value))
  return { responses: JSON.parse(text) }
}

/**
 * Returns the complete record batches at the start of `bytes`, and the offset after them. It stops at a batch that the
 * broker has cut off at the size limit, and at a batch in another message format than the first, because kafkajs
 * decodes only one format at a time. The next Fetch gets the batches that are left out.
 */
function wholeBatches(
  bytes: Buffer,
  allocate: (size: number) => Buffer,
): Pick<FetchedPartition, keyof typeof noRecords> {
  let last = -1
  let end = 0
  while (end + batchAt.magic < bytes.length && bytes[end + batchAt.magic] === bytes[batchAt.magic]) {
    const next = end + batchAt.body + bytes.readUInt32BE(end + batchAt.length)
    if (next > bytes.length) break
    last = end
    end = next
  }
  if (last < 0) return noRecords
  const isLegacy = bytes[batchAt.magic]! < 2
  const delta = isLegacy ? 0 : bytes.readInt32BE(last + batchAt.lastOffsetDelta)
  let records = end < bytes.length ? bytes.subarray(0, end) : bytes
  // The limits of memory count only the whole batches, so a large rest must not stay alive with them.
  if (bytes.length - end > end / 4) records = allocate(end).fill(records)
  return {
    records,
    nextOffset: bytes.readBigInt64BE(last) + BigInt(delta) + 1n,
    firstEpoch: isLegacy ? -1 : bytes.readInt32BE(batchAt.leaderEpoch),
    lastEpoch: isLegacy ? -1 : bytes.readInt32BE(last + batchAt.leaderEpoch),
  }
}
