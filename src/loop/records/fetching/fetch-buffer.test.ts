import { randomBytes } from 'node:crypto'
import { expect, jest, test } from '@jest/globals'
import type { FetchedPartition } from '../../../cluster/requests'
import { Slice } from '../../decoding/slices'
import { minBytes as minMovedBytes } from '../../decoding/young-memory'
import { pass } from '../../group/testing/fake-timers'
import { fakeRun, records, slicesOf } from '../testing/fake-run'

test.each([{ maxBytesPerPartition: 50 }, { maxBytes: 50 }])('responses are merged into batches of %p', async limit => {
  const { buffer, cursor, partition } = fakeRun(limit).a
  for (const each of [records(0, 2), records(2, 3), records(3, 5), records(5, 11)]) cursor.recordsFetched(each)
  const open = await buffer.take()
  expect(open.rest).toEqual({ partition, size: 5, firstOffset: 0n, lastOffset: 4n, nextOffset: 5n, highWatermark: 5n })
  expect([buffer.bytes, buffer.waitingBytes, buffer.startOffset]).toEqual([110, 60, 0n])
  expect(await buffer.take()).toBe(open)
  buffer.closeBatch()
  expect([buffer.bytes, buffer.startOffset]).toEqual([60, 5n])
  expect((await buffer.take()).rest.size).toBe(6)
})

test('a batch that compaction has emptied spans the offsets that were fetched', async () => {
  const { a } = fakeRun()
  a.cursor.sought(3n)
  a.cursor.recordsFetched(records(3, 8, { records: Buffer.alloc(1) }))
  expect((await a.buffer.take()).rest).toMatchObject({ size: 0, firstOffset: 3n, lastOffset: 7n, nextOffset: 8n })
})

test.each([4, 5])('a batch that ends at %i, not after the fetch offset, advances that by one', end => {
  const { a } = fakeRun()
  a.cursor.sought(5n)
  a.cursor.recordsFetched(records(0, end))
  expect(a.buffer.fetchOffset).toBe(6n)
})

test('a large buffer whose memory has moved is decoded whole, and still counts', async () => {
  const slice = jest.fn((_topic: string, from: bigint, _fetched: FetchedPartition) => slicesOf(from, 1, 1))
  const { buffer, cursor } = fakeRun({ slice }).a
  const bytes = randomBytes(minMovedBytes + 2)
  const memory = Uint8Array.from(bytes).buffer
  // Node 20 lacks the method.
  if (!('transfer' in memory))
    Object.assign(memory, { transfer: () => structuredClone(memory, { transfer: [memory] }) })
  cursor.recordsFetched(records(0, 1, { records: Buffer.from(memory, 1, minMovedBytes) }))
  buffer.decodeAhead()
  buffer.decodeAhead()
  await buffer.take()
  expect(slice.mock.calls.map(([, , { records }]) => records.equals(bytes.subarray(1, -1)))).toEqual([true])
  expect([memory.byteLength, buffer.openBytes, buffer.waitingBytes]).toEqual([0, minMovedBytes, 0])
})

test('records are decoded ahead once, and an error of that is thrown when they are taken', async () => {
  const decode = jest.fn(() => Promise.reject(new Error('corrupt')))
  const { buffer, cursor } = fakeRun({ slice: () => [new Slice(1, decode)] }).a
  buffer.decodeAhead()
  cursor.recordsFetched(records(0, 1))
  buffer.decodeAhead()
  await pass()
  expect(decode).toHaveBeenCalledTimes(1)
  await expect(buffer.take()).rejects.toThrow('corrupt')
  expect(decode).toHaveBeenCalledTimes(1)
})
