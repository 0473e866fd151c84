// Connects totals.js to Kafka. Run it with: BROKERS=host:port STORE=folder node main.js
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { createStore } = require('./store')
const { createTotals } = require('./totals')

const { eachMessage, ...callbacks } = createTotals({
  store: createStore(process.env.STORE),
  seek: position => consumer.seek(position),
})
const assignor = cooperativeStickyAssignor(callbacks)
const kafka = new Kafka({ brokers: process.env.BROKERS.split(',') })
const consumer = kafka.consumer({ groupId: 'totals', partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect() // calls onPartitionsRevoked, which saves
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
