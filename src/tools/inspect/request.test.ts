import { expect, test } from '@jest/globals'
import { fakeCluster, groupOf, inspect, inspectJson } from '../testing/fake-broker'
import { fileWith } from '../testing/files'
import { run } from '../testing/run'

const { AssignerProtocol, PartitionAssigners } = require('kafkajs')

const sizes = { orders: 12, payments: 5, audit: 3 }
const all = Object.keys(sizes)

/** A group that kafkajs' own function has assigned. */
async function stockGroup(subscriptions: Record<string, string[]>, leader: string, isReversed = false) {
  const group = groupOf({}, 'RoundRobinAssigner')
  const broker = fakeCluster(sizes, group)
  const { metadata } = broker
  broker.metadata = async topics => {
    const response = await metadata(topics)
    if (isReversed) for (const { partitionMetadata } of response.topicMetadata) partitionMetadata.reverse()
    return response
  }
  const { topicMetadata } = await broker.metadata(all)
  const cluster = {
    findTopicPartitionMetadata: (topic: string) => topicMetadata[all.indexOf(topic)]!.partitionMetadata,
  }
  const members = Object.keys(subscriptions).map(memberId => ({ memberId }))
  for (const assigned of await PartitionAssigners.roundRobin({ cluster }).assign({
    members,
    topics: subscriptions[leader],
  })) {
    const topics = subscriptions[assigned.memberId]
    const memberMetadata = AssignerProtocol.MemberMetadata.encode({ version: 0, topics })
    group.members.push({ ...assigned, memberMetadata, clientId: 'app', clientHost: '/10.0.0.1' })
  }
}

test.each<[string, Parameters<typeof stockGroup>]>([
  ['unsorted topics', [{ a: all, b: all, c: all }, 'a']],
  ['a leader with another order of topics', [{ a: all, b: all.toSorted(), c: all }, 'b']],
  ['a leader with fewer topics', [{ a: all, b: all, c: ['payments', 'audit'] }, 'c']],
  ['a broker that lists partitions in another order', [{ a: all, b: all, c: all }, 'a', true]],
])('a stable stock group with %s moves nothing, also when it is replayed', async (_, group) => {
  await stockGroup(...group)
  const file = fileWith('')
  const still = { answer: { strategy: 'kafkajs', moved: 0, reasons: [] } }
  expect((await inspectJson(`--reasons --save ${file}`)).whatIf).toMatchObject(still)
  expect(JSON.parse((await run(`inspect --replay ${file} --reasons --format json`)).stdout).whatIf).toMatchObject(still)
})

test('roundrobin stays Kafka’s, which sorts the topics', async () => {
  await stockGroup({ a: all, b: all, c: all }, 'a')
  expect((await inspectJson('--strategy roundrobin')).whatIf!.answer.moved).toBeGreaterThan(0)
})

test('says what nobody would read if a stock member with fewer topics joined', async () => {
  await stockGroup({ a: all }, 'a')
  expect((await inspect('--add 1=orders')).stdout).toMatch(/^Unread +4 partitions: kafkajs deals out only/m)
})

test('under kafkajs’ protocol, a leader with this package is predicted to be sticky', async () => {
  const has = (t: number[]) => ({ topics: ['t'], assigned: { t }, generation: 3 })
  fakeCluster({ t: 4 }, groupOf({ a: has([0, 1]), b: has([2, 3]) }, 'RoundRobinAssigner'))
  expect((await inspectJson('--reasons')).whatIf!.answer).toMatchObject({ strategy: 'sticky', moved: 0 })
})

test('topics that the leader does not subscribe to are not taken for new ones', async () => {
  await stockGroup({ a: all, b: ['orders'] }, 'b')
  expect((await inspectJson()).group!.notes.slice(1)).toEqual([
    expect.stringMatching(/^nobody reads audit 0-2 · payments 0-4: /),
  ])
})
