// transactions.mts with a producer for each input partition, for several workers and for brokers before Kafka 2.5.
// docs/recipes.md explains the rules. Run it with: BROKERS=host:port node examples/producer-per-partition.js
'use strict'
const { hostname } = require('node:os')
const { Kafka, KafkaJSMetadataNotLoaded, KafkaJSNonRetriableError, Partitioners } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const MESSAGES_PER_SEND = 500 // together they must fit into the topic's max.message.bytes
const groupId = 'invoicing'
const clientId = `${hostname()}-${process.pid}`
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId, brokers, logCreator: () => writeLog })

// Kafka turns a request away while it finishes the last transaction. kafkajs logs that as an error, although it retries.
function writeLog({ namespace, label, log }) {
  const line = JSON.stringify({ level: label, namespace, ...log })
  const isRetried = ['Connection', 'Producer'].includes(namespace) && line.includes('another concurrent operation')
  if (!isRetried) console.log(line)
}

// kafkajs does not retry sendOffsets() if it is turned away like that, as Redpanda does.
async function retryIfBusy(send, retries = 100) {
  try {
    await send()
  } catch (error) {
    if (error.type !== 'CONCURRENT_TRANSACTIONS' || retries === 0) throw error
    await new Promise(resolve => setTimeout(resolve, 50))
    await retryIfBusy(send, retries - 1)
  }
}

const partitionByKey = Partitioners.DefaultPartitioner()

function partitioner({ topic, partitionMetadata, message }) {
  message.partitionMetadata = partitionMetadata // for sendByKey(), as a kafkajs producer shows its metadata only here
  // A retry must go to the same partition, even if the topic has gained partitions meanwhile.
  message.partition ??= partitionByKey({ topic, partitionMetadata, message })
  // kafkajs would silently drop a message for a partition that its metadata lacks.
  if (!partitionMetadata[message.partition]) throw new KafkaJSMetadataNotLoaded('The partition is unknown')
  return message.partition
}

// Each send() writes to one partition, because kafkajs can lose or repeat messages when it retries a send() to several.
async function sendByKey(transaction, topic, messages) {
  const [first, ...others] = messages.map(message => ({ ...message })) // copies, because the partitioner changes them
  if (!first) return
  await transaction.send({ topic, messages: [first] }) // alone, to learn which partitions the topic has
  const { partitionMetadata } = first
  const queues = partitionMetadata.map(() => [])
  for (const message of others) queues[partitioner({ topic, partitionMetadata, message })].push(message)
  for (const queue of queues) {
    while (queue.length > 0) await transaction.send({ topic, messages: queue.splice(0, MESSAGES_PER_SEND) })
  }
}

const producers = new Map() // one for each assigned partition, by its transactional id
// With the group in the id, two services that read the same topic do not fence each other.
const idOf = (topic, partition) => `${groupId}-${topic}-${partition}`
const idsOf = partitions => Object.entries(partitions).flatMap(([topic, list]) => list.map(each => idOf(topic, each)))

// Transactions are always idempotent. The option `idempotent` would only add requests to connect().
const createProducer = transactionalId =>
  kafka.producer({
    transactionalId,
    // kafkajs would wait 300 ms whenever Kafka is still finishing the last transaction.
    retry: { initialRetryTime: 20, retries: 9 },
    maxInFlightRequests: 1,
    createPartitioner: () => partitioner,
  })

async function openProducers({ partitions }) {
  const ids = idsOf(partitions)
  for (const id of ids) if (!producers.has(id)) producers.set(id, createProducer(id))
  for (const id of ids) {
    const producer = producers.get(id)
    if (!producer) continue // The partition has moved meanwhile, and its new owner must not be fenced.
    await producer.connect()
    // A producer's first transaction fences the partition's previous owner, and ends that owner's open transaction.
    const transaction = await producer.transaction()
    await transaction.abort()
  }
}

async function closeProducers({ partitions }) {
  const ids = idsOf(partitions)
  const closing = ids.map(id => producers.get(id))
  for (const id of ids) producers.delete(id)
  await Promise.all(closing.map(producer => producer.disconnect()))
}

const assignor = cooperativeStickyAssignor({
  onPartitionsAssigned: openProducers,
  onPartitionsRevoked: closeProducers,
  onPartitionsLost: closeProducers,
  // Rebalance listeners must only observe: see the package's docs/guarantees.md#rebalance-listeners.
  serviceKeepsUncommittedRecords: true, // or else a GROUP_JOIN listener could make the consumer repeat a batch
})
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })

// If your orders can be invalid, catch the error here, log it, and return [].
const toInvoices = ({ key, value }) => [{ key, value: JSON.stringify({ invoiceFor: JSON.parse(value).order }) }]

async function eachBatch({ batch }) {
  const { topic, partition, messages } = batch
  const partitions = [{ partition, offset: String(BigInt(batch.lastOffset()) + 1n) }]
  const invoices = messages.flatMap(toInvoices)
  // Return here only if there is nothing to send to any topic: the next transaction commits past this batch.
  if (invoices.length === 0) return
  try {
    const transaction = await producers.get(idOf(topic, partition)).transaction()
    await sendByKey(transaction, 'invoices', invoices)
    await retryIfBusy(() => transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions }] }))
    await transaction.commit()
  } catch (cause) {
    // Neither retry with this producer nor replace it: if the partition has moved, a new one would fence its rightful
    // owner. kafkajs restarts the consumer if `cause` is retriable, and otherwise the process exits. The partition's
    // next producer then ends this transaction.
    throw new KafkaJSNonRetriableError(`The transaction has failed: ${cause.message}`, { cause })
  }
  console.log(`Invoiced ${topic}-${partition}, offsets ${messages[0].offset} to ${batch.lastOffset()}`)
}

// kafkajs does not restart the consumer after some errors, as when a producer has been fenced.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, partitionsConsumedConcurrently: 4, eachBatch })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
