/**
 * Set STICKY_TEST_KAFKA_VERSION, for example to 2.8.2, to run this test on another release of Kafka. It cannot pass on
 * 2.4, where kafkajs crashes in a reassignment with any assigner (docs/maintainers/plans-only.md).
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { askUntil } from '../../test/support/broker-view'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'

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

test("with the plain assigner, a follower's partitions change their brokers without a rebalance", async () => {
  const plain = { assigner: 'sticky', options: { plansOnly: true }, defaultTimeouts: true } as const
  const group = await startGroup({ topics: { [topic]: 6 }, ...plain }, kafka)
  const members = await group.add('a', 'b')
  const before = await group.settled()
  const follower = members.find(({ leader }) => !leader)!
  for (const partition of follower.assignment[topic]!) {
    await group.caughtUp(1000)
    const { length } = follower.joins
    await moveToNextBroker(partition)
    await until('that kafkajs has joined again', () => follower.joins.length > length)
  }
  await group.caughtUp(1000)
  expect(await group.settled()).toMatchObject({ moved: 0, rebalance: before.rebalance! })

  await group.add('c')
  const generation = Number(before.rebalance!.generation) + 1
  expect(await group.settled()).toMatchObject({ moved: 2, rebalance: { generation, moved: 2, kept: 4 } })
  await group.nothingLost()
  expect(group.members.flatMap(({ crashes }) => crashes)).toEqual([])
})
