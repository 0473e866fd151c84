'use strict'
// Shows a group whose members subscribe to different topics. This package assigns each topic only to its subscribers. Stock
// kafkajs' round robin would also give partitions to members that do not subscribe, and nobody would read those.
// Run it with: TOPICS=orders,payments node examples/several-topics.js
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const topics = (process.env.TOPICS ?? 'orders').split(',')
const kafka = new Kafka({ brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const consumer = kafka.consumer({
  groupId: 'several-topics',
  partitionAssigners: [
    cooperativeStickyAssignor({ onRebalance: ({ assigned }) => console.log('mine now', JSON.stringify(assigned)) }),
  ],
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => consumer.disconnect())

main().catch(error => {
  console.error(error)
  process.exit(1)
})
