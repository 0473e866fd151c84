'use strict'
// Writes exactly one invoice for each order. A batch's invoices and its offset are committed in one Kafka transaction.
// docs/recipes.md explains the rules, and what they cost. Run it with: BROKERS=host:port node examples/transactions.js
const { hostname } = require('node:os')
const { Kafka, KafkaJSMetadataNotLoaded, KafkaJSNonRetriableError } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const INVOICES_PER_SEND = 500 // together they must fit into the topic's max.message.bytes
const groupId = 'invoicing'
const clientId = `${hostname()}-${process.pid}`
const kafka = new Kafka({ clientId, brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const producers = new Map() // one for each assigned partition

function createProducer(partition) {
  // Write to one partition, also in a retry: kafkajs can lose or repeat records when it retries a send() to several.
  function partitioner({ message, partitionMetadata }) {
    message.partition ??= partition % partitionMetadata.length
    // kafkajs would silently drop a record for a partition that outdated metadata lacks.
    if (message.partition >= partitionMetadata.length) throw new KafkaJSMetadataNotLoaded('The partition is unknown')
    return message.partition
  }
  // Transactions are always idempotent. The option `idempotent` would only add requests to connect().
  return kafka.producer({
    transactionalId: `${groupId}-orders-${partition}`,
    maxInFlightRequests: 1,
    createPartitioner: () => partitioner,
  })
}

async function openProducers({ partitions }) {
  for (const partition of partitions.orders) {
    if (!producers.has(partition)) producers.set(partition, createProducer(partition))
  }
  for (const partition of partitions.orders) {
    const producer = producers.get(partition)
    if (!producer) continue // The partition has moved meanwhile, and its new owner must not be fenced.
    await producer.connect()
    // A producer's first transaction fences the partition's previous owner, and ends that owner's open transaction.
    const transaction = await producer.transaction()
    await transaction.abort()
  }
}

async function closeProducers({ partitions }) {
  const closing = partitions.orders.map(partition => producers.get(partition))
  for (const partition of partitions.orders) producers.delete(partition)
  await Promise.all(closing.map(producer => producer.disconnect()))
}

const assignor = cooperativeStickyAssignor({
  onPartitionsAssigned: openProducers,
  onPartitionsRevoked: closeProducers,
  onPartitionsLost: closeProducers,
  serviceKeepsUncommittedRecords: true, // or else a GROUP_JOIN listener could make the consumer repeat a batch
})
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })

const toInvoice = ({ key, value }) => ({ key, value: JSON.stringify({ invoiceFor: JSON.parse(value).order }) })

async function eachBatch({ batch }) {
  const { topic, partition, messages } = batch
  const partitions = [{ partition, offset: String(BigInt(batch.lastOffset()) + 1n) }]
  const invoices = messages.map(toInvoice)
  try {
    const transaction = await producers.get(partition).transaction()
    while (invoices.length > 0) {
      await transaction.send({ topic: 'invoices', messages: invoices.splice(0, INVOICES_PER_SEND) })
    }
    await transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions }] })
    await transaction.commit()
  } catch (cause) {
    // Restart the consumer instead of retrying. The partition's next producer then ends this transaction.
    throw new KafkaJSNonRetriableError(`The transaction has failed: ${cause.message}`, { cause })
  }
  console.log(`Invoiced partition ${partition}, offsets ${messages[0].offset} to ${batch.lastOffset()}`)
}

// kafkajs does not restart the consumer after some errors, as when a producer has been fenced.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachBatch })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
