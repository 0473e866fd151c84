'use strict'
// Two consumers in one process, each with an assignor of its own.
// Run it with: BROKERS=host:port node examples/several-consumers.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })

const readers = ['orders', 'payments'].map(topic => {
  const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID })
  const consumer = kafka.consumer({ groupId: `${topic}-reader`, partitionAssigners: [assignor] })
  return { topic, assignor, consumer }
})

async function stop() {
  await Promise.all(readers.map(({ assignor, consumer }) => assignor.handOver().then(() => consumer.disconnect())))
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

async function start({ topic, consumer }) {
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) process.exit(1) // kafkajs has given up
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => console.log(topic, String(message.value)) })
}

// Start all consumers at once: handOver() cancels a start only if connect() has been called.
for (const reader of readers) start(reader)
