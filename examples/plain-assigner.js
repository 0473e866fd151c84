'use strict'
// The plain sticky assigner: kafkajs keeps its own consume loop, and the group's leader logs how many partitions move.
// Run it in two terminals with: BROKERS=host:port node examples/plain-assigner.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { destination, pino } = require('pino')
const { stickyAssignor } = require('kafkajs-sticky-assignor')

const logger = pino(destination({ sync: true })) // an exit loses no line

const kafka = new Kafka({
  clientId: `${hostname()}-${process.pid}`,
  brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(','),
})
const consumer = kafka.consumer({
  groupId: 'plain-assigner',
  partitionAssigners: [stickyAssignor({ logger })],
})

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1) // kafkajs has given up
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => logger.info({ partition, offset: message.offset }, 'order'),
  })
}

async function stop() {
  await consumer.disconnect()
  process.exit() // close pools and servers just before this line
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
