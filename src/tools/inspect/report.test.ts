import { expect, test } from '@jest/globals'
import { bytesOf } from '../../protocol/testing/write'
import { type FakeMember, fakeCluster, groupOf, inspect, inspectJson } from '../testing/fake-broker'

const hex = (text: string) => Buffer.from(bytesOf(text))
const textOf = async (flags: string) => (await inspect(flags)).stdout
const t = (assigned: number[], more?: FakeMember): FakeMember => ({ topics: ['t'], assigned: { t: assigned }, ...more })

test('renders a full report and escapes control characters in names', async () => {
  const topics = ['orders', 'audit']
  const claimed = { orders: [0, 1, 2, 3, 4], audit: [0, 1] }
  const members = {
    'evil\u001b[2J': { bytes: { memberMetadata: hex('ffff') } },
    'java-1': { topics: ['orders', 'gone'], assigned: { orders: [3, 4] } },
    'node-1': { topics, assigned: { orders: [0, 1, 2], audit: [0] }, claimed, generation: 7 },
    'node-2': { topics, assigned: { orders: [5, 6, 7], audit: [2] }, claimed: { orders: [5] }, rackId: 'r9' },
  }
  fakeCluster({ audit: 3, orders: 8 }, groupOf(members, 'sticky'))
  expect(await textOf('--add 1 --remove java')).toBe(`Group g: Stable, sticky, 4 members, 11 partitions in 3 topics

evil\\u{1b}[2J
  Client      client-evil\\u{1b}[2J at 10.0.0.1
  Subscribes  nothing
  Unreadable  version at byte 0: its version, count or length is negative; the member is treated as owning nothing
  Assigned    none
  Lag         0 records

java-1
  Client      client-java-1 at 10.0.0.1
  Subscribes  gone, orders
  Assigned    2: orders 3-4
  Lag         12 records

node-1
  Client      client-node-1 at 10.0.0.1
  Subscribes  audit, orders
  Assigned    4: audit 0 · orders 0-2
  Before      7: audit 0-1 · orders 0-4; generation 7, released when it last joined
  Lag         unknown in 2 partitions without a committed offset; 12 records in the others

node-2
  Client      client-node-2 at 10.0.0.1
  Subscribes  audit, orders (rack r9)
  Assigned    4: audit 2 · orders 5-7
  Before      1: orders 5; no generation, released when it last joined
  Lag         24 records

Balance     2 to 4 partitions per member, which is not optimal: 2 moves would give 3 to 4 partitions
Unassigned  1: audit 1
Unreadable  evil\\u{1b}[2J
Lag         unknown in 2 partitions without a committed offset; 54 records in the others
Behind      audit-1: 6 records
Behind      audit-2: 6 records, on node-2
Behind      orders-1: 6 records, on node-1
Behind      orders-2: 6 records, on node-1
Behind      orders-3: 6 records, on java-1
Note        topic gone does not exist

What if java-1 leaves, 1 member joins and reads audit, orders? With sticky:
Moves       3 of 11 partitions; the minimum for the best balance is 3; 8 stay
Balance     3 to 4 partitions per member

  evil\\u{1b}[2J  0 → 0      stays as it is
  node-1         4 → 4      stays as it is
  node-2         4 → 4      stays as it is
  new-1          0 → 3      gets audit 1 · orders 3-4

New members have placeholder ids. Their real ids decide which of them gets which partitions.
`)
  expect((await inspectJson('--claims joined')).whatIf!.answer.balanceBefore).toEqual({ min: 0, max: 7 })
})

test('renders a cooperative plan without changes', async () => {
  fakeCluster({ t: 4 }, groupOf({ a: t([0, 1, 2]), b: t([], { claimed: { t: [3] }, generation: 2 }) }))
  const text = await textOf('--reasons')
  expect(text).toContain('Before      1: t 3; generation 2, held when it last joined\n')
  const note = 'moving partitions are unassigned between the two rounds of a cooperative rebalance'
  expect(text).toContain(`Note        ${note}`)
  expect(text).toContain('What if the group rebalances as it is? With cooperative-sticky:\n')
  expect(text).toContain('Moves       2 of 4 partitions; the minimum for the best balance is 2; 2 stay\n')
  expect(text).toContain('  a  3 → 2      gives up t 2\n  b  0 → 2      gets t 2-3\n')
  expect(text.match(/^Note/gm)).toHaveLength(1)
  expect(text).toMatch(/\n {2}t-2: a → b.*\n/)
})

test('lists the partitions that are furthest behind first', async () => {
  const broker = fakeCluster({ t: 9 }, groupOf({ a: t([0, 1, 2, 3]), b: t([4, 5, 6, 7, 8]) }))
  const ends = [500, 3, 4, 903, 3, 3, 23, 3, 3].map((offset, partition) => ({ partition, offset: `${offset}` }))
  broker.listOffsets = async () => ({ responses: [{ topic: 't', partitions: ends }] })
  expect((await textOf('')).match(/(?<=^Behind +)t.*/gm)).toEqual([
    't-3: 900 records, on a',
    't-6: 20 records, on b',
    't-2: 1 record, on a',
  ])
})

test.each(['cooperative-sticky', 'sticky', 'range'])(
  'says when a %s group will notice added partitions',
  async protocol => {
    const topics = ['t', 'u']
    fakeCluster(
      { t: 4, u: 1 },
      groupOf({ a: t([0], { topics, claimed: { t: [0, 1] } }), b: t([1], { topics }) }, protocol),
    )
    expect((await inspectJson()).group!.notes).toEqual([
      expect.stringMatching(/not noticed new partitions yet \(t 2-3 · u 0\).*metadataMaxAge/),
    ])
  },
)

test('shows who waits, warms up and leaves, and predicts the hand-over that is under way', async () => {
  const says = { version: 'v2', waiting: true, warmsUp: true }
  const members = {
    'new-1': t([], { says, told: { waiting: true } }),
    'new-2': t([], { says, told: { incoming: [{ topic: 't', partitions: [0, 1], from: 'old-1', isRevoked: false }] } }),
    'old-1': t([0, 1], { says: { version: 'v1', leaving: true }, told: { leaving: true } }),
    'old-2': t([2, 3], { says: { version: 'v1', waiting: true } }),
  }
  fakeCluster({ t: 4 }, groupOf(members))
  const { group } = await inspectJson()
  expect(group!.members.map(({ handOver }) => handOver)).toEqual(['waiting', 'warming-up', 'leaving', null])
  const text = await textOf('--reasons')
  expect(text).toMatch(/new-2\n.*\n {2}Version +v2\n.*\n.*\n {2}Hand-over +warms up.*\n {2}Incoming +2: t 0-1\n/)
  expect(text).toContain('Note        a hand-over is under way')
  expect(text).toContain(`Hand-over   2 of the moves wait until the next owner is ready

  new-1  0 → 0      stays as it is
  new-2  0 → 2      gets t 0-1
  old-1  2 → 0      gives up t 0-1
  old-2  2 → 2      stays as it is
`)
  expect(await textOf('--remove old-2')).toContain('new-1  0 → 2      gets t 2-3')
})

test.each([
  [[], 'a, b, c; by chance. A rebalance can separate them'],
  [[['a', 'b']], 'a, b, c; coPartitioned has only [a, b]. A rebalance can separate them'],
  [[['c', 'a', 'b']], 'a, b, c; coPartitioned keeps them so'],
])('with coPartitioned %j, the topics that are together are %s', async (coPartitioned, expected) => {
  const sizes = { a: 2, b: 2, c: 2, swapped: 2, longer: 3 }
  const member = (p: number, longer: number[]) => ({
    topics: Object.keys(sizes),
    assigned: { a: [p], b: [p], c: [p], swapped: [1 - p], longer },
    says: { coPartitioned },
  })
  fakeCluster(sizes, groupOf({ x: member(0, [0]), y: member(1, [1, 2]) }))
  expect((await textOf('')).match(/^Together +.*/gm)).toEqual([expect.stringContaining(expected)])
})

const joins = { topics: ['u', 'v'], says: { coPartitioned: [['u', 'v']] } }
const withUnit = { ...joins, assigned: { u: [0], v: [0] } }
const stray = { topics: ['t'], assigned: { t: [0, 1, 2, 7], u: [0] } }
const u = { topics: ['u'], assigned: { u: [0] } }
const badUserData = { bytes: { memberMetadata: hex('0000 00000001 0001 74 00000002 7b7d') } }

test.each<[string, Record<string, FakeMember>, RegExp]>([
  ['an empty group as balanced', {}, /Balance +0 partitions per member, which is balanced in number of partitions;/],
  [
    'shares that the subscriptions force as balanced',
    { a: u, b: t([0, 1, 2]) },
    /1 to 3 .* which is balanced in number of partitions;/,
  ],
  ['balance and moves in units', { a: withUnit, b: joins }, /as even as it can be.*Moves +0 of 2/s],
  ['partitions with two owners', { a: t([0, 1]), b: t([1, 2]) }, /not optimal.*Twice +1: t 1\n/s],
  ['nonexistent and unsubscribed partitions', { a: stray }, /not optimal.*Stray +a has 2: t 7 · u 0/s],
  ['moves into the racks of replicas', { a: t([], { rackId: 'r1' }), b: t([], { rackId: 'r0' }) }, /a .*gets t 1\n/],
  ['that a leader would ignore unreadable claims', { a: t([0], badUserData) }, /Moves +3 of 3.* 0 stay/],
])('shows %s', async (_, members, output) => {
  fakeCluster({ t: 3, u: 1, v: 1 }, groupOf(members))
  expect(await textOf('--reasons')).toMatch(output)
})

test('says that five members are more than four partitions need, and does not call that optimal', async () => {
  fakeCluster({ t: 4 }, groupOf({ a: t([0]), b: t([1]), c: t([2]), d: t([3]), e: t([]) }))
  const text = await textOf('')
  expect(text).toContain('Idle        at least 1 of 5 members: there are more members than partitions of t\n')
  expect(text).not.toContain('optimal')
  expect((await inspectJson()).group!.verdict!.surplus).toMatchObject({ idle: 1, members: 5, topics: ['t'] })
})

test.each<[string, Record<string, FakeMember>, string | undefined]>([
  ['one topic of several', { a: u, b: { topics: ['u'] }, c: t([0, 1, 2]) }, '1 of 3 members: .* partitions of u'],
  ['co-partitioned topics', { a: withUnit, b: joins }, '1 of 2 .* u, v, where co-partitioned topics count as one'],
  ['an uneven group', { a: t([0, 1, 2]), b: t([]), c: t([]), d: t([]) }, '1 of 4 members: .* partitions of t'],
  ['none if a member could have a partition', { a: t([0, 1, 2]), b: t([]) }, undefined],
  ['none for a member of a missing topic', { a: t([0, 1, 2]), b: { topics: ['gone'] } }, undefined],
])('finds a surplus of members: %s', async (_, members, line) => {
  fakeCluster({ t: 3, u: 1, v: 1 }, groupOf(members))
  expect(/^Idle .*/m.exec(await textOf(''))?.[0]).toEqual(line && expect.stringMatching(`${line}$`))
})

test('notes a stock kafkajs group and a malformed assignment, but not an empty one', async () => {
  const sent = (text: string) => t([], { bytes: { memberAssignment: hex(text) } })
  fakeCluster({ t: 1 }, groupOf({ a: sent(''), b: sent('0003 7fffffff') }, 'RoundRobinAssigner'))
  expect((await inspectJson()).group!.notes).toEqual([
    'the assignment of b cannot be read: partitions at byte 2: its count or length is larger than the bytes left',
    'this protocol stops the whole group at each rebalance; inspect --deploy shows what this package would save',
  ])
})

const lopsided = () =>
  groupOf({
    a: { topics: ['t', 'u'], assigned: { t: [0, 1, 2], u: [0] } },
    b: { topics: ['t', 'u'], assigned: { t: [3], u: [1, 2, 3] } },
  })

test('names uneven topics although the totals are even', async () => {
  fakeCluster({ t: 4, u: 4 }, lopsided())
  const text = await textOf('--reasons')
  expect(text).toContain('not optimal: 2 moves would give 4 partitions and even topics\n')
  expect(text).toContain('Uneven      topic t: 1 to 3 partitions per member\n')
  expect(text).toContain('evens out u\n')
})

test('tells the moves for even topics from those for the balance', async () => {
  fakeCluster({ t: 4, u: 4 }, lopsided())
  expect(await textOf('--reasons')).toContain('the minimum for the best balance is 0, and even topics take 2 more;')
})

test('names a topic that is uneven between racks', async () => {
  const a = { topics: ['t', 'u'], assigned: { t: [0, 1, 2], u: [0] }, rackId: 'r0' }
  const b = { topics: ['t', 'u'], assigned: { t: [3], u: [1, 2, 3] }, rackId: 'r1' }
  fakeCluster({ t: 4, u: 4 }, groupOf({ a, b }))
  expect(await textOf('--reasons')).toContain('Uneven      topic t: 1 to 3 partitions per member\n')
})

test('--even-topics false judges and predicts by the totals', async () => {
  fakeCluster({ t: 4, u: 4 }, lopsided())
  const { group, whatIf } = await inspectJson('--even-topics false --reasons')
  expect([group!.verdict!.optimum, whatIf!.answer.reasons]).toEqual([true, []])
  expect(await inspect('--even-topics no')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--even-topics'),
  })
})
