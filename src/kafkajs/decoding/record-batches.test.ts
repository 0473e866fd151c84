import { gzipSync } from 'node:zlib'
import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { decodeRecords } from './record-batches'

const Decoder = require('kafkajs/src/protocol/decoder')
const Encoder = require('kafkajs/src/protocol/encoder')
const MessageSet = require('kafkajs/src/protocol/messageSet')
const Record = require('kafkajs/src/protocol/recordBatch/record/v0')
const { RecordBatch } = require('kafkajs/src/protocol/recordBatch/v0')
const decodeMessages = require('kafkajs/src/protocol/requests/fetch/v4/decodeMessages')

const modules = {
  Decoder,
  decodeMessageSet: require('kafkajs/src/protocol/messageSet/decoder'),
  compression: require('kafkajs/src/protocol/message/compression'),
}

async function expectSameAsKafkaJS(bytes: Buffer) {
  const stock = await decodeMessages(new Decoder(new Encoder().writeBytes(bytes).buffer))
  expect(await decodeRecords('t-0', bytes, modules)).toStrictEqual(stock)
}

const bytes = fc.option(fc.string({ unit: 'binary', maxLength: 100 }))
const long = fc.bigInt({ min: -1n, max: 2n ** 61n })
const record = fc.record({
  offsetDelta: fc.nat(2 ** 20),
  timestampDelta: fc.oneof(fc.integer({ min: -200, max: 200 }), long),
  key: bytes,
  value: bytes,
  headers: fc.dictionary(fc.constantFrom('a', 'é', '1', ''), fc.array(fc.string(), { maxLength: 3 })),
})
const batch = fc.record({
  compression: fc.constantFrom(0, 1),
  firstOffset: long,
  firstTimestamp: long,
  maxTimestamp: long,
  partitionLeaderEpoch: fc.nat(),
  lastOffsetDelta: fc.nat(),
  producerId: long,
  producerEpoch: fc.nat(1000),
  firstSequence: fc.nat(),
  records: fc.array(record, { maxLength: 4 }),
  flags: fc.nat(7),
})

test('record batches are decoded as kafkajs decodes them', () =>
  fc.assert(
    fc.asyncProperty(fc.array(batch, { minLength: 1, maxLength: 3 }), async batches => {
      const encoded: Buffer[] = []
      for (const { records, flags, ...header } of batches) {
        const { buffer } = await RecordBatch({ ...header, records: records.map(Record) })
        buffer[22] |= flags << 3
        encoded.push(buffer)
      }
      await expectSameAsKafkaJS(Buffer.concat(encoded))
    }),
    { numRuns: 40 },
  ))

test.each([0, 1])('messages of format %i are decoded as kafkajs decodes them', messageVersion =>
  expectSameAsKafkaJS(MessageSet({ messageVersion, entries: [{ key: 'k', value: 'v' }, { value: 'w' }] }).buffer),
)

/** A batch at offset 5 with three records of 11 bytes each, which `damage` changes before they are compressed. */
async function damaged(isCompressed: boolean, count: number, damage: (records: Buffer) => Buffer) {
  const records = [0, 1, 2].map(offsetDelta => Record({ offsetDelta, value: 'abcd' }))
  const { buffer } = await RecordBatch({ firstOffset: 5, records })
  const body = damage(buffer.subarray(61))
  const bytes = Buffer.concat([buffer.subarray(0, 61), isCompressed ? gzipSync(body) : body])
  bytes.writeInt32BE(bytes.length - 12, 8)
  bytes.writeInt16BE(isCompressed ? 1 : 0, 21)
  bytes.writeInt32BE(count, 57)
  return bytes
}

const set = (at: number, byte: number) => (records: Buffer) => records.fill(byte, at, at + 1)
const intact = (records: Buffer) => records

test.each<[string, number, (records: Buffer) => Buffer]>([
  ['its last records are zeroed', 3, records => records.fill(0, 11)],
  ['all its records are zeroed', 3, records => records.fill(0)],
  ['a record is longer than its fields', 3, set(11, 22)],
  ['a record is shorter than its fields', 3, set(22, 18)],
  ['a value is longer than its record', 3, set(11 + 5, 30)],
  ['a value is shorter than its record', 3, records => set(22 + 6 + 3, 0)(set(22 + 5, 6)(records))],
  ['a timestamp does not end', 3, records => Buffer.concat([records.subarray(0, 2), Buffer.alloc(2 ** 20, 0xff)])],
  ['its last record is cut off', 3, records => records.subarray(0, -1)],
  ['bytes follow its last record', 3, records => Buffer.concat([records, Buffer.alloc(1)])],
  ['it counts too many records', 4, intact],
  ['it counts too few records', 2, intact],
  ['it counts no record', 0, intact],
  ['its count is negative', -1, intact],
])('a batch is undecodable, compressed or not, if %s', async (_, count, damage) => {
  for (const isCompressed of [false, true])
    await expect(decodeRecords('t-0', await damaged(isCompressed, count, damage), modules)).rejects.toMatchObject({
      name: 'RangeError',
      message: expect.stringContaining('at offset 5 of t-0 is damaged'),
    })
})

test.each([false, true])(
  'an intact batch is decoded, and so is its bare header; compressed: %p',
  async isCompressed => {
    const bytes = await damaged(isCompressed, 3, intact)
    expect(await decodeRecords('t-0', bytes, modules)).toHaveLength(3)
    bytes.writeInt32BE(61 - 12, 8)
    bytes.writeInt32BE(0, 57)
    expect(await decodeRecords('t-0', bytes.subarray(0, 61), modules)).toEqual([])
  },
)
