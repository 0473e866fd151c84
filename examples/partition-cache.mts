// Counts each customer's orders and payments, in one cache for each partition number of the two topics.
// Run it with: BROKERS=host:port STORE=folder node --import=tsx examples/partition-cache.mts
import { appendFile, readFile } from 'node:fs/promises'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { type EachMessagePayload, Kafka } from 'kafkajs'
import { cooperativeStickyAssignor, type PartitionsEvent } from 'kafkajs-sticky-assignor'
import pino from 'pino'

type Topic = 'orders' | 'payments'
type Row = { topic: Topic; offset: number; customer: string }

// Stands for a database that all pods share: a file for each partition number, with a row for each record. A real table
// would have the primary key (topic, partition, offset), and ignore a repeated insert. New topics need a new STORE.
const fileOf = (partition: number) => join(process.env.STORE ?? tmpdir(), `accounts-${partition}.jsonl`)
const database = {
  insert: (partition: number, row: Row) => appendFile(fileOf(partition), `${JSON.stringify(row)}\n`),
  async rowsOf(partition: number): Promise<Row[]> {
    const lines = (await readFile(fileOf(partition), { encoding: 'utf8', flag: 'a+' })).split('\n')
    return lines.slice(0, -1).map(line => JSON.parse(line))
  },
}

/** The accounts of the customers whose key belongs to one partition number. */
class Accounts {
  readonly partition: number
  readonly byCustomer = new Map<string, Record<Topic, number>>()
  private readonly nextOffsets = { orders: 0, payments: 0 }

  constructor(partition: number) {
    this.partition = partition
  }

  // Kafka delivers a record again after a crash, so its offset tells whether it is new.
  has({ topic, offset }: Row) {
    return offset < this.nextOffsets[topic]
  }

  add(row: Row) {
    if (this.has(row)) return
    this.nextOffsets[row.topic] = row.offset + 1
    const account = this.byCustomer.get(row.customer) ?? { orders: 0, payments: 0 }
    account[row.topic]++
    this.byCustomer.set(row.customer, account)
  }

  async load() {
    for (const row of await database.rowsOf(this.partition)) this.add(row)
  }
}

const logger = pino(pino.destination({ sync: true }))
const topics = ['orders', 'payments']
const caches = new Map<number, Accounts>()

// Look at both topics: while a pod with stock kafkajs is in the group, this pod can get a partition of only one.
const numbersIn = ({ partitions }: PartitionsEvent) => [...new Set(Object.values(partitions).flat())]

function drop(event: PartitionsEvent) {
  for (const partition of numbersIn(event)) caches.delete(partition)
}

const assignor = cooperativeStickyAssignor({
  logger,
  coPartitioned: [topics],
  async onPartitionsAssigned(event) {
    // Register all caches before the first await, so that a call that returns late cannot replace a newer one.
    const gained = numbersIn(event).map(partition => new Accounts(partition))
    for (const cache of gained) caches.set(cache.partition, cache)
    for (const cache of gained) await cache.load()
  },
  onPartitionsRevoked: drop,
  onPartitionsLost: drop,
})

async function eachMessage({ topic, partition, message }: EachMessagePayload) {
  const cache = caches.get(partition)!
  const row = { topic: topic as Topic, offset: Number(message.offset), customer: String(message.key) }
  if (cache.has(row)) return
  await database.insert(partition, row) // first, so that the cache has nothing that the database lacks
  cache.add(row)
  logger.info({ partition, ...row, ...cache.byCustomer.get(row.customer) }, 'counted')
}

const brokers = (process.env.BROKERS ?? 'localhost:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'accounts', partitionAssigners: [assignor] })

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1) // kafkajs has given up
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({ eachMessage })
}
main()
