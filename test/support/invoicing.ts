/** Runs examples/transactions.js as processes with topics of their own, and judges them by the committed invoices. */
import { ok } from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { type Message, Partitioners } from 'kafkajs'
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

/** A piece of the example's text, and what a test puts in its place. */
export type Change = [from: string, to: string]

/** Writes a copy of the example whose topics and group begin with `name`, and returns the copy's path. */
function copyExample(name: string, changes: Change[]): string {
  let text = readFileSync(join(root, 'examples/transactions.js'), 'utf8')
  for (const [from, to] of changes) {
    ok(text.includes(from), `the example no longer has "${from}"`)
    text = text.replace(from, to)
  }
  const folder = join(root, 'build/programs')
  const file = join(folder, `${name}.js`)
  mkdirSync(folder, { recursive: true })
  writeFileSync(file, text.replace(/\b(orders|invoices|invoicing)\b/g, `${name}_$1`))
  return file
}

export type Invoicing = Awaited<ReturnType<typeof startInvoicing>>

/** @param name the prefix of the topics and the group, which must be valid in a JavaScript identifier. */
export async function startInvoicing(
  kafka: KafkaAddress,
  name: string,
  { changes = [] as Change[], orderPartitions = 4 } = {},
) {
  const [orders, invoices, groupId] = [`${name}_orders`, `${name}_invoices`, `${name}_invoicing`]
  const file = copyExample(name, changes)
  const admin = adminOf(kafka)
  const client = clientOf(kafka, { retry: { retries: 10 } })
  const programs: Program[] = []
  const explain = () => programs.flatMap(({ output }) => output.slice(-10)).join('\n')
  const endOffsets = Array<number>(orderPartitions).fill(0)
  let ordered = 0
  await admin.connect()
  await createTopics(admin, { [orders]: orderPartitions, [invoices]: invoicePartitions })

  /** Writes one partition at a time, and idempotently, so that a retry neither loses nor repeats a record. */
  async function send(topic: string, partitions: number[], messagesFor: (partition: number) => Message[]) {
    const producer = client.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner })
    try {
      await producer.connect()
      for (const partition of partitions)
        await producer.send({ topic, messages: messagesFor(partition).map(message => ({ ...message, partition })) })
    } finally {
      await producer.disconnect()
    }
  }

  function newOrders(partition: number, length: number, keyBytes: number) {
    endOffsets[partition]! += length
    const numbers = Array.from({ length }, () => ordered++)
    return numbers.map(order => ({ key: `customer-${order}`.padEnd(keyBytes), value: JSON.stringify({ order }) }))
  }

  /** Sends a batch of new orders to each of these partitions. */
  const order = (partitions = [...endOffsets.keys()], { count = 10, keyBytes = 0 } = {}) =>
    send(orders, partitions, partition => newOrders(partition, count, keyBytes))

  async function hasCaughtUp() {
    const [committed] = await admin.fetchOffsets({ groupId, topics: [orders] })
    return committed!.partitions.every(({ partition, offset }) => Number(offset) === endOffsets[partition])
  }

  /** Reads with `read_committed`, up to a last record that it appends to each partition. Returns the orders' numbers. */
  async function readInvoices() {
    const { partitions } = (await admin.fetchTopicMetadata({ topics: [invoices] })).topics[0]!
    await send(invoices, [...partitions.keys()], () => [{ value: '{}' }])
    const invoiced: number[] = []
    let ends = 0
    // Plain kafkajs would deliver some aborted records, because the transactions of several producers overlap.
    const partitionAssigners = [cooperativeStickyAssignor()]
    const reader = client.consumer({ groupId: `${name}_reader`, partitionAssigners, maxWaitTimeInMs: 200 })
    try {
      await reader.connect()
      await reader.subscribe({ topic: invoices, fromBeginning: true })
      await reader.run({
        async eachMessage({ message }) {
          const { invoiceFor } = JSON.parse(String(message.value))
          if (invoiceFor === undefined) ends++
          else invoiced.push(invoiceFor)
        },
      })
      await until('that no open transaction holds the reader up', () => ends === partitions.length, { explain })
    } finally {
      await reader.disconnect()
    }
    return invoiced
  }

  return {
    admin,
    invoices,
    order,

    /** Starts a process, which `strike()` can hit with `fault`. */
    start(fault?: Fault): Program {
      const NODE_OPTIONS = `--require "${compile('test/support/transaction-faults.ts')}"`
      // kafkajs hardly retries where NODE_ENV is "test".
      const env = { BROKERS: kafka.brokers.join(','), NODE_ENV: 'production', NODE_OPTIONS, FAULT: fault ?? '' }
      programs.push(startProgram(file, env))
      return programs.at(-1)!
    },

    /** Waits for a stable group of `size` processes, and lets them invoice a batch in each partition. */
    async works(size: number) {
      await stableOwners(admin, groupId, size, [orders], explain)
      await order()
      await until('that the offsets of all orders are committed', hasCaughtUp, { explain })
    },

    /** Sends orders, and waits until the fault of `program` has hit one of their transactions. */
    async strike(program: Program, partitions?: number[]) {
      program.child.kill('SIGUSR2')
      await prints(program, /The fault is armed/)
      await order(partitions)
      await prints(program, /The fault strikes/)
    },

    async expectOneInvoiceForEachOrder() {
      const counts = Array<number>(ordered).fill(0)
      for (const order of await readInvoices()) counts[order]!++
      const lost = counts.filter(count => count === 0).length
      const doubled = counts.filter(count => count > 1).length
      expect({ lost, doubled }).toEqual({ lost: 0, doubled: 0 })
    },

    close: () => Promise.all([admin.disconnect(), ...programs.map(program => program.end('SIGKILL'))]),
  }
}
