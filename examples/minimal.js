'use strict'
// The smallest example: a plain kafkajs consumer with this package's assignor in `partitionAssigners`.
// Run it with: BROKERS=host:port node examples/minimal.js
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const kafka = new Kafka({ brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const consumer = kafka.consumer({ groupId: 'minimal', partitionAssigners: [cooperativeStickyAssignor()] })

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

// Disconnecting leaves the group, so the other members take the partitions over at once instead of after the session timeout.
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => consumer.disconnect())

main().catch(error => {
  console.error(error)
  process.exit(1)
})
