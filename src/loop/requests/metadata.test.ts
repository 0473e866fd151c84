import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { Writer } from '../../protocol/writer'
import { metadataCall } from './metadata'

const stock = require('kafkajs/src/protocol/requests/metadata').protocol({ version: 6 })

/** The response of one broker for one topic. Each partition is given by its three lists of brokers. */
function responseOf(partitions: number[][][], version: number): Buffer {
  const writer = new Writer()
  const int32s = (...values: number[]) => values.map(value => writer.int32(value))
  int32s(7, 1, 1)
  writer.string('host')
  int32s(9092)
  writer.nullableString(null)
  writer.string('cluster')
  int32s(1, 1)
  writer.int16(0)
  writer.string('orders')
  writer.boolean(false)
  int32s(partitions.length)
  for (const [id, lists] of partitions.entries()) {
    writer.int16(id % 2)
    int32s(id, id - 1, ...(version > 6 ? [40 + id] : []), ...lists.flatMap(list => [list.length, ...list]))
  }
  return Buffer.from(writer.written)
}

function read(bytes: Buffer) {
  const reader = metadataCall([], true).read(7, bytes.length)
  reader.add(bytes)
  return reader.end()
}

test('reads what kafkajs reads of version 6, and the leader epochs', async () => {
  const list = fc.array(fc.nat(2), { maxLength: 3 })
  const isSame = fc.asyncProperty(fc.array(fc.tuple(list, list, list)), async partitions => {
    const expected = await stock({}).response.decode(responseOf(partitions, 6))
    for (const each of expected.topicMetadata[0].partitionMetadata) each.leaderEpoch = 40 + each.partitionId
    expect({ ...read(responseOf(partitions, 7)), throttleTime: 0 }).toEqual(expected)
  })
  await fc.assert(isSame, { seed: 1 })
})

test.each([
  [[], true],
  [['orders', 'ä'], false],
])('a request for %j has the bytes that kafkajs writes', async (topics, allowAutoTopicCreation) => {
  const writer = new Writer()
  const write = metadataCall(topics, allowAutoTopicCreation).body as (writer: Writer) => void
  write(writer)
  const { buffer } = await stock({ topics, allowAutoTopicCreation }).request.encode()
  expect(Buffer.from(writer.written)).toEqual(buffer)
})

test('partitions with equal replicas share one list', async () => {
  const lists = [[1, 2], [1], []]
  const { topicMetadata } = await read(responseOf([lists, lists], 7))
  const [first, second] = topicMetadata[0]!.partitionMetadata
  expect(second!.replicas).toBe(first!.replicas)
})
