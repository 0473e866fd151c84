import { expect, test } from '@jest/globals'
import { topicErrors } from '../cluster/requests'
import { decodeAssignment, encodeSubscription } from '../protocol'
import { Leader } from './leader'
import { toBuffer } from './subscription'
import { ReportedGroup } from './testing/reported-group'

// `jest.mock()` must be hoisted above the imports. That works only with the global `jest`, not with an imported one.
declare const jest: typeof import('@jest/globals').jest
jest.mock('../planner/sticky', () => ({
  planSticky: () => {
    throw new Error('a bug')
  },
}))

function createLeader(failed = new Map<string, number>()) {
  const { reporter, lines } = new ReportedGroup('sticky')
  const read = async (names: Iterable<string>) => {
    const available = [...names].filter(topic => !failed.has(topic))
    return { found: new Map(available.map(topic => [topic, [[], [], [], []]])), failed }
  }
  const never = { wasAdded: () => false, isNew: () => false }
  return { leader: new Leader({ read }, { groupId: 'g', generation: 2 }, reporter, never, never), lines }
}

const orders = (...partitions: number[]) => [{ topic: 'orders', partitions }]
const member = (memberId: string, claims = {}, groupInstanceId: string | null = null) => ({
  memberId,
  groupInstanceId,
  memberMetadata: toBuffer(encodeSubscription({ topics: ['orders'], ...claims })),
})

test('if the planner throws, the leader falls back to round robin and still withholds held partitions', async () => {
  const { leader, lines } = createLeader()
  const members = [member('a', { ownedPartitions: orders(0, 1, 2, 3), generationId: 1 }), member('b')]
  const { assignments, report } = (await leader.plan('cooperative-sticky', members))!
  expect(assignments.map(each => decodeAssignment(each.memberAssignment).partitions)).toEqual([orders(0, 2), []])
  expect(report).toMatchObject({ fallback: true, kept: 2, withheld: 2, minimumMoves: 2 })
  expect(lines.map(({ fields }) => fields.event)).toEqual(['plan-failed'])
})

test.each([
  ['members of other clients', [member('a'), member('b')], [member('a'), member('b')]],
  ['a static member that has restarted', [member('old', {}, 'pod')], [member('new', {}, 'pod')]],
])('under range, the previous plan stands in for the missing claims of %s', async (_, before, after) => {
  const { leader } = createLeader()
  const first = await leader.plan('range', before)
  first!.accepted()
  expect((await leader.plan('range', after))!.report).toMatchObject({ moved: 0, kept: 4, minimumMoves: 0 })
})

test('a leader plans with the last metadata of a topic without a leader, and warns once of one that is gone', async () => {
  const failed = new Map<string, number>()
  const { leader, lines } = createLeader(failed)
  const assigned = async () => {
    const { assignments } = (await leader.plan('range', [member('a')]))!
    return decodeAssignment(assignments[0]!.memberAssignment).partitions
  }
  await assigned()
  failed.set('orders', topicErrors.leaderNotAvailable)
  expect([await assigned(), lines]).toEqual([orders(0, 1, 2, 3), []])
  failed.set('orders', topicErrors.unknown)
  expect([await assigned(), await assigned()]).toEqual([[], []])
  expect(lines).toMatchObject([
    { fields: { event: 'topics-missing', topics: expect.stringMatching(/^orders \(.+\)$/) } },
  ])
})

test('only a sticky leader warns that it separates topics, as only it has the option coPartitioned', async () => {
  const { leader, lines } = createLeader()
  const topics = ['orders', 'payments']
  const owner = (id: string, ...partitions: number[]) =>
    member(id, { topics, ownedPartitions: topics.map(topic => ({ topic, partitions })), generationId: 1 })
  await leader.plan('roundrobin', [owner('a', 0, 1), owner('b', 2), owner('c', 3)])
  expect(lines).toEqual([])
})

test('under sticky, the previous plan does not stand in for what a member has not claimed', async () => {
  const { leader } = createLeader()
  const members = [member('a'), member('b')]
  const first = await leader.plan('sticky', members)
  first!.accepted()
  expect((await leader.plan('sticky', members))!.report?.kept).toBe(0)
})

test('a member with a malformed subscription is named in one warning', async () => {
  const { leader, lines } = createLeader()
  const members = [member('a'), { ...member('b'), memberMetadata: Buffer.from([0, 0, 0]) }]
  await leader.plan('range', members)
  await leader.plan('range', members)
  expect(lines).toMatchObject([{ fields: { event: 'member-unreadable', memberId: 'b', reason: expect.any(String) } }])
})
