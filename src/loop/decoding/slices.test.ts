import { expect, jest, test } from '@jest/globals'
import fc from 'fast-check'
import { decodeRecords } from './record-batches'
import { sliceRecords } from './slices'

const Record = require('kafkajs/src/protocol/recordBatch/record/v0')
const MessageSet = require('kafkajs/src/protocol/messageSet')
const { RecordBatch } = require('kafkajs/src/protocol/recordBatch/v0')

jest.setTimeout(120_000)

const modules = {
  Decoder: require('kafkajs/src/protocol/decoder'),
  decodeMessageSet: require('kafkajs/src/protocol/messageSet/decoder'),
  compression: require('kafkajs/src/protocol/message/compression'),
  gzip: require('kafkajs/src/protocol/message/compression/gzip'),
}
const decode = (batches: Buffer) => decodeRecords('t-0', batches, modules)
const offsetsOf = (messages: readonly { offset: string }[]) => messages.map(({ offset }) => Number(offset))

async function batchOf(firstOffset: number, isKept: boolean[], header = {}, bits = 0): Promise<Buffer> {
  const records = isKept.flatMap((kept, offsetDelta) => (kept ? Record({ offsetDelta, value: 'v' }) : []))
  const { buffer } = await RecordBatch({ ...header, firstOffset, lastOffsetDelta: isKept.length - 1, records })
  buffer[22] |= bits
  return buffer
}

/** Producer 0 has no transactions. The others write a batch, which compaction may have thinned out, or a marker. */
const write = fc.record({
  producerId: fc.nat(2),
  marker: fc.constantFrom(null, null, 'commit', 'abort'),
  isKept: fc.array(fc.boolean(), { minLength: 1, maxLength: 4 }),
  compression: fc.nat(1),
})

test('slices of any size have the records of a log with transactions and gaps, from the fetch offset on', () =>
  fc.assert(
    fc.asyncProperty(
      fc.array(write, { minLength: 1, maxLength: 12, size: 'max' }),
      fc.nat(6),
      fc.nat(8),
      async (writes, from, size) => {
        const batches: Buffer[] = []
        const all: number[] = []
        const hidden: number[] = []
        const abortedTransactions: { producerId: bigint; firstOffset: bigint }[] = []
        const open = new Map<number, { firstOffset: number; offsets: number[] }>()
        let end = 0
        for (const { producerId, marker, compression, ...write } of writes) {
          const transaction = open.get(producerId) ?? { firstOffset: end, offsets: [] }
          const isMarker = producerId > 0 && marker !== null
          const isKept = isMarker ? [true] : write.isKept
          const offsets = isKept.flatMap((kept, delta) => (kept ? end + delta : []))
          batches.push(await batchOf(end, isKept, { producerId, compression }, isMarker ? 0x30 : producerId && 0x10))
          all.push(...offsets)
          end += isKept.length
          transaction.offsets.push(...offsets)
          open.set(producerId, transaction)
          if (!isMarker) continue
          open.delete(producerId)
          hidden.push(...(marker === 'abort' ? transaction.offsets : offsets))
          if (marker === 'abort')
            abortedTransactions.push({ producerId: BigInt(producerId), firstOffset: BigInt(transaction.firstOffset) })
        }
        const fetched = { records: Buffer.concat(batches), abortedTransactions }
        const slices = sliceRecords(fetched, BigInt(from), size || Number.POSITIVE_INFINITY, decode)
        const decoded = await Promise.all(slices.map(slice => slice.decode()))
        const within = all.filter(offset => offset >= from)
        expect(offsetsOf(decoded.flatMap(each => each.rawMessages))).toEqual(all)
        expect(offsetsOf(decoded.flatMap(each => each.messagesWithinOffset))).toEqual(within)
        expect(offsetsOf(decoded.flatMap(each => each.messages))).toEqual(within.filter(each => !hidden.includes(each)))
        for (const [i, slice] of slices.entries()) expect([null, decoded[i]!.messages.length]).toContain(slice.size)
      },
    ),
    { numRuns: 300 },
  ))

const slicesOf = (batches: Buffer[], from: bigint, size: number) =>
  sliceRecords({ records: Buffer.concat(batches), abortedTransactions: [] }, from, size, decode)
const threeEach = () => Promise.all([0, 3, 6, 9, 12].map(first => batchOf(first, [true, true, true])))

test('the headers tell the size of each slice, unless it begins before the fetch offset', async () => {
  expect(slicesOf(await threeEach(), 0n, 4).map(({ size }) => size)).toEqual([6, 6, 3])
  expect(slicesOf(await threeEach(), 1n, 4).map(({ size }) => size)).toEqual([null, 6, 3])
})

test.each<[string, (batch: Buffer) => unknown]>([
  ['its records are zeroed', batch => batch.fill(0, 61)],
  ['it is zeroed', batch => batch.fill(0)],
  ['it counts no record', batch => batch.writeInt32BE(0, 57)],
  ['its length is negative', batch => batch.writeInt32BE(-12, 8)],
])('the slice of a batch is undecodable if %s', async (_, damage) => {
  const batches = await threeEach()
  damage(batches[1]!)
  const [sound, damaged] = slicesOf(batches, 0n, 1)
  expect(offsetsOf((await sound!.decode()).messages)).toEqual([0, 1, 2])
  await expect(damaged!.decode()).rejects.toMatchObject({ name: 'RangeError' })
})

test('messages of an old format are one slice', async () => {
  const { buffer } = MessageSet({ messageVersion: 1, entries: [{ value: 'v' }] })
  const batches = [4n, 5n, 6n].map(offset => Buffer.from(buffer).fill(0, 0, 8).fill(Number(offset), 7, 8))
  const slices = slicesOf(batches, 5n, 1)
  expect([slices.length, offsetsOf((await slices[0]!.decode()).messages)]).toEqual([1, [5, 6]])
})
