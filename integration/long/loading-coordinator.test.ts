/**
 * While Kafka 3.9.0 loads the offsets of other groups, it confirms a transaction before it has applied its offset. Only
 * `require_stable` then keeps a new owner from reading the offset before that transaction.
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { clientOf, stableOwners } from '../../test/support/broker-view'
import { type Invoicing, startInvoicing } from '../../test/support/invoicing'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { linesOf } from '../../test/support/shutdown'
import { until } from '../../test/support/wait'

const offsetsTopic = '__consumer_offsets'
const properties = {
  ...fewThreads,
  'offsets.topic.num.partitions': '3',
  'offsets.topic.replication.factor': '1',
  // The broker loads one batch at a time, and searches for each from the log's start. So few commits make a long load.
  'offsets.load.buffer.size': '1',
  'log.index.interval.bytes': String(2 ** 30),
}

let kafka: RunningKafka
let service: Invoicing

beforeAll(async () => {
  kafka = await startKafka({ nodes: 3, version: '3.9.0', asProcesses: true, properties })
  service = await startInvoicing(kafka, 'loads')
})
afterAll(async () => {
  await service?.close()
  await kafka?.remove()
})

/** The partition of `__consumer_offsets` that stores a group: by Java's `hashCode()` of its id. */
const partitionOf = (groupId: string) =>
  Math.abs([...groupId].reduce((hash, letter) => (31 * hash + letter.charCodeAt(0)) | 0, 0)) % 3

async function commitOften(groupId: string, times: number) {
  const consumer = clientOf(kafka).consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topic: service.invoices })
  await consumer.run({ autoCommit: false, eachBatch: async () => {} })
  for (let i = 0; i < times; i++) await consumer.commitOffsets([{ topic: service.invoices, partition: 0, offset: '0' }])
  await consumer.disconnect()
}

test('the recipe for transactions doubles nothing if partitions move while their coordinator loads', async () => {
  const { admin } = service
  const groupId = 'loads_invoicing'
  const otherId = ['a', 'b'].find(id => partitionOf(id) !== partitionOf(groupId))!
  const first = service.start()
  await service.works(1)
  await commitOften(otherId, 6000)

  const { partitions } = (await admin.fetchTopicMetadata({ topics: [offsetsTopic] })).topics[0]!
  const { leader } = partitions.find(({ partitionId }) => partitionId === partitionOf(groupId))!
  const partition = partitionOf(otherId)
  const hasLogged = async (text: string) =>
    (await kafka.nodes[leader - 1]!.log()).includes(
      `${text} offsets and group metadata from ${offsetsTopic}-${partition}`,
    )
  const partitionAssignment = [{ partition, replicas: [leader] }]
  await admin.alterPartitionReassignments({ topics: [{ topic: offsetsTopic, partitionAssignment }] })
  await until('that the coordinator loads the other group', () => hasLogged('Scheduling loading of'))

  await service.order()
  await until('that the new orders are invoiced', () => linesOf(first, /^Invoiced.* to 19$/).length === 4)
  service.start()
  await stableOwners(admin, groupId, 2, ['loads_orders'])
  expect(await hasLogged('Finished loading')).toBe(false)
  await service.works(2)
  await service.expectOneInvoiceForEachOrder()
})
