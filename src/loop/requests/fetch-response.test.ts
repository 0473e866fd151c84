import { expect, test } from '@jest/globals'
import { isTransferable } from '../decoding/testing/transfer'
import { readFetchResponse } from './fetch-response'

const Encoder = require('kafkajs/src/protocol/encoder')
const MessageSet = require('kafkajs/src/protocol/messageSet')
const { RecordBatch } = require('kafkajs/src/protocol/recordBatch/v0')

/** Encodes a record batch that spans three offsets but has no records, as log compaction can leave it. */
const emptied = async (firstOffset: number): Promise<Buffer> =>
  (await RecordBatch({ firstOffset, lastOffsetDelta: 2 })).buffer

/** Encodes one message at offset 7, in the message format that Kafka used before version 0.11. */
function legacyMessage(): Buffer {
  const { buffer } = MessageSet({ messageVersion: 1, entries: [{ key: 'k', value: 'v' }] })
  buffer.writeBigInt64BE(7n)
  return buffer
}

function response(version: number, ...records: Buffer[]): Buffer {
  const bytes = new Encoder()
  if (version >= 1) bytes.writeInt32(25)
  if (version >= 7) bytes.writeInt16(0).writeInt32(0)
  bytes.writeInt32(1).writeString('orders').writeInt32(1).writeInt32(3).writeInt16(0).writeInt64(90)
  if (version >= 4) bytes.writeInt64(80)
  if (version >= 5) bytes.writeInt64(1)
  if (version >= 4) bytes.writeInt32(1).writeInt64(1000).writeInt64(5)
  if (version >= 11) bytes.writeInt32(2)
  return bytes.writeBytes(Buffer.concat(records)).buffer
}

/** Reads a response in pieces of `size` bytes, and overwrites each afterwards. */
function read(bytes: Buffer, version: number, size = bytes.length) {
  const reader = readFetchResponse(version, 4 + bytes.length)
  for (let at = 0; at < bytes.length; at += size) {
    const piece = Buffer.from(bytes.subarray(at, at + size))
    reader.add(piece)
    piece.fill(0xff)
  }
  return reader.end()
}

const partitionOf = (...records: Buffer[]) => read(response(11, ...records), 11).responses[0]!.partitions[0]

test.each([...Array(12).keys()])('version %i is read as kafkajs reads it', async version => {
  const bytes = response(version, legacyMessage())
  const stock = await require(`kafkajs/src/protocol/requests/fetch/v${version}/response`).decode(bytes)
  const [expected] = stock.responses[0].partitions
  const partition = {
    partition: 3,
    highWatermark: BigInt(expected.highWatermark),
    lastStableOffset: BigInt(expected.lastStableOffset ?? -1),
    abortedTransactions: (expected.abortedTransactions ?? []).map((each: Record<string, string>) => ({
      producerId: BigInt(each.producerId!),
      firstOffset: BigInt(each.firstOffset!),
    })),
    preferredReadReplica: expected.preferredReadReplica ?? -1,
    nextOffset: BigInt(expected.messages[0].offset) + 1n,
  }
  expect(read(bytes, version)).toMatchObject({
    clientSideThrottleTime: stock.clientSideThrottleTime ?? 0,
    responses: [{ topic: 'orders', partitions: [partition] }],
  })
})

test('the next offset comes from the header of the last complete batch, even one without records', async () => {
  const [first, second] = [await emptied(10), await emptied(13)]
  expect(partitionOf(first, second)).toMatchObject({ nextOffset: 16n })
  for (let length = 0; length < second.length; length++)
    expect(partitionOf(first, second.subarray(0, length))).toMatchObject({ records: first, nextOffset: 13n })
})

test('batches after a change of the message format are left for the next Fetch', async () => {
  expect(partitionOf(legacyMessage(), await emptied(8))).toMatchObject({ nextOffset: 8n })
})

test("a partition's records can be transferred to a worker exactly if kafkajs' response can", () => {
  const small = response(11, legacyMessage())
  for (let size = (Buffer.poolSize >>> 1) - 4; size < (Buffer.poolSize >>> 1) + 4; size++) {
    // kafkajs joins what it has read from the socket. The response follows its size and its correlation id.
    const received = Buffer.concat([Buffer.alloc(8), small], size)
    const { records } = read(received.subarray(8), 11).responses[0]!.partitions[0]!
    expect([size, isTransferable(records)]).toEqual([size, isTransferable(received)])
  }
})

test.each([0, 1, 4, 5, 7, 11])('version %i is read alike wherever it is cut into pieces', async version => {
  const bytes = response(version, await emptied(10), await emptied(13), (await emptied(16)).subarray(0, 20))
  for (let size = 1; size < bytes.length; size++) expect(read(bytes, version, size)).toEqual(read(bytes, version))
})

test('a response that ends early or is damaged throws only at its end', async () => {
  const bytes = response(11, await emptied(10))
  for (let at = 0; at < bytes.length; at++) {
    const readPart = () => read(bytes.subarray(0, at), 11)
    // As in kafkajs, an end within the records only cuts a batch off.
    if (at < response(11).length) expect(readPart).toThrow(RangeError)
    else expect(readPart().responses[0]!.partitions[0]!.nextOffset).toBe(-1n)
    for (const byte of [0, 5, 0x7f, 0xff])
      readFetchResponse(11, 4 + bytes.length).add(Buffer.from(bytes).fill(byte, at, at + 1))
  }
})

test('records whose length is too long are read up to the end of the response, as in kafkajs', async () => {
  const records = await emptied(10)
  const bytes = response(11, records)
  bytes.writeInt32BE(records.length + 7, bytes.length - records.length - 4)
  for (const size of [1, bytes.length])
    expect(read(bytes, 11, size).responses[0]!.partitions[0]!.records).toEqual(records)
})

test('a large batch that is cut off does not stay in memory with a small one', async () => {
  const cutOff = Buffer.alloc(Buffer.poolSize)
  const small = await emptied(10)
  small.copy(cutOff)
  cutOff.writeInt32BE(2 * cutOff.length, 8)
  const { records } = partitionOf(small, cutOff)!
  expect([records, records.buffer.byteLength]).toEqual([small, small.length])
})
