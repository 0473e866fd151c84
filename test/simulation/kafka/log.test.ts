import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytes, encode } from './codec'
import { type BatchOptions, Log } from './log'

// kafkajs has no types for its decoders.
const Batch = require('kafkajs/src/consumer/batch')
const Decoder = require('kafkajs/src/protocol/decoder')
const decodeMessages = require('kafkajs/src/protocol/requests/fetch/v4/decodeMessages')

function logOf(...batches: (BatchOptions & { count?: number })[]) {
  const log = new Log()
  for (const batch of batches) log.append({ count: 1, at: 0, size: 100, ...batch })
  return log
}

/** The offsets that kafkajs decodes from the result of `Log.read`. */
async function offsetsOf({ records, aborted = [] }: ReturnType<Log['read']>) {
  const messages = await decodeMessages(new Decoder(encode(bytes, records ?? null)))
  const abortedTransactions = aborted.map(t => ({ producerId: `${t.producer}`, firstOffset: `${t.first}` }))
  const batch: { messages: { offset: string }[] } = new Batch('t', '0', { messages, abortedTransactions })
  return batch.messages.map(({ offset }) => Number(offset))
}

test('a read ends at maxBytes, even in the middle of a batch', async () => {
  const read = logOf({}, {}, {}).read(0, 3, 450, true)
  assert.equal(read.records?.length, 450)
  assert.deepEqual(await offsetsOf(read), [0, 1])
})

test('only the first batch of a response may exceed maxBytes', async () => {
  assert.deepEqual(await offsetsOf(logOf({}, {}).read(0, 2, 10, true)), [0])
  assert.deepEqual(logOf({}, {}).read(0, 2, 10, false), {})
})

test('the last stable offset stops at an open transaction, and aborted records are not delivered', async () => {
  const log = logOf({}, { producer: 7 }, {})
  assert.equal(log.stable, 1)
  log.append({ count: 1, at: 0, producer: 7, marker: 'abort' })
  assert.deepEqual(await offsetsOf(log.read(0, log.stable, 1000, true)), [0, 2])
  assert.deepEqual([log.nextRecord(1, false), log.nextRecord(1, true), log.nextRecord(3, true)], [2, 1, undefined])
})

test('compaction leaves gaps in the offsets, and can keep the header of an emptied batch', async () => {
  const log = logOf({}, { count: 3 }, {})
  log.compact(offset => offset !== 2, { keepsEmpty: true })
  assert.equal(log.read(0, 5, 1, true).records?.length, 61)
  assert.deepEqual(await offsetsOf(log.read(0, 5, 1000, true)), [2, 4])
})
