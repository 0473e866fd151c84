// Collects records in a buffer, writes them in batches, and commits their offsets after the write. A record leaves the
// buffer only when it has been written, so no commit can cover an unwritten record. A record can be written twice.
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const database = require('./buffer-sql')

const groupId = process.env.GROUP_ID ?? 'buffer'
const MAX_RECORDS = Number(process.env.MAX_RECORDS ?? 500)
const MAX_BYTES = 5_000_000
const FLUSH_INTERVAL_MS = 1000

const buffer = new Map() // by topic, partition and offset, so a record that is delivered again replaces itself
const offsets = new Map() // what to commit after the next write, by topic and partition
let bytes = 0
let flushing
let hasFailed = false // makes the next handler call flush too, so that its errors raise the stall alert

// Starts a flush, or joins the running one. No record is added during a flush, so one flush always empties the buffer.
function flush() {
  flushing ??= writeAndCommit().finally(() => (flushing = undefined))
  return flushing
}

async function writeAndCommit() {
  hasFailed = false
  if (buffer.size === 0) return
  await database.write([...buffer.values()]).catch(cause => {
    hasFailed = true
    // kafkajs retries a plain Error, but not every error of a client, such as the TypeError of fetch().
    throw new Error(`The buffer could not be written: ${cause.message || cause.code}`, { cause })
  })
  console.log(`wrote ${buffer.size} records`)
  buffer.clear()
  bytes = 0
  if (offsets.size === 0) return
  // A failed commit loses nothing, and the partition's next commit covers these records too.
  await consumer.commitOffsets([...offsets.values()]).catch(error => console.error('The commit has failed:', error))
  offsets.clear()
}

// A second call with the same offset replaces the first. So split a record into several rows only in write().
async function add(record) {
  while (flushing || hasFailed || buffer.size >= MAX_RECORDS || bytes >= MAX_BYTES) await flush()
  // An await below this line would let a flush start, which would then drop this record unwritten.
  const { topic, partition, offset, value } = record
  buffer.set(`${topic}/${partition}/${offset}`, record)
  offsets.set(`${topic}/${partition}`, { topic, partition, offset: `${BigInt(offset) + 1n}` })
  bytes += value?.length ?? 0
}

async function eachMessage({ topic, partition, message }) {
  // Decode or enrich the record here. Filter in write(), because only added records are committed.
  await add({ topic, partition, ...message })
}

async function flushRegularly() {
  await flush().catch(error => console.error(error.message))
  setTimeout(flushRegularly, FLUSH_INTERVAL_MS).unref()
}

// Records from before a move are still written, but not committed: another member may have committed a later offset.
function forgetOffsets({ partitions }) {
  for (const [topic, ids] of Object.entries(partitions)) for (const id of ids) offsets.delete(`${topic}/${id}`)
}

const assignor = cooperativeStickyAssignor({
  // Rebalance listeners must only observe: see the package's docs/guarantees.md#rebalance-listeners.
  serviceKeepsUncommittedRecords: true,
  onPartitionsRevoked: event => flush().finally(() => forgetOffsets(event)),
  onPartitionsLost: forgetOffsets,
  onPartitionsAssigned: forgetOffsets,
})

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await database.createTables()
  flushRegularly()
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect() // calls onPartitionsRevoked, which flushes
  await database.close()
  process.exit() // A connection to a database that hangs would keep the process alive.
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
