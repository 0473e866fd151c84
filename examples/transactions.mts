// Writes one invoice for each order. A batch's invoices and its offset are committed in one Kafka transaction.
// docs/recipes.md explains the rules. Run it with: BROKERS=host:port node --import=tsx examples/transactions.mts
//
// A batch that always fails ends the process at each start. So skip invalid orders, lower MESSAGES_PER_SEND if a send()
// can exceed max.message.bytes, and lower maxBytesPerPartition if a batch can outlast transactionTimeout.
// A batch without any output needs no transaction, and shows as lag until the next one commits past it.
import { hostname } from 'node:os'
import {
  type EachBatchPayload,
  Kafka,
  type LogEntry,
  type Message,
  type PartitionerArgs,
  Partitioners,
  type Transaction,
} from 'kafkajs'
import { cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'

const MESSAGES_PER_SEND = 500 // together they must fit into the topic's max.message.bytes
const groupId = 'invoicing'
// No two running processes may share this name, and a restart should keep it. A container keeps its hostname and pid.
const clientId = process.env.INSTANCE ?? `${hostname()}-${process.pid}`
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId, brokers, logCreator: () => writeLog })
// Without this option, a GROUP_JOIN listener that you add could make the consumer repeat a batch.
const assignor = cooperativeStickyAssignor({ serviceKeepsUncommittedRecords: true })
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })

// Kafka turns a request away while it finishes the last transaction. kafkajs logs that as an error, although it retries.
function writeLog({ namespace, label, log }: LogEntry) {
  const line = JSON.stringify({ level: label, namespace, ...log })
  const isRetried = ['Connection', 'Producer'].includes(namespace) && line.includes('another concurrent operation')
  if (!isRetried) console.log(line)
}

// kafkajs does not retry sendOffsets() if it is turned away like that, as Redpanda does.
async function retryIfBusy(send: () => Promise<void>, retries = 100): Promise<void> {
  try {
    await send()
  } catch (error) {
    if ((error as { type?: string }).type !== 'CONCURRENT_TRANSACTIONS' || retries === 0) throw error
    await new Promise(resolve => setTimeout(resolve, 50))
    await retryIfBusy(send, retries - 1)
  }
}

const partitionByKey = Partitioners.DefaultPartitioner()
// For sendByKey(), as a kafkajs producer shows its metadata only to the partitioner.
const metadataOf = new WeakMap<Message, PartitionerArgs['partitionMetadata']>()

function partitioner({ topic, partitionMetadata, message }: PartitionerArgs) {
  metadataOf.set(message, partitionMetadata)
  // A retry must go to the same partition, even if the topic has gained partitions meanwhile.
  message.partition ??= partitionByKey({ topic, partitionMetadata, message })
  // kafkajs would silently drop a message for a partition that its metadata lacks. This error makes it reload them.
  if (!partitionMetadata[message.partition])
    throw Object.assign(new Error('The partition is unknown'), { name: 'KafkaJSMetadataNotLoaded', retriable: true })
  return message.partition
}

// Each send() writes to one partition, because kafkajs can lose or repeat messages when it retries a send() to several.
async function sendByKey(transaction: Transaction, topic: string, messages: Message[]) {
  const [first, ...others] = messages.map(message => ({ ...message })) // copies, because the partitioner changes them
  if (!first) return
  await transaction.send({ topic, messages: [first] }) // alone, to learn which partitions the topic has
  const partitionMetadata = metadataOf.get(first)!
  const queues = partitionMetadata.map((): Message[] => [])
  for (const message of others) queues[partitioner({ topic, partitionMetadata, message })]!.push(message)
  for (const queue of queues) {
    while (queue.length > 0) await transaction.send({ topic, messages: queue.splice(0, MESSAGES_PER_SEND) })
  }
}

// Transactions are always idempotent. The option `idempotent` would only add requests to connect().
const createProducer = () =>
  kafka.producer({
    transactionalId: `${groupId}-${clientId}`,
    transactionTimeout: 10_000, // how long a process that never comes back holds up its partitions and the readers
    // kafkajs would wait 300 ms whenever Kafka is still finishing the last transaction.
    retry: { initialRetryTime: 20, retries: 9 },
    maxInFlightRequests: 1,
    createPartitioner: () => partitioner,
  })
let producer = createProducer()

// A producer's first transaction ends the one that an earlier producer with its transactionalId has left open.
async function connectProducer() {
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.abort()
}

async function replaceProducer() {
  await producer.disconnect()
  producer = createProducer()
  await connectProducer()
}

// If your orders can be invalid, catch the error here, log it, and return [].
const toInvoices = ({ key, value }: Pick<Message, 'key' | 'value'>) => [
  { key: key ?? null, value: JSON.stringify({ invoiceFor: JSON.parse(String(value)).order }) },
]

async function eachBatch({ batch }: EachBatchPayload) {
  const { topic, partition, messages } = batch
  const partitions = [{ partition, offset: String(BigInt(batch.lastOffset()) + 1n) }]
  const invoices = messages.flatMap(toInvoices)
  // Return here only if there is nothing to send to any topic: the next transaction commits past this batch.
  if (invoices.length === 0) return
  let transaction: Transaction | undefined
  try {
    transaction = await producer.transaction()
    await sendByKey(transaction, 'invoices', invoices)
    await retryIfBusy(() => transaction!.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions }] }))
    await transaction.commit()
  } catch (cause) {
    // sendOffsets() is refused if this pod has dropped out of its group. The partition's next owner gets the batch.
    if ((cause as { type?: string }).type === 'REBALANCE_IN_PROGRESS') {
      await transaction!.abort().catch(replaceProducer).catch(exit)
      throw cause
    }
    // After any other error, only Kafka knows whether the batch is committed, so the consumer must not retry it. kafkajs
    // restarts the consumer if `cause` is retriable. Otherwise the process exits, as after a transactionTimeout.
    await replaceProducer().catch(exit)
    throw Object.assign(new Error(`The transaction has failed: ${cause}`, { cause }), { retriable: false })
  }
  console.log(`Invoiced ${topic}-${partition}, offsets ${messages[0]!.offset} to ${batch.lastOffset()}`)
}

function exit(error: unknown) {
  console.error(error)
  process.exit(1)
}

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) exit(payload.error)
})

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

async function main() {
  await connectProducer()
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ autoCommit: false, eachBatch })
}
main()
