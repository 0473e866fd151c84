/** Tests a topic that is recreated on another broker while its consumer is paused, and then has more records than before. */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../src'
import { askUntil, clientOf } from '../../test/support/broker-view'
import { clusterOptions } from '../../test/support/chaos/cluster'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { until } from '../../test/support/wait'

let kafka: RunningKafka
beforeAll(async () => {
  kafka = await startKafka(clusterOptions())
})
afterAll(() => kafka?.remove())

const named = (name: string, length: number) => Array.from({ length }, (_, i) => `${name} ${i}`)

/** Waits until every broker names `leader`. */
const ledBy = (topic: string, leader: number) =>
  Promise.all(
    kafka.nodes.map(({ address }) =>
      askUntil({ brokers: [address] }, `that broker ${leader} leads ${topic}`, async admin => {
        const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
        return topics[0]!.partitions[0]!.leader === leader
      }),
    ),
  )

async function create(topic: string, leader: number) {
  const topics = [{ topic, replicaAssignment: [{ partition: 0, replicas: [leader] }] }]
  await askUntil(kafka, `that ${topic} is created`, admin => admin.createTopics({ waitForLeaders: false, topics }))
  await ledBy(topic, leader)
}

async function produce(topic: string, values: string[]) {
  const producer = clientOf(kafka, { retry: { retries: 10 } }).producer({ allowAutoTopicCreation: false })
  await producer.connect()
  await producer.send({ topic, messages: values.map(value => ({ value })) })
  await producer.disconnect()
}

test.each([
  ['a lower', 'elected', [1, 2]],
  ['the same', 'untouched', [2]],
])(
  'a recreated topic with %s leader epoch is read from its first record',
  async (_, topic, [first, moved]) => {
    await create(topic, first!)
    if (moved) {
      const topics = [{ topic, partitionAssignment: [{ partition: 0, replicas: [moved] }] }]
      await askUntil(kafka, 'the reassignment', admin => admin.alterPartitionReassignments({ topics }).then(() => true))
      await ledBy(topic, moved)
    }
    await produce(topic, named('old', 20))
    const handled: string[] = []
    const partitionAssigners = [cooperativeStickyAssignor()]
    const consumer = clientOf(kafka).consumer({ groupId: topic, partitionAssigners, maxWaitTimeInMs: 100 })
    const offset = (expected: string) =>
      askUntil(kafka, `the offset ${expected}`, async admin => {
        const [offsets] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
        return offsets!.partitions[0]!.offset === expected
      })
    try {
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void handled.push(String(message.value)) })
      await offset('20')
      consumer.pause([{ topic }])
      await askUntil(kafka, 'the deletion', admin => admin.deleteTopics({ topics: [topic] }).then(() => true))
      await create(topic, 3)
      await offset('-1')
      await produce(topic, named('new', 30))
      consumer.resume([{ topic }])
      await until('that the last new record is handled', () => handled.includes('new 29'))
      expect(handled).toEqual([...named('old', 20), ...named('new', 30)])
    } finally {
      await consumer.disconnect()
    }
  },
  180_000,
)
