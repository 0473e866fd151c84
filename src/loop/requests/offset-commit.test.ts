import { afterEach, expect, jest, test } from '@jest/globals'
import { Writer } from '../../protocol/writer'
import { offsetCommitApi, readOffsetCommitResponse, writeOffsetCommit } from './offset-commit'

const stock = require('kafkajs/src/protocol/requests/offsetCommit')

const commitOf = (metadata: string) => ({
  groupId: 'gruppe-ä',
  memberId: 'member',
  groupGenerationId: 3,
  topics: [
    { topic: 'orders', partitions: [{ partition: 2, offset: '9007199254740993', metadata }] },
    { topic: 'refunds', partitions: [0, 1].map(partition => ({ partition, offset: '-1' })) },
  ],
})
const versions = Array.from({ length: offsetCommitApi.apiVersion + 1 }, (_, version) => version)

afterEach(() => void jest.restoreAllMocks())

test.each(versions)('version %i has the bytes that kafkajs writes', async version => {
  jest.spyOn(Date, 'now').mockReturnValue(1_700_000_000_000)
  for (const commit of ['', 'ascii', 'a€😀\ud800'.repeat(500)].map(commitOf)) {
    const writer = new Writer()
    writeOffsetCommit(writer, commit, version)
    const { buffer } = await stock.protocol({ version })(commit).request.encode()
    expect(Buffer.from(writer.written).toString('hex')).toBe(buffer.toString('hex'))
  }
})

test('metadata whose length does not fit into the request are refused', () => {
  expect(() => writeOffsetCommit(new Writer(), commitOf('€'.repeat(11_000)), 5)).toThrow(RangeError)
})

test.each(versions)('a response of version %i is read as kafkajs reads it', async version => {
  const writer = new Writer()
  if (version >= 3) writer.int32(250)
  writer.int32(1)
  writer.string('orders')
  for (const value of [1, 2]) writer.int32(value)
  writer.int16(27)
  const bytes = Buffer.from(writer.written)
  const { responses, clientSideThrottleTime = 0 } = await stock
    .protocol({ version })(commitOf(''))
    .response.decode(bytes)
  expect(readOffsetCommitResponse(bytes, version)).toEqual({ responses, clientSideThrottleTime })
})
