/** A service with a group for each topic, and the merge of its groups. docs/recipes.md quotes this file. */
import { afterEach, expect, test } from '@jest/globals'
import type { Consumer, ConsumerConfig, ConsumerRunConfig, EachMessagePayload } from 'kafkajs'
import { type Assignor, cooperativeStickyAssignor, stickyAssignor } from '../../src'
import { clientOf, stableOwners } from '../../test/support/broker-view'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const assignors = [
  ['cooperative', cooperativeStickyAssignor],
  ['plain', stickyAssignor],
] as const
const pods = ['a', 'b', 'c']
const consumers: Consumer[] = []
const stopAllPods = () => Promise.all(consumers.splice(0).map(consumer => consumer.disconnect()))
afterEach(stopAllPods)

/** Sends one record to each of these partitions of each topic. Returns each topic's name, followed by the text. */
async function send(topics: string[], text: string, partitions = [0]): Promise<string[]> {
  const producer = clientOf(sharedKafka).producer()
  const messages = partitions.map(partition => ({ partition, value: text }))
  await producer.connect()
  await producer.sendBatch({ topicMessages: topics.map(topic => ({ topic, messages })) })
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

function consumerOf(pod: string, config: ConsumerConfig): Consumer {
  const quick = { heartbeatInterval: 500, maxWaitTimeInMs: 500 }
  const consumer = clientOf(sharedKafka, { clientId: pod }).consumer({ ...quick, ...config })
  consumers.push(consumer)
  return consumer
}

async function start(consumer: Consumer, topics: string[], config: ConsumerRunConfig): Promise<void> {
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run(config)
}

async function copyOffsets(oldGroups: Record<string, string>, groupId: string): Promise<void> {
  for (const [topic, oldGroupId] of Object.entries(oldGroups)) {
    const offsets = await admin.fetchOffsets({ groupId: oldGroupId, topics: [topic] })
    for (const { partitions } of offsets) await admin.setOffsets({ groupId, topic, partitions })
  }
}

const groupForEach = (topics: string[]) => Object.fromEntries(topics.map(topic => [topic, `group-of-${topic}`]))

/** Starts the pods of a group one by one, and returns the owner of each partition. */
async function startPods(groupId: string, topics: string[], assignor: () => Assignor, handled: string[]) {
  for (const [i, pod] of pods.entries()) {
    await start(consumerOf(pod, { groupId, partitionAssigners: [assignor()] }), topics, {
      eachMessage: async ({ topic, message }) => void handled.push(`${topic} ${message.value}`),
    })
    await stableOwners(admin, groupId, i + 1, topics)
    // kafkajs' own consume loop repeats a record whose commit a rebalance interrupts.
    await until('that the backlog is committed', () => isCommitted(groupId, topics))
  }
  return [...(await stableOwners(admin, groupId, pods.length, topics)).values()]
}

const sharesOf = (owners: string[]) => pods.map(pod => owners.filter(owner => owner === pod).length)

test.each(assignors)(
  '%s: added pods idle until the groups are merged, which loses and repeats nothing',
  async (name, assignor) => {
    const groupId = `merged-${name}`
    const topics = Array.from({ length: 9 }, (_, i) => `${groupId}-${i}`)
    const oldGroups = groupForEach(topics)
    await createTopics(admin, Object.fromEntries(topics.map(topic => [topic, 1])))
    const handled: string[] = []
    const sent: string[] = []
    const untilAllHandled = () =>
      until('that all records are handled', () => sent.every(each => handled.includes(each)))

    const owners = await Promise.all(topics.map(topic => startPods(oldGroups[topic]!, [topic], assignor, handled)))
    expect(sharesOf(owners.flat())).toEqual([9, 0, 0])
    // The first topic gets no record yet, so its group has no committed offset.
    sent.push(...(await send(topics.slice(1), 'before the stop')))
    await untilAllHandled()
    await stopAllPods()
    sent.push(...(await send(topics, 'during the stop')))

    await copyOffsets(oldGroups, groupId)

    expect(sharesOf(await startPods(groupId, topics, assignor, handled))).toEqual([3, 3, 3])
    sent.push(...(await send(topics, 'after the merge')))
    await untilAllHandled()
    expect(handled.sort()).toEqual(sent.sort())
  },
)

/** Names a pair of records, which have the same text and the same partition number. */
const pairOf = (text: string, partition: number) => `${text} in partition ${partition}`

/**
 * One pod's join in memory, for topics whose pairs come in the same sequence. The join commits only whole pairs, and so
 * never past a waiting record. It adds what it has seen to `halves` and `pairs`, which all pods share.
 */
function joinOf(topics: string[], readerOf: (topic: string) => Consumer, halves: Set<string>, pairs: Set<string>) {
  const waiting = new Map<string, Record<string, number>>()
  async function eachMessage({ topic, partition, message }: EachMessagePayload) {
    const pair = pairOf(String(message.value), partition)
    const next = { ...waiting.get(pair), [topic]: Number(message.offset) + 1 }
    waiting.set(pair, next)
    halves.add(pair)
    if (!topics.every(each => each in next)) return
    pairs.add(pair)
    for (const each of topics) await readerOf(each).commitOffsets([{ topic: each, partition, offset: `${next[each]}` }])
  }
  return { autoCommit: false, eachMessage }
}

test.each(assignors)('%s: all pairs of a join meet after a merge, also with an added pod', async (name, assignor) => {
  const groupId = `merged-join-${name}`
  const [orders, payments] = [`${groupId}-orders`, `${groupId}-payments`]
  const topics = [orders, payments]
  const oldGroups = groupForEach(topics)
  // Without `coPartitioned`, four pods get three partitions each, so every pod has one without its counterpart.
  const partitions = [0, 1, 2, 3, 4, 5]
  await createTopics(admin, { [orders]: partitions.length, [payments]: partitions.length })
  const [halves, pairs] = [new Set<string>(), new Set<string>()]
  function untilSeen(seen: Set<string>, text: string, ids = partitions) {
    const missing = () => ids.map(id => pairOf(text, id)).filter(pair => !seen.has(pair))
    return until(`the records "${text}"`, () => missing().length === 0, { explain: () => `Missing: ${missing()}` })
  }

  // kafkajs' default assigner sorts the members of both groups by their client ids, so the old pods' join works.
  for (const pod of pods) {
    const readers = new Map(topics.map(topic => [topic, consumerOf(pod, { groupId: oldGroups[topic]! })]))
    const join = joinOf(topics, topic => readers.get(topic)!, halves, pairs)
    await Promise.all([...readers].map(([topic, consumer]) => start(consumer, [topic], join)))
  }
  for (const topic of topics) await stableOwners(admin, oldGroups[topic]!, pods.length, [topic])
  // The other partitions get no committed offset.
  await send(topics, 'before the stop', [0, 1, 2])
  await untilSeen(pairs, 'before the stop', [0, 1, 2])
  await send([orders], 'waiting at the stop', partitions)
  await untilSeen(halves, 'waiting at the stop')
  await stopAllPods()
  await send([payments], 'waiting at the stop', partitions)

  await copyOffsets(oldGroups, groupId)

  async function addPod(pod: string) {
    const consumer = consumerOf(pod, { groupId, partitionAssigners: [assignor({ coPartitioned: [topics] })] })
    const join = joinOf(topics, () => consumer, halves, pairs)
    await start(consumer, topics, join)
    await stableOwners(admin, groupId, consumers.length, topics)
  }
  for (const pod of pods) await addPod(pod)
  await untilSeen(pairs, 'waiting at the stop')
  await send([orders], 'waiting at the scale-out', partitions)
  await untilSeen(halves, 'waiting at the scale-out')
  await addPod('d')
  await send([payments], 'waiting at the scale-out', partitions)
  await send(topics, 'after the scale-out', partitions)
  await untilSeen(pairs, 'after the scale-out')
  // Those records were the last in their partitions, so the earlier ones have been read.
  expect(pairs).toEqual(halves)
})
