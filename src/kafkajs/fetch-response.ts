import type { FetchedPartition } from '../cluster/requests'

// Byte positions in a record batch. The first three are the same in the message formats before Kafka 0.11.
const lengthAt = 8
const bodyAt = 12
const magicAt = 16
const lastOffsetDeltaAt = 23
const noRecords = { records: Buffer.alloc(0), nextOffset: -1n }

/**
 * Reads a Fetch response of versions 0 to 11, and leaves its records encoded. kafkajs' own decoder decompresses all partitions at
 * once, and drops the headers of batches that compaction has emptied, so a consumer never gets past one.
 */
export function readFetchResponse(bytes: Buffer, version: number) {
  let at = 0
  /** Skips a field, and returns where it begins. */
  const field = (size: number) => (at += size) - size
  const int16 = () => bytes.readInt16BE(field(2))
  const int32 = () => bytes.readInt32BE(field(4))
  const int64 = () => bytes.readBigInt64BE(field(8))
  const slice = (length: number) => bytes.subarray(field(Math.max(0, length)), at)
  const array = <Item>(item: () => Item): Item[] => Array.from({ length: Math.max(0, int32()) }, item)

  const readPartition = (): FetchedPartition & { errorCode: number } => {
    const partition = int32()
    const errorCode = int16()
    const highWatermark = int64()
    const lastStableOffset = version >= 4 ? int64() : -1n
    // The log start offset.
    if (version >= 5) field(8)
    const abortedTransactions =
      version >= 4 ? array(() => ({ producerId: String(int64()), firstOffset: String(int64()) })) : []
    const preferredReadReplica = version >= 11 ? int32() : -1
    const { records, nextOffset } = wholeBatches(slice(int32()))
    return {
      partition,
      errorCode,
      highWatermark,
      lastStableOffset,
      abortedTransactions,
      preferredReadReplica,
      records,
      nextOffset,
    }
  }

  const throttleTime = version >= 1 ? int32() : 0
  // The error code and id of a fetch session, which kafkajs never opens.
  if (version >= 7) field(6)
  const responses = array(() => ({ topic: slice(int16()).toString(), partitions: array(readPartition) }))
  // Since version 8 it is the client that waits when it exceeds a quota (KIP-219).
  return { clientSideThrottleTime: version >= 8 ? throttleTime : 0, responses }
}

/** Leaves out a last batch that the broker has cut off, and batches of another format: kafkajs decodes one format at a time. */
function wholeBatches(bytes: Buffer): Pick<FetchedPartition, 'records' | 'nextOffset'> {
  let last = -1
  let end = 0
  while (end + magicAt < bytes.length && bytes[end + magicAt] === bytes[magicAt]) {
    const next = end + bodyAt + bytes.readUInt32BE(end + lengthAt)
    if (next > bytes.length) break
    last = end
    end = next
  }
  if (last < 0) return noRecords
  const delta = bytes[magicAt]! >= 2 ? bytes.readInt32BE(last + lastOffsetDeltaAt) : 0
  // The bytes are copied: a subarray would keep the whole response in memory while one partition is slow.
  return { records: Buffer.from(bytes.subarray(0, end)), nextOffset: bytes.readBigInt64BE(last) + BigInt(delta) + 1n }
}
