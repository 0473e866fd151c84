'use strict'
// Collects records in a buffer, writes them in batches, and commits their offsets after the write. A record leaves the
// buffer only when it has been written, so no commit can cover an unwritten record. A record can be written twice.
// Run it with: BROKERS=host:port node examples/buffer.js
const { appendFile } = require('node:fs/promises')
const { hostname, tmpdir } = require('node:os')
const { join } = require('node:path')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

// Stands for your database. write() must resolve only when all records are stored, and should have a timeout.
const database = {
  async write(records) {
    const rows = records.map(({ partition, message }) => `${partition} ${message.offset} ${message.value}\n`)
    await appendFile(join(process.env.STORE ?? tmpdir(), 'orders.rows'), rows.join(''))
    console.log(`wrote ${rows.length} records`)
  },
  async close() {},
}

const MAX_RECORDS = Number(process.env.MAX_RECORDS ?? 500)
const FLUSH_INTERVAL_MS = 1000

const buffer = []
let lastFlush = Promise.resolve()

// Flushes run one after the other, so a commit cannot overtake an earlier write or commit.
function flush() {
  const result = lastFlush.then(writeAndCommit)
  lastFlush = result.catch(error => console.error('The flush has failed, and the buffer keeps its records:', error))
  return result
}

async function writeAndCommit() {
  const records = [...buffer]
  if (records.length === 0) return
  await database.write(records)
  buffer.splice(0, records.length)

  const offsets = new Map()
  for (const { topic, partition, message, hasMoved } of records)
    if (!hasMoved) offsets.set(`${topic}-${partition}`, { topic, partition, offset: `${BigInt(message.offset) + 1n}` })
  if (offsets.size === 0) return
  // A failed commit loses nothing, and the partition's next commit covers these records too.
  await consumer.commitOffsets([...offsets.values()]).catch(error => console.error('The commit has failed:', error))
}

// Flushes by size. The handler waits for the flush, so a slow database slows the consumer down and memory is bounded.
async function eachMessage({ topic, partition, message }) {
  if (buffer.length >= MAX_RECORDS)
    await flush().catch(cause => {
      // kafkajs retries a plain Error, but not every error of a database client, such as the TypeError of fetch().
      throw new Error('The buffer is full, and could not be written', { cause })
    })
  buffer.push({ topic, partition, message, hasMoved: false })
}

// Flushes by time. flush() has already logged a failure, and the next flush tries again.
function flushLater() {
  setTimeout(() => flush().then(flushLater, flushLater), FLUSH_INTERVAL_MS).unref()
}

// Records from before a move are still written, but not committed: another member may have committed a later offset.
const recordsOf = partitions => buffer.filter(({ topic, partition }) => partitions[topic]?.includes(partition))
function markAsMoved(records) {
  for (const record of records) record.hasMoved = true
}

const assignor = cooperativeStickyAssignor({
  serviceKeepsUncommittedRecords: true,
  async onPartitionsRevoked({ partitions }) {
    const records = recordsOf(partitions) // before the first await: the partitions may come back during a slow flush
    await flush().finally(() => markAsMoved(records))
  },
  onPartitionsLost: ({ partitions }) => markAsMoved(recordsOf(partitions)),
  onPartitionsAssigned: ({ partitions }) => markAsMoved(recordsOf(partitions)),
})

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'buffer', partitionAssigners: [assignor] })

async function main() {
  flushLater()
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect() // calls onPartitionsRevoked, which flushes
  await database.close()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
