'use strict'
// The smallest example: a plain kafkajs consumer with this package's assignor in `partitionAssigners`.
// Run it with: BROKERS=host:port node examples/minimal.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const assignor = cooperativeStickyAssignor()
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'minimal', partitionAssigners: [assignor] })

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

let isStarting = false

async function main() {
  isStarting = true
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  isStarting = false
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

// In a Kubernetes Deployment, or with the option `version`, handOver() keeps consuming until a new process has taken
// the partitions. Otherwise it returns at once. Close whatever the handler uses only after disconnect().
async function stop() {
  if (isStarting) process.exit() // Otherwise main() would go on, and join the group during the shutdown.
  await assignor.handOver()
  await consumer.disconnect()
  // An exit would cut off the log lines that are not written yet.
  for (const log of [process.stdout, process.stderr])
    if (log.writableLength > 0) await new Promise(done => log.write('', 'utf8', done))
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
