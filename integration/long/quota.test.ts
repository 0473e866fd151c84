// A broker refuses a whole Fetch while the client exceeds a quota, whether that limits bytes or the broker's time.
import { expect, test } from '@jest/globals'
import type { Consumer } from 'kafkajs'
import { clientOf } from '../../test/support/broker-view'
import { setQuota } from '../../test/support/kafka/quotas'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const { cooperativeStickyAssignor }: typeof import('../../src') = require(root)

const partitions = 20
const recordBytes = 10_000
const maxBytes = 1_000_000

/** Lets `use` run a consumer of a backlog of 30 MB. The topic's name is also the client id. */
async function withBacklog(topic: string, use: (consumer: Consumer) => Promise<void>) {
  await createTopics(sharedAdmin, { [topic]: partitions })
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  const value = Buffer.alloc(recordBytes)
  const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value }))
  for (let i = 0; i < 150; i++) await producer.send({ topic, messages })
  await producer.disconnect()

  const consumer = clientOf(sharedKafka, { clientId: topic }).consumer({
    groupId: topic,
    maxBytes,
    maxBytesPerPartition: maxBytes / 10,
    partitionAssigners: [cooperativeStickyAssignor({ stateDirectory: false })],
  })
  await consumer.connect()
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await use(consumer)
  } finally {
    await consumer.disconnect()
    await sharedAdmin.deleteTopics({ topics: [topic] })
  }
}

test('under a byte quota, every partition of a backlog gets its turn', async () => {
  const topic = 'under-byte-quota'
  await setQuota(sharedKafka.brokers[0]!, topic, 'consumer_byte_rate', 200_000)
  await withBacklog(topic, async consumer => {
    const counts = Array.from({ length: partitions }, () => 0)
    const total = () => counts.reduce((a, b) => a + b)
    await consumer.run({ eachMessage: async ({ partition }) => void counts[partition]!++ })
    await until('that 12 MB are read', () => total() >= 1200)
    expect(Math.min(...counts)).toBeGreaterThan(total() / partitions / 2)
  })
})

// A small Fetch costs the broker about as much time as a large one. How much depends on the machine, so the quota is
// first too low for any Fetch, and then high enough for all.
test('under a request quota, the Fetch that gets through after refused ones is a full one', async () => {
  const topic = 'under-request-quota'
  const allow = (percent: number) => setQuota(sharedKafka.brokers[0]!, topic, 'request_percentage', percent)
  await allow(0.0001)
  await withBacklog(topic, async consumer => {
    const sizes: number[] = []
    consumer.on(consumer.events.REQUEST, ({ payload }) => payload.apiName === 'Fetch' && sizes.push(payload.size))
    await consumer.run({ eachMessage: async () => {} })
    await until('that four fetches are refused', () => sizes.filter(size => size < recordBytes).length >= 4)
    const refused = sizes.length
    await allow(10_000)
    const size = await until('that records come', () => sizes.slice(refused).find(size => size > recordBytes))
    expect(size).toBeGreaterThan(0.8 * maxBytes)
  })
})
