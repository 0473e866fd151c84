import { deflateSync, gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { timers, yieldToEventLoop } from '../../support/timing'
import { budgetMs, codecLookup, maxInflatedBytes } from './codecs'
import { isTransferable } from './testing/transfer'

const compression = require('kafkajs/src/protocol/message/compression')
const gzip = require('kafkajs/src/protocol/message/compression/gzip')
const { Codecs, Types } = compression
const stock = { Codecs: { ...Codecs }, gzip: { ...gzip } }

const records = Buffer.from('some records '.repeat(20))
const zipped = gzipSync(records)

/** Returns a Buffer if the main thread has inflated the bytes, and otherwise the promise of the codec. */
const decompress = (bytes: Buffer) => codecLookup({ compression, gzip })(Types.GZIP)!.decompress(bytes)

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

test('all partitions together inflate on the main thread for one budget in each iteration of the event loop', async () => {
  expect(decompress(zipped)).toEqual(records)
  time += budgetMs - 1
  expect(decompress(zipped)).toEqual(records)
  time += 1
  await expect(decompress(zipped)).resolves.toEqual(records)
  await yieldToEventLoop()
  expect(decompress(zipped)).toEqual(records)
})

test.each([8, 64])(
  "with a buffer pool of %i KiB, a handler can transfer a small batch to a worker if it can with kafkajs' codec",
  async kib => {
    jest.replaceProperty(Buffer, 'poolSize', kib * 1024)
    const [first, second] = [decompress(zipped) as Buffer, decompress(zipped) as Buffer]
    expect(isTransferable(first)).toBe(isTransferable(await gzip.decompress(zipped)))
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
  for (const bytes of [...unusual, ...cutOff, ...flipped])
    expect(await outcome(decompress(bytes))).toEqual(await outcome(gzip.decompress(bytes)))
})

test.each(['GZIP', 'Snappy', 'LZ4', 'ZSTD'])('a codec that the service has registered for %s is used', name => {
  const codecOf = codecLookup({ compression, gzip })
  const codec = { ...gzip }
  Codecs[Types[name]] = () => codec
  codecOf(Types.GZIP)
  expect(codecOf(Types[name])).toBe(codec)
  expect(codecOf(Types.None)).toBeNull()
})

test("a patch of kafkajs' own gzip codec is called", async () => {
  const patched = Buffer.from('patched')
  gzip.decompress = async () => patched
  expect(await decompress(zipped)).toBe(patched)
})
