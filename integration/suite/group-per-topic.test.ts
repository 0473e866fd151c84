/** A service with a group for each topic, and the merge of its groups. docs/troubleshooting.md quotes this file. */
import { afterEach, expect, test } from '@jest/globals'
import type { Consumer } from 'kafkajs'
import { type Assignor, cooperativeStickyAssignor, stickyAssignor } from '../../src'
import { clientOf, stableOwners } from '../../test/support/broker-view'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const pods = ['a', 'b', 'c']
const consumers: Consumer[] = []
const stopAllPods = () => Promise.all(consumers.splice(0).map(consumer => consumer.disconnect()))
afterEach(stopAllPods)

/** Sends one record to each topic, and returns the records' values. */
async function send(topics: string[], text: string): Promise<string[]> {
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  await producer.sendBatch({ topicMessages: topics.map(topic => ({ topic, messages: [{ value: text }] })) })
  await producer.disconnect()
  return topics.map(topic => `${topic} ${text}`)
}

/** Whether the group has committed all records of these topics, each of which has one partition. */
async function isCommitted(groupId: string, topics: string[]): Promise<boolean> {
  for (const { topic, partitions } of await admin.fetchOffsets({ groupId, topics })) {
    const { high } = (await admin.fetchTopicOffsets(topic))[0]!
    if (high !== '0' && high !== partitions[0]!.offset) return false
  }
  return true
}

/** Starts the pods of a group one by one, and returns the owner of each partition. */
async function startPods(groupId: string, topics: string[], assignor: () => Assignor, handled: string[]) {
  for (const [i, clientId] of pods.entries()) {
    const config = { groupId, partitionAssigners: [assignor()], heartbeatInterval: 500, maxWaitTimeInMs: 500 }
    const consumer = clientOf(sharedKafka, { clientId }).consumer(config)
    consumers.push(consumer)
    await consumer.connect()
    await consumer.subscribe({ topics, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ topic, message }) => void handled.push(`${topic} ${message.value}`) })
    await stableOwners(admin, groupId, i + 1, topics)
    // kafkajs' own consume loop repeats a record whose commit a rebalance interrupts.
    await until('that the backlog is committed', () => isCommitted(groupId, topics))
  }
  return [...(await stableOwners(admin, groupId, pods.length, topics)).values()]
}

const sharesOf = (owners: string[]) => pods.map(pod => owners.filter(owner => owner === pod).length)

test.each([
  ['cooperative', () => cooperativeStickyAssignor()],
  ['plain', () => stickyAssignor()],
])('%s: added pods idle until the groups are merged, which loses and repeats nothing', async (name, assignor) => {
  const groupId = `merged-${name}`
  const topics = Array.from({ length: 9 }, (_, i) => `${groupId}-${i}`)
  const oldGroups = Object.fromEntries(topics.map(topic => [topic, `group-of-${topic}`]))
  await createTopics(admin, Object.fromEntries(topics.map(topic => [topic, 1])))
  const handled: string[] = []
  const sent: string[] = []
  const untilAllHandled = () => until('that all records are handled', () => sent.every(each => handled.includes(each)))

  const owners = await Promise.all(topics.map(topic => startPods(oldGroups[topic]!, [topic], assignor, handled)))
  expect(sharesOf(owners.flat())).toEqual([9, 0, 0])
  // The first topic gets no record yet, so its group has no committed offset.
  sent.push(...(await send(topics.slice(1), 'before the stop')))
  await untilAllHandled()
  await stopAllPods()
  sent.push(...(await send(topics, 'during the stop')))

  for (const [topic, oldGroupId] of Object.entries(oldGroups)) {
    const offsets = await admin.fetchOffsets({ groupId: oldGroupId, topics: [topic] })
    for (const { partitions } of offsets) await admin.setOffsets({ groupId, topic, partitions })
  }

  expect(sharesOf(await startPods(groupId, topics, assignor, handled))).toEqual([3, 3, 3])
  sent.push(...(await send(topics, 'after the merge')))
  await untilAllHandled()
  expect(handled.sort()).toEqual(sent.sort())
})
