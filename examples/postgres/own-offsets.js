// Saves each offset in the same transaction as its record's result, so that no record counts twice, even after a crash.
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const database = require('./own-offsets-sql')

const groupId = process.env.GROUP_ID ?? 'own-offsets'

// The package reads a new partition only after this function has succeeded. A partition without a stored offset gets
// no seek, and so starts at the group's offset in Kafka.
async function onPartitionsAssigned({ partitions }) {
  for (const { topic, partition, offset } of await database.loadOffsets(groupId))
    if (partitions[topic]?.includes(partition)) consumer.seek({ topic, partition, offset })
}

async function eachMessage({ topic, partition, message }) {
  const record = `${topic}-${partition}@${message.offset}`
  if (await database.saveOnce(groupId, { topic, partition, message })) console.log(`saved ${record}`)
  else console.error(`skipped ${record}, which is below the stored offset`)
}

const assignor = cooperativeStickyAssignor({ onPartitionsAssigned })

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await database.createTables()
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  // autoCommit stays on, so that lag alerts work. It commits a record only after eachMessage has saved the record.
  await consumer.run({ eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  await database.close()
  process.exit() // A connection to a database that hangs would keep the process alive.
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
