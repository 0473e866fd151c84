import { afterEach, expect, jest, test } from '@jest/globals'
import type { FetchRequest } from '../../cluster/requests'
import { Writer } from '../../protocol/writer'
import { fetchApi, writeFetch } from './fetch-request'

const stock = require('kafkajs/src/protocol/requests/fetch')

const partitionsOf = (...ids: number[]) =>
  ids.map(partition => ({ partition, currentLeaderEpoch: 7, fetchOffset: 2n ** 60n + 1n, maxBytes: 1000 }))
const request: FetchRequest = {
  maxWaitTime: 5000,
  minBytes: 2,
  maxBytes: 30_000,
  isolationLevel: 1,
  rackId: 'zürich',
  topics: [
    { topic: 'orders', partitions: partitionsOf(0, 300) },
    { topic: 'refunds', partitions: partitionsOf(1) },
  ],
}
const versions = Array.from({ length: fetchApi.apiVersion + 1 }, (_, version) => version)

function bytesOf(content: FetchRequest, version: number): string {
  const writer = new Writer()
  writeFetch(writer, content, version)
  return Buffer.from(writer.written).toString('hex')
}

afterEach(() => void jest.restoreAllMocks())

test.each(versions)('version %i has the bytes that kafkajs writes, in a session and without one', async version => {
  // This value leaves the partitions in their order.
  jest.spyOn(Math, 'random').mockReturnValue(0.999)
  const stockBytes = async (more: object) =>
    (
      await stock
        .protocol({ version })({ replicaId: -1, ...request, ...more })
        .request.encode()
    ).buffer.toString('hex')
  const forgotten = [{ topic: 'audits', partitions: [4, 5] }]
  expect(bytesOf(request, version)).toBe(await stockBytes({}))
  expect(bytesOf({ ...request, session: { id: 8, epoch: 9, forgotten } }, version)).toBe(
    await stockBytes({ sessionId: 8, sessionEpoch: 9, forgottenTopics: forgotten }),
  )
})

test('three partitions come in each of their six orders', () => {
  expect(new Set(Array.from({ length: 500 }, () => bytesOf(request, 11))).size).toBe(6)
})
