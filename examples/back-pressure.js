// Sends mails from a queue in memory, and pauses partitions while that queue is full. The queue dies with the process,
// so a record is committed only after its mail is sent. After a kill, a mail can be sent twice.
const { hostname } = require('node:os')
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { deliver } = require('./mailer')

const MAX_QUEUED = 50
const RETRY_MS = 1000

let queue = [] // A record stays here until it is sent and committed.
let sending // the attempt at the first record, if the queue has one

// A pause outlasts a revocation, but consumer.paused() lists only the partitions that are assigned now. So the service
// remembers its pauses, or a partition that is away when the queue empties would come back paused and never be read.
const resumes = []

async function eachMessage({ topic, partition, message, pause }) {
  queue.push({ topic, partition, message })
  if (queue.length >= MAX_QUEUED) resumes.push(pause())
  if (!sending) drain()
}

async function drain() {
  while (queue.length > 0) {
    const [record] = queue
    sending = sendAndCommit(record)
    // A record that has failed stays first, because the commit of a later one would cover it.
    if ((await sending) && queue[0] === record) queue.shift()
  }
  sending = undefined
  for (const resume of resumes.splice(0)) resume()
}

// Resolves to whether the mail is sent.
async function sendAndCommit(record) {
  const { topic, partition, message } = record
  try {
    await deliver(message.value) // Give this a timeout, because all partitions wait for it.
  } catch (error) {
    // No handler throws, so the consumer reports no stall. Alert on this line, or on lag.
    console.error(`A mail could not be sent: ${error.message}`)
    await sleep(RETRY_MS)
    return false
  }
  // If the record was forgotten meanwhile, the partition's next owner may have committed a later offset.
  if (queue[0] !== record) return true
  const offset = String(BigInt(message.offset) + 1n)
  // A failed commit loses nothing, and the partition's next commit covers this record too.
  await consumer.commitOffsets([{ topic, partition, offset }]).catch(console.error)
  return true
}

// The queued records of these partitions are not committed, so they come again, to whichever pod owns them.
function forget({ partitions }, kept) {
  queue = queue.filter(record => record === kept || !partitions[record.topic]?.includes(record.partition))
}

const assignor = cooperativeStickyAssignor({
  // Rebalance listeners must only observe: see the package's docs/guarantees.md#rebalance-listeners.
  serviceKeepsUncommittedRecords: true,
  // The mail that is under way is finished and committed, so that a deploy does not repeat it.
  async onPartitionsRevoked(event) {
    forget(event, queue[0])
    await sending
  },
  onPartitionsLost: event => forget(event),
  onPartitionsAssigned: event => forget(event), // that mail may have failed, and still be queued
})

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'back-pressure', partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
