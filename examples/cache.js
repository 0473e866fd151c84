'use strict'
// A service that caches each customer's number of orders. In a deploy, the new process fills its cache while the old
// one still consumes. It serves the probes of deployment.yaml.
// Run it with: BROKERS=host:port STORE=folder PORT=8080 node examples/cache.js
const { appendFile, readFile } = require('node:fs/promises')
const { createServer } = require('node:http')
const { hostname, tmpdir } = require('node:os')
const { join } = require('node:path')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

// Stands for a database that all members share: a file for each partition, with a row for each order. A real table
// would have the primary key (partition, offset), and ignore a repeated insert.
// A new topic needs a new folder STORE, as `npm run kafka` prints it.
const fileOf = partition => join(process.env.STORE ?? tmpdir(), `orders-${partition}.jsonl`)
const database = {
  insert: (partition, row) => appendFile(fileOf(partition), `${JSON.stringify(row)}\n`),
  async rowsFrom(partition, offset, signal) {
    const text = await readFile(fileOf(partition), { encoding: 'utf8', flag: 'a+', signal })
    const lines = text.split('\n').slice(0, -1)
    return lines.map(line => JSON.parse(line)).filter(row => row.offset >= offset)
  },
}

/** The cached part of one partition. */
class Orders {
  count = 0
  nextOffset = 0
  byCustomer = new Map()

  // Kafka delivers a record again after a crash, so its offset tells whether the order is new.
  has(offset) {
    return offset < this.nextOffset
  }

  add({ offset, customer }) {
    if (this.has(offset)) return
    this.nextOffset = offset + 1
    this.count++
    this.byCustomer.set(customer, (this.byCustomer.get(customer) ?? 0) + 1)
  }

  async catchUp(partition, signal) {
    for (const row of await database.rowsFrom(partition, this.nextOffset, signal)) this.add(row)
    return this
  }
}

const owned = new Map()
const warmed = new Map()

function drop(from, partitions) {
  for (const partition of partitions.orders ?? []) from.delete(partition)
}

const assignor = cooperativeStickyAssignor({
  // The slow part: the partitions' owner goes on consuming until this has resolved.
  async onWarmUp({ partitions, signal }) {
    signal.addEventListener('abort', () => drop(warmed, partitions))
    for (const partition of partitions.orders ?? []) {
      const orders = await new Orders().catchUp(partition, signal)
      signal.throwIfAborted()
      warmed.set(partition, orders)
    }
  },
  // The owner has added rows since the warm-up, so read those. After a crash there was no warm-up, and this reads all.
  // A repeated call goes on where the failed one ended. `owned` changes before the first await, so that a call that
  // returns late cannot overwrite it.
  async onPartitionsAssigned({ partitions }) {
    const gained = (partitions.orders ?? []).map(id => [id, owned.get(id) ?? warmed.get(id) ?? new Orders()])
    for (const [partition, orders] of gained) owned.set(partition, orders)
    drop(warmed, partitions)
    for (const [partition, orders] of gained) await orders.catchUp(partition)
  },
  onPartitionsRevoked: ({ partitions }) => drop(owned, partitions),
  onPartitionsLost: ({ partitions }) => drop(owned, partitions),
})

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-cache', partitionAssigners: [assignor] })

const probes = { '/live': 'healthy', '/ready': 'ready' }
const server = createServer(({ url }, response) => {
  const status = assignor.status()
  response.writeHead(probes[url] ? (status[probes[url]] ? 200 : 503) : 404, { 'content-type': 'application/json' })
  response.end(JSON.stringify(status))
})

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  server.listen(Number(process.env.PORT ?? 8080)).unref()
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    async eachMessage({ partition, message }) {
      const customer = String(message.key)
      const offset = Number(message.offset)
      const orders = owned.get(partition)
      // A gap can mean that the cache is behind. The gaps of transactions and compaction also cost a query each.
      if (offset > orders.nextOffset) await orders.catchUp(partition)
      if (orders.has(offset)) return console.log(`Offset ${offset} of partition ${partition} is already counted`)
      await database.insert(partition, { offset, customer })
      orders.add({ offset, customer })
      const { byCustomer, count, nextOffset } = orders
      console.log(`${customer} has ${byCustomer.get(customer)} of the ${count} orders up to offset ${nextOffset - 1}`)
    },
  })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
