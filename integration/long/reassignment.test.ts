/** Set STICKY_TEST_KAFKA_VERSION, for example to 2.4.1, to run this test on another release of Kafka. */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { askUntil } from '../../test/support/broker-view'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { startGroup } from '../../test/support/shared-kafka'

const topic = 'reassigned'
const version = process.env.STICKY_TEST_KAFKA_VERSION
let kafka: RunningKafka

beforeAll(async () => {
  const properties = { ...fewThreads, 'default.replication.factor': '1' }
  kafka = await startKafka({ nodes: 3, properties, ...(version && { version, asProcesses: true }) })
})
afterAll(() => kafka?.remove())

async function moveToNextBroker(partition: number): Promise<void> {
  let target: number | undefined
  await askUntil(kafka, `that partition ${partition} has moved`, async admin => {
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
    const { leader, replicas } = topics[0]!.partitions.find(({ partitionId }) => partitionId === partition)!
    target ??= (leader % kafka.nodes.length) + 1
    const partitionAssignment = [{ partition, replicas: [target] }]
    if (!replicas.includes(target))
      await admin.alterPartitionReassignments({ topics: [{ topic, partitionAssignment }] })
    return leader === target && replicas.length === 1
  })
}

test("with the plain assigner, the leader's and a follower's partitions change brokers, and keep their owners", async () => {
  const plain = { assigner: 'sticky', defaultLoop: true, defaultTimeouts: true } as const
  const group = await startGroup({ topics: { [topic]: 6 }, ...plain }, kafka)
  const members = await group.add('a', 'b')
  await group.settled()
  const owned = () => members.map(({ assignment }) => [...assignment[topic]!].sort())
  const before = owned()
  await group.caughtUp(1000)
  for (const partition of members.flatMap(({ assignment }) => assignment[topic]!)) {
    await moveToNextBroker(partition)
    await group.caughtUp(1000)
  }
  await group.settled()
  expect(owned()).toEqual(before)

  await group.add('c')
  expect(await group.settled()).toMatchObject({ moved: 2, rebalance: { moved: 2, kept: 4 } })
  // kafkajs joins again when a partition changes its broker, and then repeats what it has not committed.
  await group.everyRecordOnce({ plainAsStock: true })
  expect(group.members.flatMap(({ crashes }) => crashes)).toEqual([])
})
