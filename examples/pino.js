'use strict'
// Writes the log lines of this package and those of kafkajs to one pino logger.
// Run it with: BROKERS=host:port node examples/pino.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const pino = require('pino')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const logger = pino({ base: { service: 'orders' } })
const kafkajsLogger = logger.child({ from: 'kafkajs' })
const kafka = new Kafka({
  clientId: `${hostname()}-${process.pid}`,
  brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(','),
  // kafkajs' level labels are pino's method names in upper case. pino writes its own timestamp.
  logCreator:
    () =>
    ({ namespace, label, log: { message, timestamp, ...fields } }) =>
      kafkajsLogger[label.toLowerCase()]({ namespace, ...fields }, message),
})
const assignor = cooperativeStickyAssignor({ logger: logger.child({ from: 'assignor' }) })
const consumer = kafka.consumer({ groupId: 'with-pino', partitionAssigners: [assignor] })

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => {
      logger.info({ topic, partition, offset: message.offset }, 'order')
    },
  })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
