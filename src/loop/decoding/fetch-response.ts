import type { FetchedPartition } from '../../cluster/requests'
import { batchAt } from './batch-format'
import { fieldsOf } from './response-fields'

/** The size and the correlation id, which precede a response's body. */
const responseHeaderBytes = 8

/**
 * Parses a Fetch response of versions 0 to 11, and leaves its records encoded. kafkajs' own decoder is not used for two
 * reasons. It decompresses the records of all partitions at once, which takes much memory. And it drops a batch that
 * compaction has emptied, including the offsets in its header, so the consumer fetches that same batch for ever.
 */
export function readFetchResponse(bytes: Buffer | readonly Buffer[], version: number) {
  const { size, skip, int16, int32, int64, copyTo, string, array } = fieldsOf(bytes)
  // A handler cannot transfer a value to a worker if that lies in Node's shared buffer pool. kafkajs' values lie there
  // only if the whole response is small, so the copy of a partition's records must not depend on its own size.
  const isPooled = responseHeaderBytes + size < Buffer.poolSize >>> 1
  const allocate = isPooled ? Buffer.allocUnsafe : Buffer.allocUnsafeSlow
  // The bytes are copied, as a subarray would keep the whole response alive until its slowest partition is handled.
  const readRecords = (length: number) =>
    length > 0 ? wholeBatches(copyTo(allocate(Math.min(length, size))), allocate) : noRecords

  // The properties are in the order of the fields in the response.
  const readPartition = (): FetchedPartition & { errorCode: number; logStartOffset: bigint } => ({
    partition: int32(),
    errorCode: int16(),
    highWatermark: int64(),
    lastStableOffset: version >= 4 ? int64() : -1n,
    logStartOffset: version >= 5 ? int64() : -1n,
    abortedTransactions:
      version >= 4 ? array(() => ({ producerId: String(int64()), firstOffset: String(int64()) })) : [],
    preferredReadReplica: version >= 11 ? int32() : -1,
    ...readRecords(int32()),
  })

  const throttleTime = version >= 1 ? int32() : 0
  const errorCode = version >= 7 ? int16() : 0
  const sessionId = version >= 7 ? int32() : 0
  const responses = array(() => ({ topic: string(), partitions: array(readPartition) }))
  // Before version 8, a broker enforces a quota by delaying its response. Since version 8 it responds at once and the
  // client has to wait for the throttle time (KIP-219), which kafkajs does if `clientSideThrottleTime` is set.
  return { clientSideThrottleTime: version >= 8 ? throttleTime : 0, errorCode, sessionId, responses, toJSON }
}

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
  let records = bytes.subarray(0, end)
  // The limits of memory count only the whole batches, so a large rest must not stay alive with them.
  if (bytes.length - end > end / 4) records = allocate(end).fill(records)
  return {
    records,
    nextOffset: bytes.readBigInt64BE(last) + BigInt(delta) + 1n,
    firstEpoch: isLegacy ? -1 : bytes.readInt32BE(batchAt.leaderEpoch),
    lastEpoch: isLegacy ? -1 : bytes.readInt32BE(last + batchAt.leaderEpoch),
  }
}
