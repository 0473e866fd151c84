/** Starts the broker for a benchmark, and produces the records that the measured consumers read. */
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { CompressionTypes, Kafka, logLevel, Partitioners, type ProducerRecord } from 'kafkajs'
import { startKafka } from '../../test/support/kafka'
import { startSecuredKafka } from '../../test/support/secured'
import { createTopics } from '../../test/support/topics'
import { now, sleep, until } from '../../test/support/wait'

const createPartitioner = Partitioners.DefaultPartitioner

export type Broker = Awaited<ReturnType<typeof startBroker>>

/** Instead of one plain broker: one that requires TLS and SASL, or three. */
export type ClusterKind = 'secured' | 'three' | undefined

/** The broker needs no teardown: watchdog.ts removes it when the benchmark exits. */
export async function startBroker(cluster?: ClusterKind) {
  // The test broker's default heap of 256 MB is too small for thousands of partitions.
  process.env._JAVA_OPTIONS ??= '-Xms1g -Xmx1g'
  const { brokers, credentials, remove } = await (cluster === 'secured'
    ? startSecuredKafka({ properties: { 'connections.max.reauth.ms': '0' } })
    : startKafka({ asProcesses: true, nodes: cluster === 'three' ? 3 : 1 }))
  const client = new Kafka({ brokers, ...credentials, logLevel: logLevel.NOTHING, retry: { retries: 10 } })
  const admin = client.admin()
  const producer = client.producer({ createPartitioner })
  await Promise.all([admin.connect(), producer.connect()])
  const close = () => Promise.all([admin.disconnect(), producer.disconnect()]).then(remove)
  return { address: brokers[0]!, addresses: brokers, cluster, credentials, client, admin, producer, remove: close }
}

export async function createTopic({ admin }: Broker, topic: string, partitions: number): Promise<void> {
  await createTopics(admin, { [topic]: partitions })
  // A broker creates the logs of new partitions long after it has listed them in its metadata.
  await until(`that ${topic} can be read`, () => admin.fetchTopicOffsets(topic))
}

export interface Backlog {
  topic: string
  partitions: number
  /** The number of records in all partitions together. It must be a multiple of `partitions * recordsPerBatch`. */
  records: number
  recordsPerBatch: number
  /** The size of a record's value. */
  recordBytes: number
  /** Gives each record a key, a JSON value and three headers. Otherwise it has only a value of zeros. */
  isJson?: true
  isGzip?: true
  /** Writes one batch for each partition in a transaction, so that a marker follows each batch. */
  isTransactional?: true
}

/** A record as a service would write it. Its ids are random, so that it does not compress unusually well. */
function jsonRecord(valueBytes: number) {
  const hex = (bytes: number) => randomBytes(bytes).toString('hex')
  const item = () => ({ sku: hex(4), quantity: randomInt(1, 10), cents: randomInt(100_000) })
  const order = { id: randomUUID(), customer: randomUUID(), createdAt: new Date(), items: [item(), item()], note: '' }
  order.note = ''.padEnd(valueBytes - JSON.stringify(order).length, 'Please leave the parcel at the door. ')
  return {
    key: order.id,
    value: JSON.stringify(order),
    headers: { 'content-type': 'application/json', type: 'order-placed', traceparent: `00-${hex(16)}-${hex(8)}-01` },
  }
}

/** Creates the backlog's topic and fills it with records. Does nothing if an earlier measurement has created it. */
export async function ensureBacklog(broker: Broker, backlog: Backlog): Promise<void> {
  const { admin, producer } = broker
  const { topic, partitions, records, recordsPerBatch, recordBytes, isJson, isGzip } = backlog
  if ((await admin.listTopics()).includes(topic)) return
  await createTopic(broker, topic, partitions)
  const value = Buffer.alloc(recordBytes)
  // One request has one batch for each partition.
  const messages = Array.from({ length: partitions * recordsPerBatch }, (_, i) => ({
    ...(isJson ? jsonRecord(recordBytes) : { value }),
    partition: i % partitions,
  }))
  const compression = isGzip ? CompressionTypes.GZIP : CompressionTypes.None
  const request = { topic, messages, compression }
  if (backlog.isTransactional) await sendInTransactions(broker, request, records / messages.length)
  else for (let sent = 0; sent < records; sent += messages.length) await producer.send(request)
}

/** Several producers take turns, because each has to wait until its last transaction's markers are written. */
async function sendInTransactions({ client }: Broker, request: ProducerRecord, count: number): Promise<void> {
  let left = count
  async function send() {
    const retry = { retries: 100, initialRetryTime: 10, maxRetryTime: 200 }
    const producer = client.producer({ transactionalId: randomUUID(), retry, createPartitioner })
    await producer.connect()
    while (left-- > 0) {
      const transaction = await producer.transaction()
      await transaction.send(request)
      await transaction.commit()
    }
    await producer.disconnect()
  }
  await Promise.all(Array.from({ length: 8 }, send))
}

export interface Traffic {
  topics: string[]
  /** The partition count of each topic. */
  partitions: number
  perSecond: number
  recordBytes?: number
  /** Sends each record to the next topic. Otherwise all partitions of one topic get a record first. */
  alternatesTopics?: true
  /** Picks each partition at random. In turns, the members of a round robin would get records at even intervals. */
  isRandom?: true
}

/** Produces a record whose value is the time (`now()`, in ms), from which the consumer computes the latency. */
export const sendRecord = ({ producer }: Broker, topic: string, partition: number, bytes = 0) =>
  producer.send({ topic, messages: [{ partition, value: String(now()).padEnd(bytes) }] })

/** Produces one record at a time, by default to all partitions in turn, for as long as `measure` runs. */
export async function withTraffic<T>(broker: Broker, traffic: Traffic, measure: () => Promise<T>): Promise<T> {
  const { topics, partitions, perSecond } = traffic
  let measuring = true
  async function send() {
    const start = now()
    for (let sent = 0; measuring; sent++) {
      const earlyMs = start + (sent * 1000) / perSecond - now()
      if (earlyMs > 0) await sleep(earlyMs)
      const turn = traffic.isRandom ? randomInt(topics.length * partitions) : sent
      const [topicTurn, partitionTurn] = traffic.alternatesTopics
        ? [turn, Math.floor(turn / topics.length)]
        : [Math.floor(turn / partitions), turn]
      await sendRecord(broker, topics[topicTurn % topics.length]!, partitionTurn % partitions, traffic.recordBytes)
    }
  }
  const [result] = await Promise.all([measure().finally(() => (measuring = false)), send()])
  return result
}
