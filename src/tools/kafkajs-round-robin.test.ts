import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import type { GroupMemberAssignment } from 'kafkajs'
import { namesOf } from '../planner/partition-lists'
import type { KafkaJSRequest } from './kafkajs-round-robin'
import { planAny } from './strategies'

const { AssignerProtocol, PartitionAssigners } = require('kafkajs')

/** What each member reads after kafkajs' own function has run. A member drops the topics that it has not subscribed to. */
async function readWithKafkaJS({ members, partitionOrder }: KafkaJSRequest) {
  const cluster = {
    findTopicPartitionMetadata: (topic: string) => partitionOrder![topic]!.map(partitionId => ({ partitionId })),
  }
  const assigner = PartitionAssigners.roundRobin({ cluster })
  const assigned: GroupMemberAssignment[] = await assigner.assign({ members, topics: members[0]!.topics })
  return members.map(({ memberId, topics }) => {
    const bytes = assigned.find(each => each.memberId === memberId)?.memberAssignment
    const assignment: Record<string, number[]> = bytes ? AssignerProtocol.MemberAssignment.decode(bytes).assignment : {}
    return topics.flatMap(topic => (assignment[topic] ?? []).map(id => `${topic}-${id}`)).sort()
  })
}

const names = ['orders', 'payments', 'audit', 'Z', '10', '9']
const shuffled = <Item>(items: Item[]) => fc.shuffledSubarray(items, { minLength: items.length })
const order = fc.nat(9).chain(count => shuffled([...Array(count).keys()]))
const member = fc.record({
  memberId: fc.string({ minLength: 1, maxLength: 3 }).map(id => `m${id}`),
  instanceId: fc.option(fc.string()),
  topics: fc.oneof(shuffled(names), fc.shuffledSubarray(names)),
})

test('the model gives what kafkajs’ own function gives, for any order of topics, partitions and members', () =>
  fc.assert(
    fc.asyncProperty(
      fc.record(Object.fromEntries(names.map(name => [name, order]))),
      fc.uniqueArray(member, { minLength: 1, maxLength: 7, selector: ({ memberId }) => memberId }),
      async (partitionOrder, members) => {
        const topics = Object.fromEntries(names.map(name => [name, partitionOrder[name]!.length]))
        const plan = planAny({ strategy: 'kafkajs', topics, members, partitionOrder })
        const read = await readWithKafkaJS({ topics, members, partitionOrder })
        expect(members.map(({ memberId }) => namesOf(plan.assignment(memberId)).sort())).toEqual(read)
        expect(plan.report).toMatchObject({ kept: 0, moved: read.flat().length, transferred: 0 })
      },
    ),
    { numRuns: 500 },
  ))

test('a partition that nobody reads any more is explained, and is no move', () => {
  const members = [
    { memberId: 'a', topics: ['t'], owned: { t: [0, 1, 2] } },
    { memberId: 'b', topics: [] },
    { memberId: 'c', topics: ['t'] },
  ]
  const plan = planAny({ strategy: 'kafkajs', topics: { t: 3 }, members })
  expect(plan.report).toMatchObject({ partitions: 3, kept: 1, moved: 1, transferred: 1, unclaimed: 0 })
  expect(plan.reasons()).toEqual([
    expect.stringMatching(/^t-2: a → c, kafkajs deals all/),
    expect.stringMatching(/^t-1: a → nobody, .* do not subscribe/),
  ])
})
