'use strict'
// Ends the process with status 1 when the consumer has been stalled for too long, as a job should in an outage.
// Run it with: BROKERS=host:port MAX_STALL_MS=300000 node examples/exit-on-stall.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const assignor = cooperativeStickyAssignor()
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'exit-on-stall', partitionAssigners: [assignor] })

const maxStallMs = Number(process.env.MAX_STALL_MS ?? 300_000)
setInterval(() => {
  const { stalledMs, reason } = assignor.status()
  if (stalledMs <= maxStallMs) return
  console.error(`The consumer has been stalled for ${stalledMs} ms (${reason})`)
  // Do not wait for disconnect(): it waits for running handlers, which may hang.
  process.exit(1)
}, 1000).unref() // With unref(), this timer does not keep a finished job alive.

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
