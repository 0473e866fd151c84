/** Follows docs/recipes.md#rewind-a-group, also for a recreated topic, with both assignors of the README. */
import { randomUUID } from 'node:crypto'
import { afterEach, describe, expect, test } from '@jest/globals'
import { type Assignor, cooperativeStickyAssignor, stickyAssignor } from '../../src'
import { clientOf } from '../../test/support/broker-view'
import { rewind } from '../../test/support/rewind'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const partitions = [0, 1, 2]
const clients: { disconnect(): Promise<void> }[] = []
afterEach(() => Promise.all(clients.splice(0).map(client => client.disconnect())))

/** Returns a group that has read and committed the records of a new topic, and has stopped. */
async function stoppedGroup(assignor: () => Assignor, fromBeginning: boolean) {
  const topic = `rewind-${randomUUID()}`
  const groupId = topic
  const kafka = clientOf(sharedKafka, { retry: { retries: 100, initialRetryTime: 100, maxRetryTime: 500 } })
  const producer = kafka.producer({ allowAutoTopicCreation: false })
  const createTopic = () => createTopics(admin, { [topic]: partitions.length })

  /** Sends a record with this text to each partition. */
  async function send(value: string): Promise<void> {
    for (const partition of partitions) await producer.send({ topic, messages: [{ partition, value }] })
  }

  /** Runs a consumer until it has reached the end of each partition. Returns the texts that it got, by partition. */
  async function consume(): Promise<string[][]> {
    const handled = partitions.map((): string[] => [])
    const marker = `marker ${randomUUID()}`
    const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor()], maxWaitTimeInMs: 500 })
    clients.push(consumer)
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning })
    await consumer.run({
      eachMessage: async ({ partition, message }) => void handled[partition]!.push(`${message.value}`),
    })
    // Markers keep coming, so the wait also ends for a consumer that has skipped to the end.
    await until('that each partition is read', () =>
      send(marker).then(() => handled.every(texts => texts.includes(marker))),
    )
    await consumer.disconnect()
    return handled.map(texts => texts.filter(text => !text.startsWith('marker')))
  }

  clients.push(producer)
  await createTopic()
  await producer.connect()
  for (const text of ['first', 'second', 'third']) await send(text)
  await consume()
  return { groupId, topic, createTopic, send, consume }
}

describe.each([
  ['cooperative', () => cooperativeStickyAssignor()],
  ['plain', () => stickyAssignor()],
])('%s', (_, assignor) => {
  test.each([true, false])('no record of a recreated topic is skipped, with fromBeginning: %s', async fromBeginning => {
    const { groupId, topic, createTopic, send, consume } = await stoppedGroup(assignor, fromBeginning)
    const topicsOf = async (groupId: string) => (await admin.fetchOffsets({ groupId })).map(each => each.topic)
    expect([await topicsOf(groupId), await topicsOf(`${groupId}-misspelt`)]).toEqual([[topic], []])
    await admin.deleteTopics({ topics: [topic], timeout: 60_000 })
    await until('that the topic is gone', async () => !(await admin.listTopics()).includes(topic))
    await createTopic()
    await send('before the rewind')
    await rewind(admin, groupId, topic)
    await send('after the rewind')
    expect(await consume()).toEqual(partitions.map(() => ['before the rewind', 'after the rewind']))
  })

  test('a rewound group reads all that remains, although its oldest records are deleted before it starts', async () => {
    const { groupId, topic, consume } = await stoppedGroup(assignor, true)
    await rewind(admin, groupId, topic)
    await admin.deleteTopicRecords({ topic, partitions: partitions.map(partition => ({ partition, offset: '1' })) })
    expect(await consume()).toEqual(partitions.map(() => ['second', 'third']))
  })
})
