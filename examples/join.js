'use strict'
// Joins each order with its payment in memory. Both have the same key, so they are in the same partition of their
// topics, and `coPartitioned` keeps those two partitions in one process.
// Run it with: BROKERS=host:port node examples/join.js
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const topics = ['orders', 'payments']
/** For each partition number, the offsets of the records that wait for their other half. */
const unmatched = new Map()

const assignor = cooperativeStickyAssignor({
  coPartitioned: [topics],
  onPartitionsAssigned({ partitions }) {
    for (const partition of partitions.orders ?? []) unmatched.set(partition, new Map())
  },
})
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'join', partitionAssigners: [assignor], sessionTimeout: 10_000 })

async function eachMessage({ topic, partition, message }) {
  const { order } = JSON.parse(message.value)
  const waiting = unmatched.get(partition)
  const offsets = { ...waiting.get(order), [topic]: BigInt(message.offset) }
  waiting.set(order, offsets)
  if (!topics.every(each => each in offsets)) return
  console.log(`order ${order} is paid`)
  // Only whole pairs are committed, so the next owner reads the unmatched records again. This relies on payments that
  // come in the sequence of their orders.
  await consumer.commitOffsets(topics.map(each => ({ topic: each, partition, offset: String(offsets[each] + 1n) })))
  // Not before the commit: if that fails, this record is retried, and has to find its other half again.
  waiting.delete(order)
}

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
