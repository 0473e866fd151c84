// A broker refuses each response that would exceed the client's quota, and small ones get through more easily.
import { expect, test } from '@jest/globals'
import { clientOf } from '../../test/support/broker-view'
import { setFetchQuota } from '../../test/support/kafka/quotas'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const { cooperativeStickyAssignor }: typeof import('../../src') = require(root)

const topic = 'under-quota'
const partitions = 20

test('under a byte quota, every partition of a backlog gets its turn', async () => {
  await createTopics(sharedAdmin, { [topic]: partitions })
  await setFetchQuota(sharedKafka.brokers[0]!, topic, 200_000)
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  const value = Buffer.alloc(10_000)
  const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value }))
  for (let i = 0; i < 150; i++) await producer.send({ topic, messages })
  await producer.disconnect()

  const consumer = clientOf(sharedKafka, { clientId: topic }).consumer({
    groupId: topic,
    maxBytes: 1_000_000,
    maxBytesPerPartition: 100_000,
    partitionAssigners: [cooperativeStickyAssignor({ stateDirectory: false })],
  })
  const counts = messages.map(() => 0)
  const total = () => counts.reduce((a, b) => a + b)
  await consumer.connect()
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ partition }) => void counts[partition]!++ })
    await until('that 12 MB are read', () => total() >= 1200)
    expect(Math.min(...counts)).toBeGreaterThan(total() / partitions / 2)
  } finally {
    await consumer.disconnect()
    await sharedAdmin.deleteTopics({ topics: [topic] })
  }
})
