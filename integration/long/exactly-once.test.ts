/** The recipe for transactions on three brokers, while the leaders of its output move, and with many partitions. */
import { afterAll, afterEach, beforeAll, test } from '@jest/globals'
import { type Invoicing, startInvoicing } from '../../test/support/invoicing'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { linesOf, prints } from '../../test/support/shutdown'
import { now, say, seconds, until } from '../../test/support/wait'

let kafka: RunningKafka
let service: Invoicing

beforeAll(async () => {
  kafka = await startKafka({ nodes: 3, properties: fewThreads })
})
afterEach(() => service?.close())
afterAll(() => kafka?.remove())

/** Moves each of the `moving` partitions to a single broker, which then leads it. Each `turn` chooses the next broker. */
async function moveLeaders({ admin, invoices }: Invoicing, turn: number, moving: number[]) {
  const partitionAssignment = moving.map(partition => ({ partition, replicas: [1 + ((partition + turn) % 3)] }))
  await admin.alterPartitionReassignments({ topics: [{ topic: invoices, partitionAssignment }] })
  await until('that the leaders have moved', async () => {
    const { partitions } = (await admin.fetchTopicMetadata({ topics: [invoices] })).topics[0]!
    const replicasOf = (id: number) => partitions.find(({ partitionId }) => partitionId === id)!.replicas
    return partitionAssignment.every(({ partition, replicas }) => `${replicasOf(partition)}` === `${replicas}`)
  })
}

test('no invoice is lost if a leader moves to a broker that leads another partition', async () => {
  service = await startInvoicing(kafka, 'moved')
  await moveLeaders(service, 0, [0, 1, 2])
  service.start()
  await service.works(1)
  for (const turn of [1, 2, 3, 4]) {
    // The producer is idle meanwhile, so its next send() goes to the old leader.
    await moveLeaders(service, turn, [0])
    await service.works(1)
  }
  await service.expectOneInvoiceForEachOrder()
})

// This test also prints what the recipe costs: see bench/README.md.
test.each([1, 100])('one process invoices each order of %i partitions once', async orderPartitions => {
  service = await startInvoicing(kafka, `of${orderPartitions}`, { orderPartitions })
  await service.order()
  const [startedAt, program] = [now(), service.start()]
  await prints(program, /^Invoiced/)
  const firstMs = now() - startedAt
  await service.works(1)
  program.child.kill('SIGHUP')
  const sockets = await until('the number of sockets', () => linesOf(program, /^\d+ sockets/)[0])
  say(`${orderPartitions} partitions: ${sockets}, and the first invoice after ${seconds(firstMs)}`)
  await service.expectOneInvoiceForEachOrder()
})
