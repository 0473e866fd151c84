/** Tests a log that loses its last records, because the only replica that has them dies. */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { cooperativeStickyAssignor } from '../../src'
import { askUntil } from '../../test/support/broker-view'
import { clusterOptions, inSync } from '../../test/support/chaos/cluster'
import { type KafkaNode, type RunningKafka, startKafka } from '../../test/support/kafka'
import { sleep, until } from '../../test/support/wait'

const topic = 'truncated'
let kafka: RunningKafka

beforeAll(async () => {
  const unclean = { 'unclean.leader.election.enable': 'true', 'unclean.leader.election.interval.ms': '1000' }
  kafka = await startKafka(clusterOptions({ ...unclean, 'min.insync.replicas': '1' }))
})
afterAll(() => kafka?.remove())

const client = () => new Kafka({ brokers: kafka.brokers, logLevel: logLevel.NOTHING })
const named = (name: string, length: number) => Array.from({ length }, (_, i) => `${name} ${i}`)

/** Waits until `node` is the leader and the only replica in sync. */
const ledOnlyBy = (node: KafkaNode) =>
  askUntil({ brokers: [node.address] }, `that broker ${node.id} is alone`, async admin => {
    const { leader, isr } = (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]!.partitions[0]!
    return leader === node.id && isr.length === 1
  })

async function produce(values: string[]) {
  const producer = client().producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  await producer.send({ topic, messages: values.map(value => ({ value })) })
  await producer.disconnect()
}

test('after an unclean election, the records that have got the offsets of handled ones are handled too', async () => {
  const [leader, follower] = kafka.nodes as [KafkaNode, KafkaNode]
  const topics = [{ topic, replicaAssignment: [{ partition: 0, replicas: [leader.id, follower.id] }] }]
  await askUntil(kafka, 'that the topic is created', admin =>
    admin.createTopics({ waitForLeaders: false, topics }).then(() => true),
  )
  const handled: string[] = []
  let isLogRegrown = false
  // The session has to outlast the time in which two of the three controllers are down.
  const timeouts = { sessionTimeout: 180_000, rebalanceTimeout: 180_000 }
  const consumer = client().consumer({ groupId: topic, ...timeouts, partitionAssigners: [cooperativeStickyAssignor()] })
  try {
    await consumer.connect()
    await until('that the topic is known', () => consumer.subscribe({ topic, fromBeginning: true }).then(() => true))
    await consumer.run({
      async eachMessage({ message }) {
        handled.push(String(message.value))
        // So the consumer never sees a log that is shorter than its position.
        while (handled.at(-1) === 'lost 9' && !isLogRegrown) await sleep(100)
      },
    })
    await inSync(kafka, topic)
    await produce(named('kept', 10))
    await follower.stop()
    await ledOnlyBy(leader)
    await produce(named('lost', 10))
    await until('that the last old record is being handled', () => handled.length === 20)
    await leader.kill()
    await follower.start()
    await ledOnlyBy(follower)
    await produce(named('new', 40))
    isLogRegrown = true
    await until('that the last new record is handled', () => handled.includes('new 39'))
    expect(handled).toEqual([...named('kept', 10), ...named('lost', 10), ...named('new', 40)])
  } finally {
    isLogRegrown = true
    await consumer.disconnect()
  }
}, 300_000)
