import { tracingChannel } from 'node:diagnostics_channel'
import { expect, test } from '@jest/globals'
import { errorCodes } from '../cluster/codes'
import { KnownTopics } from '../cluster/known-topics'
import { fakeGroup, groupMember, t } from '../loop/group/testing/fake-group'
import { pass, useFakeTimers } from '../loop/group/testing/fake-timers'
import { ReportedGroup } from '../loop/group/testing/reported-group'
import { decodeAssignment } from '../protocol'
import { timers } from '../support/timing'
import { Leader, maxAbsenceMs } from './leader'

// `jest.mock()` must be hoisted above the imports. That works only with the global `jest`, not with an imported one.
declare const jest: typeof import('@jest/globals').jest
jest.mock('../planner/sticky/sticky', () => ({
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
  return {
    leader: new Leader({ read }, { generation: 2, memberId: '' }, reporter, new KnownTopics(0).added, {
      strategies: ['sticky'],
    }),
    lines,
  }
}

const orders = (...partitions: number[]) => [{ topic: 'orders', partitions }]
const member = (memberId: string, claims = {}, groupInstanceId: string | null = null) => ({
  ...groupMember(memberId, { topics: ['orders'], ...claims }),
  groupInstanceId,
})

test('if the planner throws, the leader falls back to round robin and still withholds held partitions', async () => {
  const { leader, lines } = createLeader()
  const members = [member('a', { ownedPartitions: orders(0, 1, 2, 3), generationId: 1 }), member('b')]
  const { assignments, report } = (await leader.plan('cooperative-sticky', members))!
  expect(assignments.map(each => decodeAssignment(each.memberAssignment).partitions)).toEqual([orders(0, 2), []])
  expect(report).toMatchObject({ planFailed: true, kept: 2, withheld: 2, minimumMoves: 2 })
  expect(lines.map(({ fields }) => fields.event)).toEqual(['plan-failed'])
})

test('a leader plans with the last metadata of a topic without a leader, and warns once of one that is gone', async () => {
  const failed = new Map<string, number>()
  const { leader, lines } = createLeader(failed)
  const assigned = async () => {
    const { assignments } = (await leader.plan('range', [member('a')]))!
    return decodeAssignment(assignments[0]!.memberAssignment).partitions
  }
  await assigned()
  failed.set('orders', errorCodes.LEADER_NOT_AVAILABLE)
  expect([await assigned(), lines]).toEqual([orders(0, 1, 2, 3), []])
  failed.set('orders', errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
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

test('each unavailable topic is named with its reason', async () => {
  const failed = new Map([
    ['gone', 3],
    ['new', 5],
    ['x'.repeat(300), 17],
    ['secret', 29],
    ['odd', 99],
  ])
  const { leader, lines } = createLeader(failed)
  const { topics } = (await leader.plan('range', [member('a', { topics: [...failed.keys()] })]))!
  expect([...topics.values()]).toEqual([null, null, null, null, null])
  const named = `gone (does not exist), new (being created), ${'x'.repeat(249)} (invalid name), secret (not authorized), odd (error code 99)`
  expect(lines).toMatchObject([
    { level: 'warn', fields: { topics: named }, message: expect.stringContaining('unavailable') },
  ])
})

test.each([
  [Buffer.from([0, 0, 0]), false, /^Member b sent a malformed .+ no partitions$/],
  [
    member('b', { userData: Buffer.from([0, 0, 0, 9, 1]) }).memberMetadata,
    true,
    /^Member b sent a partly malformed .+ ignored$/,
  ],
])(
  'a malformed subscription is named in one warning, which says what follows (%#)',
  async (memberMetadata, topicsKnown, message) => {
    const { leader, lines } = createLeader()
    const plan = () => leader.plan('sticky', [member('a'), { ...member('b'), memberMetadata }])
    await plan()
    const { report } = (await plan())!
    expect(report!.unreadableMembers).toMatchObject([{ memberId: 'b', topicsKnown }])
    expect(lines.filter(({ level }) => level === 'warn')).toMatchObject([
      { fields: { event: 'member-unreadable', memberId: 'b' }, message: expect.stringMatching(message) },
    ])
  },
)

test.each([
  [null, []],
  ['east', ['east']],
])('if a member is in the rack %s, the plan depends on the racks %j', async (rackId, racks) => {
  const plan = await fakeGroup().leader.plan('range', [groupMember('a'), groupMember('b', { rackId })])
  expect(plan!.topics.get('t')).toEqual([racks, racks, racks, racks])
})

test.each([
  ['range', t(3)],
  ['sticky', []],
] as const)('under %s, a member is told that these partitions are new: %j', async (strategy, added) => {
  const { leader, cluster } = fakeGroup()
  jest.spyOn(cluster.added, 'isListed').mockImplementation((_, id) => id === 3)
  const { assignments } = (await leader.plan(strategy, [groupMember('a')]))!
  expect(decodeAssignment(assignments[0]!.memberAssignment).extension?.added ?? []).toEqual(added)
})

test('a plan is traced and timed', async () => {
  let now = 100
  jest.spyOn(timers, 'now').mockImplementation(() => now)
  const { start } = tracingChannel('kafkajs-sticky-assignor:plan')
  const traced = jest.fn(() => (now += 7))
  start.subscribe(traced)
  const plan = await createLeader().leader.plan('range', [member('a')])
  start.unsubscribe(traced)
  expect(traced.mock.calls).toMatchObject([
    [{ groupId: 'orders-service', strategy: 'range', members: 1 }, expect.anything()],
  ])
  expect(plan!.report!.planMs).toBe(7)
})

test.each<[string, number, (leader: Leader) => unknown]>([
  ['nothing', 4, () => {}],
  ['another leader', 0, leader => leader.follow()],
  ['a plan without it', 0, async leader => (await leader.plan('roundrobin', [member('b')]))!.accepted()],
  ['a sticky plan', 0, async leader => (await leader.plan('sticky', [member('a')]))!.accepted()],
])('with %s in between, a member keeps %d partitions of an earlier plan', async (_, kept, between) => {
  const { leader } = createLeader()
  const first = await leader.plan('range', [member('a')])
  first!.accepted()
  await between(leader)
  expect((await leader.plan('roundrobin', [member('a')]))!.report!.kept).toBe(kept)
})

test.each([
  [{}, 4],
  [{ generationId: 0, ownedPartitions: orders(0) }, 1],
])('a static member that rejoins with %j keeps %d partitions', async (claims, kept) => {
  const { leader } = createLeader()
  for (const other of [member('old', {}, 'pod'), member('new', {}, 'other')])
    (await leader.plan('cooperative-sticky', [other]))!.accepted()
  expect((await leader.plan('cooperative-sticky', [member('a', claims, 'pod')]))!.report!.kept).toBe(kept)
})

test.each([
  [0.5, 4],
  [1.5, 0],
])('a static member that is back after %d times the longest absence keeps %d partitions', async (times, kept) => {
  useFakeTimers()
  const { leader } = createLeader()
  const planFor = async (instanceId: string) => {
    const [plan] = await Promise.all([leader.plan('cooperative-sticky', [member('a', {}, instanceId)]), pass(1000)])
    plan!.accepted()
    return plan!.report!
  }
  await planFor('pod')
  await pass(2 * maxAbsenceMs)
  await planFor('other')
  await pass(times * maxAbsenceMs)
  await planFor('other')
  expect((await planFor('pod')).kept).toBe(kept)
})
