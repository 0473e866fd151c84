import { type FetchedPartition, type FetchResponse, withoutRecords } from '../../cluster/requests'
import { batchAt } from '../decoding/batch-format'
import type { BodyReader } from './call'
import { ArrivingFields } from './response-fields'

const sizeBytes = 4
const correlationIdBytes = 4
const logStartOffsetBytes = 8
const abortedBytes = 16

/**
 * Parses a Fetch response of versions 0 to 11, and leaves its records encoded. kafkajs' own decoder is not used for two
 * reasons. It decompresses the records of all partitions at once, which takes much memory. And it drops a batch that
 * compaction has emptied, including the offsets in its header, so the consumer fetches that same batch for ever.
 *
 * Each partition's records go straight from the socket's buffer into one of their own. So the response is never in memory
 * twice, and no slow partition keeps the records of others alive.
 */
export function readFetchResponse(version: number, size: number): BodyReader<FetchResponse> {
  const fields = new ArrivingFields(size - correlationIdBytes)
  const parsing = parse(fields, version, size)
  let response: FetchResponse | undefined
  const goOn = () => void (response ??= parsing.next().value)
  return {
    add: piece => void (response || fields.lend(piece, goOn)),
    end() {
      if (!response) throw new RangeError('The response to a Fetch ends early')
      return response
    },
  }
}

/** Yields whenever it needs more bytes than have arrived. */
function* parse(fields: ArrivingFields, version: number, size: number): Generator<undefined, FetchResponse> {
  // A handler cannot transfer a value to a worker if that lies in Node's shared buffer pool. kafkajs' values lie there
  // only if the whole response is small, so the copy of a partition's records must not depend on its own size.
  const allocate = sizeBytes + size < Buffer.poolSize >>> 1 ? Buffer.allocUnsafe : Buffer.allocUnsafeSlow
  const since = (first: number, bytes: number) => (version >= first ? bytes : 0)

  while (fields.left < since(1, 4) + since(7, 6) + 4) yield
  const throttleTime = version >= 1 ? fields.int32() : 0
  const errorCode = version >= 7 ? fields.int16() : 0
  const sessionId = version >= 7 ? fields.int32() : 0
  const responses: FetchResponse['responses'][number][] = []
  for (let topics = fields.int32(); topics > 0; topics--) {
    while (fields.left < 2) yield
    const nameLength = Math.max(0, fields.int16())
    while (fields.left < nameLength + 4) yield
    const partitions: (FetchedPartition & { errorCode: number })[] = []
    responses.push({ topic: fields.string(nameLength), partitions })
    for (let count = fields.int32(); count > 0; count--) {
      while (fields.left < 14 + since(4, 12) + since(5, logStartOffsetBytes)) yield
      const fetched = Object.assign(withoutRecords(fields.int32()), { errorCode: fields.int16() })
      partitions.push(fetched)
      fetched.highWatermark = fields.int64()
      if (version >= 4) fetched.lastStableOffset = fields.int64()
      fields.skip(since(5, logStartOffsetBytes))
      for (let aborted = version >= 4 ? fields.int32() : 0; aborted > 0; aborted--) {
        while (fields.left < abortedBytes) yield
        fetched.abortedTransactions.push({ producerId: fields.int64(), firstOffset: fields.int64() })
      }
      while (fields.left < since(11, 4) + 4) yield
      if (version >= 11) fetched.preferredReadReplica = fields.int32()
      // Like kafkajs, this takes the rest of the response if the length is too long.
      const length = Math.min(fields.int32(), fields.left + fields.toCome)
      if (length <= 0) continue
      const bytes = allocate(length)
      for (let at = fields.copyTo(bytes, 0); at < length; at += fields.copyTo(bytes, at)) yield
      addWholeBatches(fetched, bytes, allocate)
    }
  }
  // Before version 8, a broker enforces a quota by delaying its response. Since version 8 it responds at once and the
  // client has to wait for the throttle time (KIP-219), which `Wire` does if `clientSideThrottleTime` is set.
  const response = { clientSideThrottleTime: version >= 8 ? throttleTime : 0, errorCode, sessionId, responses, toJSON }
  return response
}

/** kafkajs logs the response if KAFKAJS_DEBUG_EXTENDED_PROTOCOL_BUFFERS is set, and JSON cannot express a bigint. */
function toJSON(this: { responses: unknown }): unknown {
  const text = JSON.stringify(this.responses, (_, value) => (typeof value === 'bigint' ? String(value) : value))
  return { responses: JSON.parse(text) }
}

/**
 * Takes the complete record batches at the start of `bytes`, and the offset after them. It stops at a batch that the
 * broker has cut off at the size limit, and at a batch in another message format than the first, because kafkajs
 * decodes only one format at a time. The next Fetch gets the batches that are left out.
 */
function addWholeBatches(fetched: FetchedPartition, bytes: Buffer, allocate: (size: number) => Buffer): void {
  let last = -1
  let end = 0
  while (end + batchAt.magic < bytes.length && bytes[end + batchAt.magic] === bytes[batchAt.magic]) {
    const next = end + batchAt.body + bytes.readUInt32BE(end + batchAt.length)
    if (next > bytes.length) break
    last = end
    end = next
  }
  if (last < 0) return
  const isLegacy = bytes[batchAt.magic]! < 2
  // The decoder reports a batch that is shorter than its header.
  const delta =
    isLegacy || last + batchAt.firstTimestamp > bytes.length ? 0 : bytes.readInt32BE(last + batchAt.lastOffsetDelta)
  fetched.records = end < bytes.length ? bytes.subarray(0, end) : bytes
  // The limits of memory count only the whole batches, so a large rest must not stay alive with them.
  if (bytes.length - end > end / 4) fetched.records = allocate(end).fill(fetched.records)
  fetched.nextOffset = bytes.readBigInt64BE(last) + BigInt(delta) + 1n
  if (isLegacy) return
  fetched.firstEpoch = bytes.readInt32BE(batchAt.leaderEpoch)
  fetched.lastEpoch = bytes.readInt32BE(last + batchAt.leaderEpoch)
}
