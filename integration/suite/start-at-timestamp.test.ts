/** The two ways to start a new group at a timestamp. docs/recipes.md quotes this file. */
import { expect, test } from '@jest/globals'
import type { Consumer } from 'kafkajs'
import { cooperativeStickyAssignor, type PartitionsEvent, stickyAssignor } from '../../src'
import { clientOf, stableMembers } from '../../test/support/broker-view'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const topic = 'start-at-timestamp'
const groupId = topic
const partitions = [0, 1, 2, 3]
const timestamp = Date.now() - 60_000

/** Sends a record to each partition for each of these times, in ms after `timestamp`. Returns the records' values. */
async function send(topic: string, ...times: number[]) {
  const messages = partitions.flatMap(partition =>
    times.map(ms => ({ partition, timestamp: String(timestamp + ms), value: `${partition} at ${ms}` })),
  )
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  await producer.send({ topic, messages })
  await producer.disconnect()
  return messages.map(({ value }) => value)
}

/** The offsets at `timestamp` of those of the partitions for which the group has no offset. */
async function startsOf(assigned: readonly number[]) {
  const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] })
  const isNew = (id: number) => committed!.partitions.some(each => each.partition === id && each.offset === '-1')
  const starts = await admin.fetchTopicOffsetsByTimestamp(topic, timestamp)
  return starts.filter(({ partition }) => assigned.includes(partition) && isNew(partition))
}

test('a new group seeks to a timestamp in onPartitionsAssigned, and skips nothing although partitions move', async () => {
  await createTopics(admin, { [topic]: partitions.length })
  await send(topic, -2, -1)
  const wanted = await send(topic, 0, 1, 2)
  const handled: string[] = []
  const consumers: Consumer[] = []
  const calls = new Set<string>()

  async function startPod(clientId: string, beforeSeek?: () => Promise<unknown>) {
    const onPartitionsAssigned = async (event: PartitionsEvent) => {
      const starts = await startsOf(event.partitions[topic] ?? [])
      calls.add(clientId)
      await beforeSeek?.()
      for (const { partition, offset } of starts) consumer.seek({ topic, partition, offset })
    }
    const partitionAssigners = [cooperativeStickyAssignor({ onPartitionsAssigned })]
    const consumer = clientOf(sharedKafka, { clientId }).consumer({ groupId, partitionAssigners, sessionTimeout: 6000 })
    consumers.push(consumer)
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: false })
    await consumer.run({ eachMessage: async ({ message }) => void handled.push(String(message.value)) })
  }

  try {
    // The first pod's call lasts beyond the round that revokes half of its partitions.
    await startPod('first', () => until('that the second pod has joined', () => stableMembers(admin, groupId, 2)))
    await until('that the first pod has looked up its start', () => calls.has('first'))
    await startPod('second')
    await until('that each pod has two partitions', async () => {
      const members = await stableMembers(admin, groupId, 2)
      return members.every(({ assignment }) => assignment[topic]?.length === 2)
    })
    // These records are read wherever a partition has started, so the wait ends even if the earlier ones are skipped.
    const last = await send(topic, 3)
    await until('that the last records are handled', () => last.every(value => handled.includes(value)))
    expect(handled.toSorted()).toEqual([...wanted, ...last].sort())
  } finally {
    await Promise.all(consumers.map(consumer => consumer.disconnect()))
  }
})

test('a new group with a bare stickyAssignor() starts at a timestamp if its offsets are set first', async () => {
  const topic = 'offsets-at-timestamp'
  const groupId = topic
  await createTopics(admin, { [topic]: partitions.length })
  await send(topic, -2, -1)
  const wanted = await send(topic, 0, 1, 2)

  await admin.setOffsets({ groupId, topic, partitions: await admin.fetchTopicOffsetsByTimestamp(topic, timestamp) })

  const handled = new Set<string>()
  const consumers = ['first', 'second'].map(clientId =>
    clientOf(sharedKafka, { clientId }).consumer({ groupId, partitionAssigners: [stickyAssignor()] }),
  )
  async function start(consumer: Consumer) {
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: false })
    await consumer.run({ eachMessage: async ({ message }) => void handled.add(String(message.value)) })
  }
  try {
    await Promise.all(consumers.map(start))
    const last = await send(topic, 3)
    await until('that the last records are handled', () => last.every(value => handled.has(value)))
    expect([...handled].sort()).toEqual([...wanted, ...last].sort())
  } finally {
    await Promise.all(consumers.map(consumer => consumer.disconnect()))
  }
})
