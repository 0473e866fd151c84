/** Where a group starts to read with kafkajs' default `fromBeginning: false`, and what its commits say about that. */
import { afterEach, expect, test } from '@jest/globals'
import type { Consumer } from 'kafkajs'
import { cooperativeStickyAssignor } from '../../src'
import { clientOf } from '../../test/support/broker-view'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const topic = 'starts'
const groupId = topic
const kafka = clientOf(sharedKafka)
const handled: string[] = []
const consumers: Consumer[] = []
afterEach(() => Promise.all(consumers.splice(0).map(consumer => consumer.disconnect())))

async function startPod() {
  const consumer = kafka.consumer({ groupId, partitionAssigners: [cooperativeStickyAssignor()], maxWaitTimeInMs: 200 })
  consumers.push(consumer)
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run({ eachMessage: async ({ message }) => void handled.push(String(message.value)) })
  return consumer
}

/** Resolves with false if the producer's metadata lack the partition, for kafkajs then drops the record. */
async function send(partition: number, value: string) {
  const producer = kafka.producer()
  await producer.connect()
  const results = await producer.send({ topic, messages: [{ partition, value }] }).finally(() => producer.disconnect())
  return results.length > 0
}

async function commits() {
  const [offsets] = await admin.fetchOffsets({ groupId, topics: [topic] })
  return offsets!.partitions.toSorted((a, b) => a.partition - b.partition)
}

test('a group that is down misses no record of a quiet partition or an added one, and keeps its own metadata', async () => {
  await createTopics(admin, { [topic]: 2 })
  await send(1, 'older')
  const first = await startPod()
  await until('that both starts are committed', async () => (await commits()).every(({ offset }) => offset !== '-1'))
  await first.commitOffsets([{ topic, partition: 0, offset: '0', metadata: 'mine' }])
  await first.disconnect()
  expect(await commits()).toEqual([
    { partition: 0, offset: '0', metadata: 'mine' },
    { partition: 1, offset: '1', metadata: 'kafkajs-sticky-assignor partitions=2' },
  ])

  await send(1, 'quiet')
  await admin.createPartitions({ topicPartitions: [{ topic, count: 3 }] })
  await until('that the added partition takes a record', () => send(2, 'added'))
  await startPod()
  await until('both records', () => handled.includes('quiet') && handled.includes('added'))
  expect(handled).not.toContain('older')
  expect((await commits())[0]!.metadata).toBe('mine')
})

test('an added partition that has had a commit starts at its end when an operator sets it to "latest"', async () => {
  const before = await startPod()
  await send(2, 'committed')
  await until('its commit', async () => (await commits())[2]!.offset === '2')
  await send(1, 'later')
  await until('a later commit', async () => (await commits())[1]!.offset === '3')
  await before.disconnect()
  expect((await commits())[1]!.metadata).toBe('kafkajs-sticky-assignor partitions=2 committed=2')
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 2, offset: '-1' }] })
  handled.length = 0
  await startPod()
  await until('that its start is committed', async () => (await commits())[2]!.offset === '2')
  expect(handled).toEqual([])
})
