/** The recipe for transactions while its processes fail. long/exactly-once.test.ts has the faults of brokers. */
import { afterEach, expect, test } from '@jest/globals'
import { clientOf } from '../../test/support/broker-view'
import {
  type Change,
  type Invoicing,
  invoicePartitions,
  partitionOf,
  recipeNames,
  startInvoicing,
} from '../../test/support/invoicing'
import type { Program } from '../../test/support/program'
import { sharedKafka } from '../../test/support/shared-kafka'
import { linesOf, prints } from '../../test/support/shutdown'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

let service: Invoicing
afterEach(() => service?.close())

function findKey(holds: (key: string) => boolean) {
  const key = [...'abcdefghijklmnopqrstuvwxyz'].find(holds)!
  expect(key).toBeDefined()
  return key
}

test('each invoice is in the partition that a stock kafkajs producer chooses for its key', async () => {
  service = await startInvoicing(sharedKafka, 'keyed')
  await service.order(undefined, { count: 50, keyOf: order => `customer-${order % 20}` })
  service.start()
  await service.works(1)
  const invoiced = await service.expectOneInvoiceForEachOrder()
  // The check above computes each key's partition, so ask a real producer with default options too.
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  try {
    for (const [key, partition] of new Map(invoiced.map(({ key, partition }) => [key, partition])))
      expect(await producer.send({ topic: service.invoices, messages: [{ key, value: '{}' }] })).toMatchObject([
        { partition },
      ])
  } finally {
    await producer.disconnect()
  }
})

test('each record of two input topics has one invoice while a process comes and goes', async () => {
  const changes: Change[] = [["topics: ['orders']", "topics: ['orders', 'renewals']"]]
  // With three partitions and two processes, one partition number has a different owner in each topic.
  service = await startInvoicing(sharedKafka, 'two', { changes, inputs: ['orders', 'renewals'], orderPartitions: 3 })
  const first = service.start()
  await service.works(1)
  service.start()
  await service.works(2)
  expect(await first.end('SIGTERM')).toBe(0)
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test.each([
  ['the same invoices', 'copied', 'invoices'],
  ['an empty list', 'empty', '[]'],
])('sending %s to a second topic misplaces no invoice', async (_, name, messages) => {
  const audit = `${name}_audit`
  const changes: Change[] = [
    ['await sendByKey(', `await sendByKey(transaction, '${audit}', ${messages}); await sendByKey(`],
  ]
  service = await startInvoicing(sharedKafka, name, { changes, orderPartitions: 1 })
  await createTopics(service.admin, { [audit]: invoicePartitions - 1 })
  await service.order()
  await prints(service.start(), /^Invoiced/)
  await service.expectOneInvoiceForEachOrder()
})

test('a batch without invoices ends neither the consumer nor its process', async () => {
  const skip = "(order => order.value ? toInvoices(order) : (console.log('Skipped an order'), []))"
  service = await startInvoicing(sharedKafka, 'invalid', { changes: [['(toInvoices)', skip]], orderPartitions: 1 })
  const program = service.start('busy coordinator')
  await service.works(1)
  await service.arm(program)
  await service.order([0], { isValid: false })
  await prints(program, /Skipped an order/)
  await service.order()
  await prints(program, /The fault strikes/)
  await prints(program, /^Invoiced .* to 29/)
  expect(linesOf(program, /Crash/)).toEqual([])
  await service.expectOneInvoiceForEachOrder()
})

test.each(recipeNames)('%s: each order has one invoice while processes come and go', async recipe => {
  service = await startInvoicing(sharedKafka, `visited${recipeNames.indexOf(recipe)}`, { recipe })
  let old = service.start()
  await service.works(1)
  for (let deploy = 0; deploy < 2; deploy++) {
    const next = service.start()
    // Orders keep coming, so that partitions move right after a commit.
    await until('that the new process works', () => service.order().then(() => linesOf(next, /^Invoiced/).length > 0))
    await service.order()
    expect(await old.end('SIGTERM')).toBe(0)
    await service.works(1)
    old = next
  }
  await service.expectOneInvoiceForEachOrder()
})

test.each(recipeNames)(
  '%s: a process that is frozen in a transaction, beyond its session, doubles no invoice',
  async recipe => {
    service = await startInvoicing(sharedKafka, `frozen${recipeNames.indexOf(recipe)}`, { recipe })
    const frozen = service.start('freeze after send()')
    service.start()
    await service.works(2)
    await service.strike(frozen)
    await service.works(1)
    // A shutdown waits for the running handler, which tries to commit its transaction.
    frozen.child.kill('SIGCONT')
    await frozen.end('SIGTERM')
    await service.expectOneInvoiceForEachOrder()
  },
)

test('a refusal and a later deploy double no invoice, if the orders are written in transactions', async () => {
  service = await startInvoicing(sharedKafka, 'second_stage', { inTransactions: true, orderPartitions: 1 })
  const frozen = service.start('freeze before transaction()')
  await service.works(1)
  await service.strike(frozen)
  await until('that the process has dropped out', service.isEmpty)
  frozen.child.kill('SIGCONT')
  await prints(frozen, /transaction-refused/)
  await service.works(1)
  expect(await frozen.end('SIGTERM')).toBe(0)
  service.start()
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test.each(recipeNames)('%s: a busy coordinator causes neither a crash nor an error in the log', async recipe => {
  service = await startInvoicing(sharedKafka, `busy${recipeNames.indexOf(recipe)}`, { recipe })
  const program = service.start('busy coordinator at sendOffsets()')
  await service.works(1)
  const linesOfStart = program.output.length
  await service.strike(program)
  for (let round = 0; round < 5; round++) await service.works(1)
  expect(program.output.slice(linesOfStart).filter(line => /ERROR|Crash/.test(line))).toEqual([])
  await service.expectOneInvoiceForEachOrder()
})

test('a process that is killed before its commit loses no invoice, and its restart frees the reader', async () => {
  service = await startInvoicing(sharedKafka, 'restarted')
  const killed = service.start('kill before commit()', 'same')
  await service.works(1)
  await service.strike(killed)
  await killed.exited
  service.start(undefined, 'same')
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test('with a producer for each partition, a killed process holds up no reader even without a restart', async () => {
  service = await startInvoicing(sharedKafka, 'killed', { recipe: 'a producer for each partition' })
  const killed = service.start('kill before commit()')
  service.start()
  await service.works(2)
  await service.strike(killed)
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test.each(recipeNames)('%s: a process that cannot tell whether it has committed doubles no invoice', async recipe => {
  service = await startInvoicing(sharedKafka, `unsure${recipeNames.indexOf(recipe)}`, { recipe })
  const program = service.start('lost response to commit()')
  await service.works(1)
  await service.strike(program)
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test.each(recipeNames)(
  '%s: offsets of a failed transaction that arrive during a later one double no invoice',
  async recipe => {
    service = await startInvoicing(sharedKafka, `late${recipeNames.indexOf(recipe)}`, { recipe })
    const program = service.start('late sendOffsets()')
    await service.works(1)
    await service.strike(program, [0])
    await prints(program, /^Invoiced \w+-0, offsets 10 to 19/)
    await service.order([0])
    await prints(program, /The late request has arrived/)
    expect(await program.end('SIGTERM')).toBe(0)
    service.start()
    await service.works(1)
    await service.expectOneInvoiceForEachOrder()
  },
)

test('a send() that is retried with outdated metadata loses no invoice', async () => {
  service = await startInvoicing(sharedKafka, 'outdated')
  const program = service.start('old metadata in a retry')
  await service.works(1)
  const key = findKey(key => partitionOf(key) > 0)
  await service.strike(program, [1], { keyOf: () => key })
  await service.works(1)
  await service.expectOneInvoiceForEachOrder()
})

test("a backlog is invoiced although a fetched batch's invoices exceed max.message.bytes", async () => {
  service = await startInvoicing(sharedKafka, 'backlog', { orderPartitions: 1 })
  // A fetch of 1 MB is nearly filled by these small batches, and an invoice is a few bytes longer than its order. All
  // orders have one key, so their invoices go to one partition.
  await service.order(Array(120).fill(0), { count: 100, keyOf: () => 'customer'.padEnd(100) })
  const program = service.start()
  await prints(program, /^Invoiced .* to 11999/)
  await service.expectOneInvoiceForEachOrder()
})

const grownCount = 2 * invoicePartitions

/**
 * Adds partitions to `invoices`, and lets the fault hit ten orders whose key belongs in a new partition from now on.
 * Their producer learns that only when it retries a send(). Returns the key.
 */
async function growAndStrike(program: Program) {
  const { admin, invoices } = service
  await admin.createPartitions({ topicPartitions: [{ topic: invoices, count: grownCount }] })
  await until('that the topic has grown', async () => (await admin.fetchTopicOffsets(invoices)).length === grownCount)
  const key = findKey(key => partitionOf(key, grownCount) >= invoicePartitions)
  await service.strike(program, [0], { keyOf: () => key })
  return key
}

test('a send() that is retried after the topic has gained partitions doubles no invoice', async () => {
  service = await startInvoicing(sharedKafka, 'grown')
  const program = service.start('lost response to send()')
  await service.works(1)
  await growAndStrike(program)
  await service.works(1)
  await service.expectOneInvoiceForEachOrder([invoicePartitions, grownCount])
})

test("a key's invoices go to its new partition, although a concurrent batch still has the old metadata", async () => {
  service = await startInvoicing(sharedKafka, 'concurrent', { recipe: 'a producer for each partition' })
  const program = service.start('slow retry of send()')
  await service.works(1)
  const key = await growAndStrike(program)
  await prints(program, /The retry is waiting/)
  await service.order([1])
  await service.works(1)
  const invoiced = await service.expectOneInvoiceForEachOrder([invoicePartitions, grownCount])
  // Only the retried invoice stays in the key's old partition.
  expect(invoiced.filter(each => each.key === key && each.partition < invoicePartitions)).toHaveLength(1)
})
