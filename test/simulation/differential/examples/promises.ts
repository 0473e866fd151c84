// Each example that consumes, with its promise and its stand-ins, or with the reason why it needs no lives.
// test/examples.test.ts fails if one is missing here, or if examples/README.md states another promise.
import type { EachMessagePayload, KafkaMessage } from 'kafkajs'
import { range, topic } from '../helpers'
import type { Example, Life } from './example'
import { fileSystem, remote, sqlModule } from './stand-ins'
import { Transactions } from './transactions'

export const orderIn = (value: unknown): number => JSON.parse(String(value)).order

/** For an example that stores a line with a topic and an offset for each record, in a file for each partition. */
function rowFiles({ input, downstream }: Life) {
  const fs = fileSystem(new Map())
  function appendFile(path: string, line: string) {
    const row = JSON.parse(line)
    const { id } = input.at(row.topic ?? topic, Number(/\d+/.exec(path)![0]), row.offset)
    // The example's table ignores a repeated row. What must not repeat is its count.
    if (!downstream.arrivals.has(id)) downstream.gets(id)
    fs.appendFile(path, line)
  }
  const module = remote({ ...fs, appendFile }, downstream.call)
  return () => ({ 'node:fs/promises': module })
}

function expectCount({ input, downstream }: Life, line: string, count: number, ...place: [string, number, number]) {
  const [name, partition, offset] = place
  const expected = input.validBelow(name, partition, offset + 1).length
  if (count !== expected) downstream.wrong.push(`${line}, but there are ${expected}`)
}

const mailer: Example['standIns'] = ({ downstream }) => ({
  modules: () => ({ './mailer': remote({ deliver: mail => downstream.gets(orderIn(mail)) }, downstream.call) }),
})

const ownOffsets: Example = {
  promise: 'counts each record once',
  payments: 'any',
  standIns({ downstream, isFaultless }) {
    const offsets = new Map<string, { topic: string; partition: number; offset: string }>()
    function saveOnce(_groupId: string, { topic, partition, message }: EachMessagePayload) {
      const [key, offset] = [`${topic}-${partition}`, Number(message.offset)]
      if (offset < Number(offsets.get(key)?.offset)) {
        // The SQL skips such a record, and so would hide a wrong start.
        if (isFaultless) downstream.wrong.push(`${key}@${offset} has come again`)
        return false
      }
      offsets.set(key, { topic, partition, offset: String(offset + 1) })
      downstream.gets(orderIn(message.value))
      return true
    }
    const database = sqlModule({ loadOffsets: () => [...offsets.values()], saveOnce }, downstream.call)
    return { modules: () => ({ './own-offsets-sql': database }) }
  },
}

/** A late call may finish its record or batch, but the recorder cannot tell that from the start of the next record. */
const withEachBatch = { twoOwners: 'the recorder takes the end of one record in a batch for the start of the next' }

const invoicing: Example = {
  breaks: withEachBatch,
  promise: 'writes each output once',
  payments: 'any',
  // As the example's comment advises.
  skipsInvalidOrders: true,
  edit: text => text.replace('.flatMap(toInvoices)', ".filter(({ value }) => String(value) !== 'invalid')$&"),
  standIns(life) {
    const transactions = new Transactions(life, ({ value }) =>
      life.downstream.gets(JSON.parse(String(value)).invoiceFor),
    )
    return { producer: (process, config) => transactions.producer(process, config) }
  },
}

/** By the path in examples/. */
export const examples: Record<string, Example> = {
  'consumer.mts': {
    promise: 'loses nothing, and repeats nothing in a deploy',
    payments: 'any',
    standIns: ({ downstream }) => ({
      print(line) {
        const { msg } = JSON.parse(line)
        if (msg.startsWith('{')) downstream.gets(orderIn(msg))
      },
    }),
  },

  'plain-assigner.js': {
    promise: 'loses nothing',
    payments: 'another handler',
    runsKafkaJSLoop: true,
    standIns: ({ input, downstream }) => ({
      print(line) {
        const { msg, partition, offset } = JSON.parse(line)
        if (msg === 'order') downstream.gets(input.at(topic, partition, Number(offset)).id)
      },
    }),
  },

  'slow-handler.js': { promise: 'loses nothing, and repeats nothing in a deploy', payments: 'any', standIns: mailer },
  'back-pressure.js': { promise: 'loses nothing, and repeats nothing in a deploy', payments: 'any', standIns: mailer },

  'rate-limit.js': {
    promise: 'loses nothing, and repeats nothing in a deploy',
    payments: 'any',
    breaks: withEachBatch,
    standIns({ sim, random, downstream }) {
      const limitMs = random.pick([0, 3000, 12_000])
      function send(mail: Buffer) {
        if (sim.now % 30_000 < limitMs) return { retryAfterMs: random.between(500, 10_000) }
        downstream.gets(orderIn(mail))
        return {}
      }
      return { modules: () => ({ './mailer': remote({ send }, downstream.call) }) }
    },
  },

  'cache.js': {
    promise: 'counts each record once',
    payments: 'another handler',
    standIns: life => ({
      modules: rowFiles(life),
      print(line) {
        const [, partition, count, offset] = /^customer-(\d+) has \d+ of the (\d+) .* offset (\d+)/.exec(line) ?? []
        if (count) expectCount(life, line, Number(count), topic, Number(partition), Number(offset))
      },
    }),
  },

  'partition-cache.mts': {
    promise: 'counts each record once',
    payments: 'always',
    standIns: life => ({
      modules: rowFiles(life),
      print(line) {
        const { msg, topic, partition, offset, ...counts } = JSON.parse(line)
        if (msg === 'counted') expectCount(life, line, counts[topic], topic, partition, offset)
      },
    }),
  },

  'join.js': {
    promise: 'loses nothing, and repeats nothing in a deploy',
    payments: 'pairs',
    standIns: ({ downstream }) => ({ print: line => downstream.gets(Number(/^order (\d+) is paid/.exec(line)![1])) }),
  },

  'transactions.mts': invoicing,
  'producer-per-partition.js': invoicing,

  'postgres/buffer.js': {
    promise: 'loses nothing, and repeats nothing in a deploy',
    payments: 'any',
    standIns({ downstream }) {
      function write(records: KafkaMessage[]) {
        for (const { value } of records) downstream.gets(orderIn(value))
      }
      return { modules: () => ({ './buffer-sql': sqlModule({ write }, downstream.call) }) }
    },
  },

  'postgres/own-offsets.js': ownOffsets,

  'postgres/write-through.js': {
    promise: 'counts each record once',
    payments: 'any',
    runsKafkaJSLoop: true,
    standIns({ downstream }) {
      const rows = new Map<string, { orders: number[]; version: number | null }>()
      const read = (customer: string) => rows.get(customer) ?? { orders: [], version: null }
      function writeIfUnchanged(customer: string, orders: number[], version: number | null) {
        if (read(customer).version !== version) return null
        for (const id of read(customer).orders) downstream.arrivals.delete(id)
        for (const id of orders) downstream.gets(id)
        return rows.set(customer, { orders, version: (version ?? 0) + 1 }).get(customer)
      }
      const database = sqlModule({ read, writeIfUnchanged }, downstream.call)
      class LRUCache extends Map {
        constructor(_options: object) {
          super()
        }
      }
      return { modules: () => ({ './write-through-sql': database, 'lru-cache': { LRUCache } }) }
    },
  },

  'testing/main.js': {
    promise: 'counts each record once',
    payments: 'another handler',
    standIns({ input, downstream }) {
      const files = new Map<string, string>()
      let drafts = 0
      const modules = {
        'node:fs/promises': remote(fileSystem(files), downstream.call),
        'node:crypto': { randomUUID: () => `draft-${drafts++}` },
      }
      function afterLastStop() {
        for (const partition of range(input.options.partitions)) {
          const { total, offset } = JSON.parse(files.get(`${partition}.json`) ?? '{"total":0,"offset":0}')
          const ids = input.validBelow(topic, partition, offset).map(({ id }) => id)
          for (const id of ids) downstream.gets(id)
          const expected = ids.reduce((sum, amount) => sum + amount, 0)
          if (total !== expected) downstream.wrong.push(`partition ${partition} has ${total}, not ${expected}`)
        }
      }
      return { modules: () => modules, afterLastStop }
    },
  },
}

const shutdown = 'it only shows a shutdown, around the handler of consumer.mts'
const reporting = 'it only shows logs, metrics or status(), around the handler of consumer.mts'

export const withoutPromise: Record<string, string> = {
  'exit-on-stall.js': reporting,
  'metrics.js': reporting,
  'pino.js': reporting,
  'orders/consumer.js': reporting,
  'orders/side-by-side.js': 'it runs stock kafkajs, to count its moves',
  'fastify/app.js': shutdown,
  'nestjs/src/kafka.service.ts': shutdown,
  'nestjs/src/main.short.ts': shutdown,
  'pm2/app.js': shutdown,
  'several-consumers.js': shutdown,
  'signal-listeners.js': shutdown,
  'terminus/server.js': shutdown,
  'tracing.js': shutdown,
}
