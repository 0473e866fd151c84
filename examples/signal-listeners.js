'use strict'
// The shutdown that many applications have taken from kafkajs' examples: listeners for signals, which raise the signal
// again, and listeners for uncaught errors. Run it with: BROKERS=host:port node examples/signal-listeners.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { pool } = require('./pool')

// The id of this deploy. Leave it unset in a Kubernetes Deployment, and in development.
const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID })
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-listeners', partitionAssigners: [assignor] })

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) stopAtError(payload.error)
})

async function consume() {
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({
    async eachMessage({ message }) {
      await pool.query()
      console.log(`Stored order ${JSON.parse(message.value).order}`)
    },
  })
}

async function stopAtSignal(signal) {
  try {
    await assignor.handOver()
    await consumer.disconnect()
    await pool.end()
  } finally {
    process.kill(process.pid, signal)
  }
}
process.once('SIGTERM', stopAtSignal).once('SIGINT', stopAtSignal)

// No handOver() here: after an uncaught error, the process should not go on handling records.
async function stopAtError(error) {
  console.error(error)
  try {
    await consumer.disconnect()
    await pool.end()
  } finally {
    process.exit(1)
  }
}
process.on('uncaughtException', stopAtError).on('unhandledRejection', stopAtError)

consume()
