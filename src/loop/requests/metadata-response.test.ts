import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { Writer } from '../../protocol/writer'
import { readMetadataResponse } from './metadata-response'

const stock: { decode(bytes: Buffer): Promise<object> } = require('kafkajs/src/protocol/requests/metadata/v6/response')

/** The response of one broker for one topic. Each partition is given by its three lists of brokers. */
function responseOf(partitions: number[][][], version = 6): Buffer {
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

test('reads what kafkajs reads', async () => {
  const list = fc.array(fc.nat(2), { maxLength: 3 })
  const isSame = fc.asyncProperty(fc.array(fc.tuple(list, list, list)), async partitions => {
    const bytes = responseOf(partitions)
    expect({ ...readMetadataResponse(bytes, 6), throttleTime: 0 }).toEqual(await stock.decode(bytes))
  })
  await fc.assert(isSame, { seed: 1 })
})

test('partitions with equal replicas share one list, and version 7 has the epochs', () => {
  const lists = [[1, 2], [1], []]
  const [first, second] = readMetadataResponse(responseOf([lists, lists], 7), 7).topicMetadata[0]!.partitionMetadata
  expect(second).toMatchObject({ leaderEpoch: 41, replicas: [1, 2], isr: [1], offlineReplicas: [] })
  expect(second!.replicas).toBe(first!.replicas)
})
