'use strict'
// Writes an invoice for each order. A batch's invoices and its offset are committed in one Kafka transaction.
// kafkajs logs an error and retries if a transaction begins while the broker is still finishing the previous one.
// Run it with: BROKERS=host:port node examples/transactions.js
const { hostname } = require('node:os')
const { Kafka, Partitioners } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const groupId = 'invoicing'
const clientId = `${hostname()}-${process.pid}`
const assignor = cooperativeStickyAssignor()
const kafka = new Kafka({ clientId, brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })
const producer = kafka.producer({
  transactionalId: `${groupId}-${clientId}`,
  idempotent: true,
  maxInFlightRequests: 1,
  createPartitioner: Partitioners.DefaultPartitioner,
})

const toInvoice = ({ key, value }) => ({ key, value: JSON.stringify({ invoiceFor: JSON.parse(value).order }) })

async function eachBatch({ batch, resolveOffset, heartbeat }) {
  const { topic, partition, messages } = batch
  const partitions = [{ partition, offset: String(BigInt(batch.lastOffset()) + 1n) }]
  const transaction = await producer.transaction()
  try {
    await transaction.send({ topic: 'invoices', messages: messages.map(toInvoice) })
    await transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions }] })
  } catch (error) {
    await transaction.abort()
    throw error
  }
  await transaction.commit()
  resolveOffset(batch.lastOffset())
  console.log(`Invoiced partition ${partition}, offsets ${messages[0].offset} to ${batch.lastOffset()}`)
  await heartbeat()
}

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachBatch })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  await producer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
