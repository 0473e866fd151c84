// The README's example. Run it with: BROKERS=host:port node examples/minimal.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const assignor = cooperativeStickyAssignor()
const kafka = new Kafka({ clientId: hostname(), brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const consumer = kafka.consumer({ groupId: 'orders', partitionAssigners: [assignor] })

// If you already have a shutdown, begin it with these two awaits. Do not add a second listener.
async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit() // close pools and servers just before this line
}
process.once('SIGTERM', stop).once('SIGINT', stop)

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1) // kafkajs has given up
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ partition, message }) => console.log(partition, String(message.value)) })
}
main()
