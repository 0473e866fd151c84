import { gzipSync } from 'node:zlib'
import { expect, jest, test } from '@jest/globals'
import fc from 'fast-check'
import { decodeRecords } from './record-batches'

const Decoder = require('kafkajs/src/protocol/decoder')
const Encoder = require('kafkajs/src/protocol/encoder')
const MessageSet = require('kafkajs/src/protocol/messageSet')
const Record = require('kafkajs/src/protocol/recordBatch/record/v0')
const { RecordBatch } = require('kafkajs/src/protocol/recordBatch/v0')
const decodeMessages = require('kafkajs/src/protocol/requests/fetch/v4/decodeMessages')

// The property test only computes, but on a busy machine that can take longer than jest's default limit of 5 s.
jest.setTimeout(120_000)

const modules = {
  Decoder,
  decodeMessageSet: require('kafkajs/src/protocol/messageSet/decoder'),
  compression: require('kafkajs/src/protocol/message/compression'),
  gzip: require('kafkajs/src/protocol/message/compression/gzip'),
}

async function expectSameAsKafkaJS(bytes: Buffer) {
  const stock = await decodeMessages(new Decoder(new Encoder().writeBytes(bytes).buffer))
  expect(await decodeRecords('t-0', bytes, modules)).toStrictEqual(stock)
}

type Header = [name: Buffer | string | null, value: string | null]

/** kafkajs' encoder of records takes headers as an object, which cannot have every name in every order. */
function recordOf({ offsetDelta = 0, timestampDelta = 0n, key = null, value = null, headers = [] }: RecordFields) {
  const fields = new Encoder().writeInt8(0).writeVarLong(timestampDelta).writeVarInt(offsetDelta)
  fields.writeVarIntBytes(key).writeVarIntBytes(value).writeVarInt(headers.length)
  for (const field of headers.flat()) fields.writeVarIntBytes(field)
  return new Encoder().writeVarIntBytes(fields.buffer)
}

interface RecordFields {
  offsetDelta?: number
  timestampDelta?: bigint
  key?: string | null
  value?: string | null
  headers?: Header[]
}

const batchOf = async (records: RecordFields[], header = {}): Promise<Buffer> =>
  (await RecordBatch({ ...header, records: records.map(recordOf) })).buffer

/** The integers around each power of two. There a varint gains a byte, 32 bits overflow, or numbers become inexact. */
const boundaries = Array.from({ length: 62 }, (_, bits) => 2n ** BigInt(bits))
  .flatMap(power => [power - 1n, power, power + 1n])
  .flatMap(value => [value, -value])

/** Names that differ in one byte or only in length, and others whose bytes are not their character codes. */
const headerNames = [
  ...['', '1', 'a', 'b', 'ab', 'ac', 'bb', 'null', null],
  ...['abc', 'abd', 'content-type', 'content-typo', 'content_type'],
  ...['é', 'Ã©', 'š', '🙂', Buffer.from('é', 'latin1')],
]

const bytes = fc.option(fc.string({ unit: 'binary', maxLength: 100 }))
const long = fc.oneof(fc.constantFrom(...boundaries), fc.bigInt({ min: -1n, max: 2n ** 61n }))
const record = fc.record({
  offsetDelta: fc.nat(),
  timestampDelta: fc.oneof(fc.bigInt({ min: -2n, max: 2n }), long),
  key: bytes,
  value: bytes,
  headers: fc.array(fc.tuple(fc.constantFrom(...headerNames), fc.option(fc.string())), { maxLength: 6 }),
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
        const buffer = await batchOf(records, header)
        buffer[22]! |= flags << 3
        encoded.push(buffer)
      }
      await expectSameAsKafkaJS(Buffer.concat(encoded))
    }),
    { numRuns: 200 },
  ))

test('offsets, timestamps and producer ids are exact on both sides of each power of two', async () => {
  for (const value of boundaries) {
    const records = [0, 1, 2 ** 31 - 1].map(delta => ({ offsetDelta: delta, timestampDelta: BigInt(delta) }))
    const header = { firstOffset: value, firstTimestamp: value, maxTimestamp: value, producerId: value }
    await expectSameAsKafkaJS(await batchOf([{ timestampDelta: value }, ...records], header))
  }
})

test('a header keeps its name after any other: in the next record, the next batch and the same record', async () => {
  const withNames = (...names: Header[0][]) => ({ headers: names.map((name, i): Header => [name, String(i)]) })
  for (const first of headerNames)
    for (const second of headerNames) {
      const batch = await batchOf([withNames(first), withNames(second, first, second, second)])
      await expectSameAsKafkaJS(Buffer.concat([batch, batch]))
    }
})

test('headers keep their names if each record has a new one, however many or long they are', async () => {
  const records = Array.from({ length: 300 }, (_, i) => ({
    headers: ['type', `id-${i}`.repeat(i), 'type', 'last'].map((name): Header => [name, String(i)]),
  }))
  await expectSameAsKafkaJS(await batchOf([...records, ...records]))
})

// kafkajs takes the inherited property for an earlier header, and gives handlers an array that begins with it.
test.each(['__proto__', 'constructor', 'toString'])('a header named %s is like any other', async name => {
  for (const values of [['x'], [null], [null, 'x', 'y']]) {
    const batch = await batchOf([{ headers: [['a', null], ...values.map((value): Header => [name, value])] }])
    const [message] = await decodeRecords('t-0', batch, modules)
    const { headers } = Object(message)
    const buffers = values.map(value => value && Buffer.from(value))
    expect(Object.getPrototypeOf(headers)).toBe(Object.prototype)
    expect(Object.entries(headers)).toEqual([
      ['a', null],
      [name, buffers.length > 1 ? buffers : buffers[0]],
    ])
  }
})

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

test('a batch that is shorter than a header is undecodable', async () => {
  const empty = await batchOf([])
  const short = Buffer.from(empty.subarray(0, -1))
  short.writeInt32BE(short.length - 12, 8)
  for (const bytes of [short, Buffer.concat([short, empty])])
    await expect(decodeRecords('t-0', bytes, modules)).rejects.toMatchObject({ name: 'RangeError' })
})

test('a codec that replaces gzip after the first records gets the next ones', async () => {
  const bytes = await batchOf([{ value: 'v' }], { compression: 1 })
  const messages = await decodeRecords('t-0', bytes, modules)
  const decompress = jest.fn(modules.gzip.decompress)
  jest.spyOn(modules.compression.Codecs, '1').mockReturnValueOnce({ decompress })
  expect(await decodeRecords('t-0', bytes, modules)).toEqual(messages)
  expect(decompress).toHaveBeenCalledTimes(1)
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
