// Keeps each customer's orders in a row, and caches the rows. The cache outlives rebalances, so a cached row can be out
// of date. That loses no update, because a row is written only if its version in the database is still the cached one.
const { isUtf8 } = require('node:buffer')
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { stickyAssignor } = require('kafkajs-sticky-assignor')
const { LRUCache } = require('lru-cache')
const database = require('./write-through-sql')

const groupId = process.env.GROUP_ID ?? 'write-through'
const MAX_ATTEMPTS = 10

const cache = new LRUCache({ max: 10_000 }) // counts rows. If your rows can grow large, use maxSize.

async function addOrder(customer, order) {
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const row = cache.get(customer) ?? (await database.read(customer))
    const orders = [...new Set(row.orders).add(order)] // a copy, because the write can fail
    const written = await database.writeIfUnchanged(customer, orders, row.version)
    if (written) {
      cache.set(customer, written)
      return written
    }
    cache.delete(customer)
  }
  throw new Error(`The row of ${customer} has changed during each of ${MAX_ATTEMPTS} attempts to write it`)
}

function parse({ topic, partition, message: { key, value, offset } }) {
  try {
    if (!key?.length || !isUtf8(key) || key.includes(0)) throw new Error("its key must be a customer's name, as text")
    const order = JSON.parse(value)?.order
    if (!Number.isSafeInteger(order)) throw new Error('its value must be like {"order":123}')
    return { customer: String(key), order }
  } catch (cause) {
    throw new Error(`The record ${topic}-${partition}@${offset} is invalid: ${cause.message}`, { cause })
  }
}

async function eachMessage(record) {
  const { customer, order } = parse(record)
  const { orders } = await addOrder(customer, order)
  console.log(`saved order ${order} of ${customer}, who now has ${orders.length}`)
}

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId, partitionAssigners: [stickyAssignor()] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await database.createTables()
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({ eachMessage })
}

async function stop() {
  await consumer.disconnect()
  await database.close()
  process.exit() // A connection to a database that hangs would keep the process alive.
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
