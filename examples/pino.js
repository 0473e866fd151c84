'use strict'
// Writes the log lines of this package and those of kafkajs to one pino logger. The field `logger` tells them apart.
// Run it with: BROKERS=host:port node examples/pino.js
const { hostname } = require('node:os')
const { Kafka, logLevel } = require('kafkajs')
const { destination, pino } = require('pino')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const logger = pino({ base: { service: 'orders' } }, destination({ sync: true })) // an exit loses no line

const kafka = new Kafka({
  clientId: `${hostname()}-${process.pid}`,
  brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(','),
  logCreator: () => entry => {
    // pino writes its own timestamp.
    const { message, timestamp, ...fields } = entry.log
    const line = { namespace: entry.namespace, ...fields }
    if (entry.level === logLevel.ERROR) logger.error(line, message)
    else if (entry.level === logLevel.WARN) logger.warn(line, message)
    else if (entry.level === logLevel.INFO) logger.info(line, message)
    else logger.debug(line, message)
  },
})
const assignor = cooperativeStickyAssignor({ logger: logger.child({ logger: 'assignor' }) })
const consumer = kafka.consumer({ groupId: 'with-pino', partitionAssigners: [assignor] })

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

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
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
