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
  expect(await decodeRecords(bytes, modules)).toStrictEqual(stock)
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
