import { deflateSync, gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { timers, yieldToEventLoop } from '../../support/timing'
import { budgetMs, codecLookup, decompressNext, maxInflatedBytes } from './codecs'
import { isTransferable } from './testing/transfer'

const compression = require('kafkajs/src/protocol/message/compression')
const gzip = require('kafkajs/src/protocol/message/compression/gzip')
const { Codecs, Types } = compression
const stock = { Codecs: { ...Codecs }, gzip: { ...gzip } }

const records = Buffer.from('some records '.repeat(20))
const zipped = gzipSync(records)

const decompressAll = (first: Buffer, ...following: Buffer[]) => {
  const batchOf = (bytes: Buffer) => ({ attributes: Types.GZIP, bytes })
  return decompressNext(batchOf(first), following.map(batchOf), codecLookup({ compression, gzip }))
}
const decompress = async (bytes: Buffer) => (await decompressAll(bytes))[0]!

let time = 0
beforeEach(async () => {
  jest.spyOn(timers, 'now').mockImplementation(() => time)
  await yieldToEventLoop()
})
afterEach(() => {
  jest.restoreAllMocks()
  Object.assign(Codecs, stock.Codecs)
  Object.assign(gzip, stock.gzip)
})

test('all partitions together inflate for one budget in each iteration of the event loop, and take turns', async () => {
  const done: string[] = []
  const inflate = (name: string) => decompress(zipped).then(() => done.push(name))
  await inflate('first')
  time += budgetMs - 1
  await inflate('in time')
  time += 1
  const late = inflate('late')
  for (let i = 0; i < 100; i++) await null
  expect(done).toEqual(['first', 'in time'])
  await Promise.all([inflate('later'), late])
  expect(done.slice(2)).toEqual(['late', 'later'])
})

test('small batches are inflated together, as many as fit', async () => {
  const all = [1, 2, 3].map(byte => Buffer.alloc(maxInflatedBytes / 2 - byte, byte))
  const inflated = await decompressAll(zipped, ...[Buffer.from('x'), ...all].map(bytes => gzipSync(bytes)))
  expect(inflated.map(String)).toEqual([records, 'x', all[0]].map(String))
})

test.each([1, 2])('batches that gzip has made larger are read, if %i of them would just fit inflated', async count => {
  const all = Array.from({ length: count }, (_, byte) => Buffer.alloc(maxInflatedBytes / count, byte))
  const [first, ...following] = all.map(bytes => gzipSync(bytes, { level: 0 }))
  const inflated = await decompressAll(first!, ...following)
  expect(inflated.map(String)).toEqual([String(all[0])])
})

test.each([8, 64])(
  "with a buffer pool of %i KiB, a handler can transfer a small batch to a worker if it can with kafkajs' codec",
  async kib => {
    jest.replaceProperty(Buffer, 'poolSize', kib * 1024)
    const [first, second] = await decompressAll(zipped, zipped)
    expect(isTransferable(first!)).toBe(isTransferable(await gzip.decompress(zipped)))
    expect(second).toEqual(records)
  },
)

test('a small batch that inflates hugely goes to the thread pool, even if it ends with a small size', async () => {
  const size = 2 * maxInflatedBytes
  const huge = gzipSync(Buffer.alloc(size))
  await expect(decompress(huge)).resolves.toHaveLength(size)
  await expect(decompress(Buffer.concat([huge, zipped]))).resolves.toHaveLength(size + records.length)
})

test("damaged or unusual gzip gives the same bytes or the same error as with kafkajs' codec", async () => {
  const outcome = (result: unknown) => Promise.resolve(result).catch(({ name, code, message }) => [name, code, message])
  const unusual = [gzipSync(''), deflateSync(records), Buffer.concat([zipped, Buffer.alloc(8)])]
  const cutOff = [...zipped.keys()].map(at => zipped.subarray(0, at + 1))
  const flipped = [...zipped].map((byte, at) => Buffer.from(zipped).fill(byte ^ 1, at, at + 1))
  for (const bytes of [...unusual, ...cutOff, ...flipped]) {
    const expected = await outcome(gzip.decompress(bytes))
    expect(await outcome(decompress(bytes))).toEqual(expected)
    expect(await outcome(decompressAll(bytes, zipped).then(([first]) => first))).toEqual(expected)
    const inflated = await decompressAll(zipped, bytes, zipped)
    expect(inflated).toEqual([records, expected, records].slice(0, inflated.length))
  }
})

test.each(['GZIP', 'Snappy', 'LZ4', 'ZSTD'])('a codec that the service has registered for %s is used', name => {
  const codecOf = codecLookup({ compression, gzip })
  const codec = { ...gzip }
  Codecs[Types[name]] = () => codec
  codecOf(Types.GZIP)
  expect(codecOf(Types[name]).codec).toBe(codec)
  expect(codecOf(Types.None).codec).toBeNull()
})

test("a patch of kafkajs' own gzip codec is called", async () => {
  const patched = Buffer.from('patched')
  gzip.decompress = async () => patched
  expect(await decompress(zipped)).toBe(patched)
})
