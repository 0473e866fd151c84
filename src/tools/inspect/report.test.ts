import { expect, test } from '@jest/globals'
import type { LiveGroup } from '../cluster/live-group'
import { planFromJson } from '../plan/plan-request'
import { readRequest } from '../plan/read-request'
import { currentRequest, joinedRequest } from './leader-request'
import { reportOn } from './report'
import { liveGroup } from './testing/fake-group'
import { renderText } from './text'
import { whatIf } from './what-if'

const group = liveGroup(
  {
    audit: { topic: 'audit', partitions: 3, lag: [null, 4, 4] },
    orders: { topic: 'orders', partitions: 8, lag: null },
    gone: 0,
  },
  {
    'evil\u001b[2J': { metadata: 'ffff' },
    'java-1': { topics: ['orders', 'gone'], assigned: { orders: [3, 4] } },
    'node-1': {
      topics: ['orders', 'audit'],
      assigned: { orders: [0, 1, 2], audit: [0] },
      claimed: { orders: [0, 1, 2, 3, 4], audit: [0, 1] },
      generation: 7,
    },
    'node-2': {
      topics: ['orders', 'audit'],
      assigned: { orders: [5, 6, 7], audit: [2] },
      claimed: { orders: [5] },
      rackId: 'r1',
    },
  },
)

test('renders a full report and escapes control characters in names', () => {
  const changes = { add: [{ count: 1, topics: null }], remove: ['java'], partitions: new Map() }
  const text = renderText({
    group: reportOn(group),
    whatIf: whatIf(readRequest(currentRequest(group, 'sticky')), changes),
  })
  expect(text).toBe(`Group g: Stable, sticky, 4 members, 11 partitions in 3 topics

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
  Lag         unknown

node-1
  Client      client-node-1 at 10.0.0.1
  Subscribes  audit, orders
  Assigned    4: audit 0 · orders 0-2
  Before      7: audit 0-1 · orders 0-4; generation 7, released when it last joined
  Lag         unknown

node-2
  Client      client-node-2 at 10.0.0.1
  Subscribes  audit, orders (rack r1)
  Assigned    4: audit 2 · orders 5-7
  Before      1: orders 5; no generation, released when it last joined
  Lag         unknown

Balance     2 to 4 partitions per member, which is not optimal: 2 moves would give 3 to 4 partitions
Unassigned  1: audit 1
Unreadable  evil\\u{1b}[2J
Lag         unknown

What if java-1 leaves, 1 member joins and reads audit, orders? With sticky:
Moves       3 of 11 partitions; the minimum for the best balance is 3; 8 stay
Balance     3 to 4 partitions per member

  evil\\u{1b}[2J  0 → 0      stays as it is
  node-1         4 → 4      stays as it is
  node-2         4 → 4      stays as it is
  new-1          0 → 3      gets audit 1 · orders 3-4

New members have placeholder ids. Their real ids decide which of them gets which partitions.
`)
})

test('renders a cooperative plan without changes, and notes a stock kafkajs group', () => {
  const topics = { t: 4 }
  const members = {
    a: { topics: ['t'], assigned: { t: [0, 1, 2] } },
    b: { topics: ['t'], claimed: { t: [0] }, generation: 2 },
  }
  const uneven = liveGroup(topics, members, { protocol: 'cooperative-sticky' })
  const nothing = { add: [], remove: [], partitions: new Map() }
  const plan = whatIf(readRequest({ ...currentRequest(uneven, 'cooperative-sticky'), reasons: true }), nothing)
  const text = renderText({ group: reportOn(uneven), whatIf: plan })
  expect(text).toContain('Before      1: t 0; generation 2, held when it last joined\n')
  expect(text).toContain('What if the group rebalances as it is? With cooperative-sticky:\n')
  expect(text).toContain('Moves       2 of 4 partitions; the minimum for the best balance is 2; 2 stay\n')
  expect(text).toContain('  a  3 → 2      gives up t 2\n  b  0 → 2      gets t 2-3\n')
  expect(text).toMatch(/\n {2}t-2: a → b.*\n/)

  expect(reportOn(uneven).notes).toEqual([
    'moving partitions are unassigned between the two rounds of a cooperative rebalance: try again',
  ])

  const foreign = liveGroup(topics, members, { protocol: 'RoundRobinAssigner' })
  expect(reportOn(foreign).notes).toEqual([
    'stock kafkajs stops the whole group at each rebalance; predictions assume this package instead',
  ])
})

const cooperative = { protocol: 'cooperative-sticky' }
const textOf = (live: LiveGroup, remove: string[] = []) =>
  renderText({
    group: reportOn(live),
    whatIf: whatIf(readRequest(currentRequest(live, 'cooperative-sticky')), { add: [], remove, partitions: new Map() }),
  })

test('shows who waits, warms up and leaves, and predicts the hand-over that is under way', () => {
  const topics = ['t']
  const isNew = { version: 'v2', waiting: true, warmsUp: true }
  const incoming = [{ topic: 't', partitions: [0, 1], from: 'old-1', isRevoked: false }]
  const members = {
    'new-1': { topics, says: isNew, told: { waiting: true } },
    'new-2': { topics, says: isNew, told: { incoming } },
    'old-1': { topics, assigned: { t: [0, 1] }, says: { version: 'v1', leaving: true }, told: { leaving: true } },
    'old-2': { topics, assigned: { t: [2, 3] }, says: { version: 'v1', waiting: true } },
  }
  const deploying = liveGroup({ t: 4 }, members, cooperative)
  expect(reportOn(deploying).members.map(({ handOver }) => handOver)).toEqual([
    'waiting',
    'warming-up',
    'leaving',
    null,
  ])
  const text = textOf(deploying)
  expect(text).toMatch(/new-2\n.*\n {2}Version +v2\n.*\n.*\n {2}Hand-over +warms up.*\n {2}Incoming +2: t 0-1\n/)
  expect(text).toContain('Note        a hand-over is under way')
  expect(text).toContain(`Hand-over   2 of the moves wait until the next owner is ready

  new-1  0 → 0      stays as it is
  new-2  0 → 2      gets t 0-1
  old-1  2 → 0      gives up t 0-1
  old-2  2 → 2      stays as it is
`)
  expect(textOf(deploying, ['old-2'])).toContain('new-1  0 → 2      gets t 2-3')
})

test.each([
  [[], 'a, b, c; by chance. A rebalance can separate them'],
  [[['a', 'b']], 'a, b, c; coPartitioned has only [a, b]. A rebalance can separate them'],
  [[['c', 'a', 'b']], 'a, b, c; coPartitioned keeps them so'],
])('with coPartitioned %j, the topics that are together are %s', (coPartitioned, expected) => {
  const topics = { a: 2, b: 2, c: 2, swapped: 2, longer: 3 }
  const member = (p: number, longer: number[]) => ({
    topics: Object.keys(topics),
    assigned: { a: [p], b: [p], c: [p], swapped: [1 - p], longer },
    says: { coPartitioned },
  })
  const text = textOf(liveGroup(topics, { x: member(0, [0]), y: member(1, [1, 2]) }, cooperative))
  expect(text.match(/^Together +.*/gm)).toEqual([expect.stringContaining(expected)])
})

test('balance and predictions are in units if the members list coPartitioned topics', () => {
  const [topics, says] = [['a', 'b'], { coPartitioned: [['a', 'b']] }]
  const members = { x: { topics, says, assigned: { a: [0], b: [0] } }, y: { topics, says } }
  expect(textOf(liveGroup({ a: 1, b: 1 }, members, cooperative))).toMatch(/which is optimal.*Moves +0 of 2/s)
})

test('predictions use the racks of the replicas', () => {
  const t = { topic: 't', partitions: 2, lag: null, racks: [['r2'], ['r1']] }
  const members = { a: { topics: ['t'], rackId: 'r1' }, b: { topics: ['t'], rackId: 'r2' } }
  expect(textOf(liveGroup({ t }, members, cooperative))).toContain('a  0 → 1      gets t 1')
})

test('omits subscriptions and assignments of a rebalancing group', () => {
  const rebalancing = liveGroup({ t: 4 }, { a: { metadata: '' } }, { state: 'PreparingRebalance', protocol: '' })
  expect(
    renderText({ group: reportOn(rebalancing), whatIf: null }),
  ).toBe(`Group g: PreparingRebalance, 1 member, 4 partitions in 1 topic

a
  Client      client-a at 10.0.0.1

Lag         unknown
Note        the group is rebalancing (PreparingRebalance); brokers return assignments only for a stable group
`)
})

test('notes a malformed assignment, but not an empty one', () => {
  const members = { a: { topics: ['t'], assignment: '' }, b: { topics: ['t'], assignment: '0003 7fffffff' } }
  expect(reportOn(liveGroup({ t: 1 }, members)).notes).toEqual([
    'the assignment of b cannot be read: partitions at byte 2: its count or length is larger than the bytes left',
  ])
})

test('an uneven assignment is optimal if the subscriptions force it', () => {
  const members = { a: { topics: ['u'], assigned: { u: [0] } }, b: { topics: ['t'], assigned: { t: [0, 1, 2] } } }
  expect(reportOn(liveGroup({ t: 3, u: 1 }, members)).verdict).toMatchObject({ optimum: true, balance: { max: 3 } })
  expect(reportOn(liveGroup({ t: 3 }, {})).verdict).toMatchObject({ optimum: true, balance: { min: 0, max: 0 } })
})

test.each<[string, Record<string, number[]>, object]>([
  ['assigned twice', { t: [0, 1] }, { assignedTwice: { t: [1] } }],
  ['nonexistent or not subscribed', { t: [0, 7], u: [0] }, { stray: [{ partitions: { t: [7], u: [0] } }] }],
])('reports partitions that are %s', (_, assigned, expected) => {
  const members = { a: { topics: ['t'], assigned }, b: { topics: ['t'], assigned: { t: [1] } } }
  expect(reportOn(liveGroup({ t: 2, u: 1 }, members)).verdict).toMatchObject({ optimum: false, ...expected })
})

test('plans start from the current assignment, or from the claims in the last JoinGroup', () => {
  const member = { owned: { orders: [5, 6, 7], audit: [2] }, generation: 8, rackId: 'r1' }
  expect(currentRequest(group, 'sticky').members[3]).toMatchObject(member)
  expect(planFromJson(joinedRequest(group, 'sticky')).balanceBefore).toEqual({ min: 0, max: 7 })
})

test('a member with unreadable userData is planned as owning nothing, as a real leader would plan it', () => {
  const a = { metadata: '0000 00000001 0001 74 00000002 7b7d', assigned: { t: [0] } }
  expect(planFromJson(currentRequest(liveGroup({ t: 1 }, { a }), 'sticky'))).toMatchObject({ kept: 0, unclaimed: 1 })
})

test.each([currentRequest, joinedRequest])('%p includes instance ids and the topics of new members', requestOf => {
  const members = { 'pod-1-2da6b6b8-c552-4e3e-ac1a-2c374b5cca3b': {} }
  const request = requestOf(liveGroup({}, members, { extraTopics: group.topics }), 'range')
  expect(request.members[0]!.instanceId).toBe('pod-1')
  expect(request.topics).toEqual({ audit: 3, orders: 8 })
})
