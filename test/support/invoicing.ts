/** Runs a recipe for transactions as processes with topics of their own, and judges them by the committed invoices. */
import { ok } from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { expect } from '@jest/globals'
import { type Message, Partitioners, type PartitionMetadata } from 'kafkajs'
import { cooperativeStickyAssignor } from '../../src'
import { adminOf, clientOf, stableOwners } from './broker-view'
import { compile } from './compile'
import type { KafkaAddress } from './kafka'
import { type Program, startProgram } from './program'
import { root } from './root'
import { prints } from './shutdown'
import { createTopics } from './topics'
import type { Fault } from './transaction-faults'
import { until } from './wait'

export const invoicePartitions = 3

export const recipes = {
  'one producer': 'examples/transactions.mts',
  'a producer for each partition': 'examples/producer-per-partition.js',
}
export type Recipe = keyof typeof recipes
export const recipeNames = Object.keys(recipes) as Recipe[]

/** The partition in which a stock kafkajs producer puts `key`, if the topic has `count` partitions. */
export function partitionOf(key: string, count = invoicePartitions): number {
  const partitionMetadata = Array.from({ length: count }, (_, partitionId) => ({ partitionId }) as PartitionMetadata)
  return Partitioners.DefaultPartitioner()({ topic: '', partitionMetadata, message: { key, value: null } })
}

/** A piece of the example's text, and what a test puts in its place. */
export type Change = [from: string, to: string]

/** Writes a copy of the example whose topics and group begin with `name`, and returns the copy's path. */
function copyExample(name: string, recipe: Recipe, changes: Change[]): string {
  let text = readFileSync(join(root, recipes[recipe]), 'utf8')
  for (const [from, to] of changes) {
    ok(text.includes(from), `the example no longer has "${from}"`)
    text = text.replace(from, to)
  }
  const folder = join(root, 'build/programs')
  const file = join(folder, name + extname(recipes[recipe]))
  mkdirSync(folder, { recursive: true })
  writeFileSync(file, text.replace(/\b(orders|renewals|invoices|invoicing)\b/g, `${name}_$1`))
  return file
}

interface OrderOptions {
  /** The number of orders in each batch. */
  count?: number
  keyOf?: (order: number) => string
  isValid?: boolean
}

interface Invoice {
  order: number
  key: string
  partition: number
}

export type Invoicing = Awaited<ReturnType<typeof startInvoicing>>

/**
 * @param name the prefix of the topics and the group, which must be valid in a JavaScript identifier.
 * @param options.hasOwnTimeouts leaves the example's timeouts alone (see transaction-faults.ts).
 * @param options.inTransactions writes the orders in transactions, so that each batch ends with a marker.
 * @param options.inputs the topics that get orders. The example reads `renewals` only if one of `changes` says so.
 */
export async function startInvoicing(
  kafka: KafkaAddress,
  name: string,
  {
    recipe = 'one producer' as Recipe,
    changes = [] as Change[],
    orderPartitions = 4,
    hasOwnTimeouts = false,
    inTransactions = false,
    inputs = ['orders'] as ('orders' | 'renewals')[],
  } = {},
) {
  const topics = inputs.map(input => `${name}_${input}`)
  const [invoices, groupId] = [`${name}_invoices`, `${name}_invoicing`]
  const file = copyExample(name, recipe, changes)
  const admin = adminOf(kafka)
  const client = clientOf(kafka, { retry: { retries: 10 } })
  const programs: Program[] = []
  const explain = () => programs.flatMap(({ output }) => output.slice(-10)).join('\n')
  const endOffsets = Array<number>(orderPartitions).fill(0)
  /** The topic and partition of each valid order, by the order's number. */
  const origins: string[] = []
  const markers = inTransactions ? 1 : 0
  let transactions = 0
  await admin.connect()
  const counts = Object.fromEntries(topics.map(topic => [topic, orderPartitions]))
  await createTopics(admin, { ...counts, [invoices]: invoicePartitions })

  /** Writes one partition at a time, and idempotently, so that a retry neither loses nor repeats a record. */
  async function send(topic: string, partitions: number[], messagesFor: (partition: number) => Message[]) {
    const ids = inTransactions && topic !== invoices ? { transactionalId: `${name}-${transactions++}` } : undefined
    const producer = client.producer({ ...ids, idempotent: true, createPartitioner: Partitioners.DefaultPartitioner })
    try {
      await producer.connect()
      const transaction = ids && (await producer.transaction())
      for (const partition of partitions) {
        const messages = messagesFor(partition).map(message => ({ ...message, partition }))
        await (transaction ?? producer).send({ topic, messages })
      }
      await transaction?.commit()
    } finally {
      await producer.disconnect()
    }
  }

  /** Sends a batch of new orders to each of these partitions, in each input topic. An invalid order has no value. */
  async function order(partitions = [...endOffsets.keys()], options: OrderOptions = {}) {
    const { count = 10, keyOf = (order: number) => `customer-${order}`, isValid = true } = options
    function newOrder(origin: string): Message {
      if (!isValid) return { value: null }
      const order = origins.push(origin) - 1
      return { key: keyOf(order), value: JSON.stringify({ order }) }
    }
    for (const partition of partitions) endOffsets[partition]! += count + markers
    for (const topic of topics)
      await send(topic, partitions, partition => Array.from({ length: count }, () => newOrder(`${topic}-${partition}`)))
  }

  async function hasCaughtUp() {
    const committed = (await admin.fetchOffsets({ groupId, topics })).flatMap(({ partitions }) => partitions)
    // A batch has its marker only if the Fetch came after that.
    return committed.every(({ partition, offset }) => [0, markers].includes(endOffsets[partition]! - Number(offset)))
  }

  /** Reads with `read_committed`, up to a last record that it appends to each partition. */
  async function readInvoices() {
    const { partitions } = (await admin.fetchTopicMetadata({ topics: [invoices] })).topics[0]!
    await send(invoices, [...partitions.keys()], () => [{ value: '{}' }])
    const invoiced: Invoice[] = []
    let ends = 0
    // Stock kafkajs would deliver some aborted records, because the transactions of several producers overlap.
    const partitionAssigners = [cooperativeStickyAssignor()]
    const reader = client.consumer({ groupId: `${name}_reader`, partitionAssigners, maxWaitTimeInMs: 200 })
    try {
      await reader.connect()
      await reader.subscribe({ topic: invoices, fromBeginning: true })
      await reader.run({
        async eachMessage({ partition, message }) {
          const { invoiceFor } = JSON.parse(String(message.value))
          if (invoiceFor === undefined) ends++
          else invoiced.push({ order: invoiceFor, key: String(message.key), partition })
        },
      })
      await until('that no open transaction holds the reader up', () => ends === partitions.length, { explain })
    } finally {
      await reader.disconnect()
    }
    return invoiced
  }

  /** Lets the fault of `program` hit its next transaction. */
  async function arm(program: Program) {
    program.child.kill('SIGUSR2')
    await prints(program, /The fault is armed/)
  }

  return {
    admin,
    invoices,
    order,
    arm,
    programs,
    isEmpty: async () => (await admin.describeGroups([groupId])).groups[0]!.members.length === 0,

    /** Starts a process, which `strike()` can hit with `fault`. A restart has the `INSTANCE` of an earlier one. */
    start(fault?: Fault, INSTANCE = `pod${programs.length}`): Program {
      const NODE_OPTIONS = `--require "${compile('test/support/transaction-faults.ts')}"`
      // kafkajs hardly retries where NODE_ENV is "test".
      const env = { BROKERS: kafka.brokers.join(','), NODE_ENV: 'production', NODE_OPTIONS, FAULT: fault ?? '' }
      programs.push(startProgram(file, { ...env, INSTANCE, OWN_TIMEOUTS: hasOwnTimeouts ? '1' : '' }))
      return programs.at(-1)!
    },

    /** Waits for a stable group of `size` processes, and lets them invoice a batch in each partition. */
    async works(size: number) {
      await stableOwners(admin, groupId, size, topics, explain)
      await order()
      await until('that the offsets of all orders are committed', hasCaughtUp, { explain })
    },

    /** Sends orders, and waits until the fault of `program` has hit one of their transactions. */
    async strike(program: Program, partitions?: number[], options?: OrderOptions) {
      await arm(program)
      await order(partitions, options)
      await prints(program, /The fault strikes/)
    },

    /**
     * Expects one invoice for each valid order, in its key's partition and in the sequence of the orders, and returns
     * the invoices. `partitionCounts` lists the numbers of partitions that the topic `invoices` has had.
     */
    async expectOneInvoiceForEachOrder(partitionCounts = [invoicePartitions]) {
      const invoiced = await readInvoices()
      const unique = new Set(invoiced.map(({ order }) => order)).size
      const isMisplaced = ({ key, partition }: Invoice) => partitionCounts.every(n => partitionOf(key, n) !== partition)
      const lastOrders = new Map<string, number>()
      let reordered = 0
      for (const { order, partition } of invoiced) {
        const route = `${origins[order]} to ${partition}`
        if (order < (lastOrders.get(route) ?? 0)) reordered++
        lastOrders.set(route, order)
      }
      expect({
        lost: origins.length - unique,
        doubled: invoiced.length - unique,
        misplaced: invoiced.filter(isMisplaced).length,
        reordered,
      }).toEqual({ lost: 0, doubled: 0, misplaced: 0, reordered: 0 })
      return invoiced
    },

    close: () => Promise.all([admin.disconnect(), ...programs.map(program => program.end('SIGKILL'))]),
  }
}
