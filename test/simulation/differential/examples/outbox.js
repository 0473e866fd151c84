// @ts-nocheck: the program is plain JavaScript, as its users have it.
// Back-pressure with autoCommit, which docs/recipes.md allows only for a durable queue. It is played with both kinds.
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { outbox } = require('./mailer')

// A pause outlasts a revocation, but consumer.paused() lists only the partitions that are assigned now. So the service
// remembers its pauses, or a partition that is away at the drain would come back paused and never be read.
const resumes = []

async function eachMessage({ message, pause }) {
  await outbox.add(message.value)
  if (outbox.isFull()) resumes.push(pause())
}

outbox.on('drain', () => {
  for (const resume of resumes.splice(0)) resume()
})

const assignor = cooperativeStickyAssignor()
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'back-pressure', partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({ eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
