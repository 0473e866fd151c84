import { expect, test } from '@jest/globals'
import { type FakeMember, fakeCluster, groupOf, inspectJson } from '../../src/tools/testing/fake-broker'
import { changeBetween, isBetweenRounds } from './changes'
import { deserialize, type History, observe, serialize } from './history'

type Members = Record<string, FakeMember>

/** A member's client id is the first letter of its member id. */
async function snapshot(members: Members) {
  const group = groupOf(members)
  for (const member of group.members) member.clientId = member.memberId[0]!
  fakeCluster({ t: 4 }, group)
  return { at: 0, ...(await inspectJson()).group! }
}
const has = (t: number[], says: FakeMember['says'] = {}): FakeMember => ({ topics: ['t'], assigned: { t }, says })
const [v1, v2] = [{ version: 'v1' }, { version: 'v2' }]
const waits = { ...has([], v2), told: { waiting: true } }
const claiming = (t: number[], generation: number) => ({ ...has(t), released: { t }, generation })
const revoking = { ...has([2]), claimed: { t: [2, 3] } }
const two = { a: has([0, 1], v1), b: has([2, 3], v1) }

test.each<[string | undefined, number | undefined, Members, Members]>([
  [undefined, undefined, two, two],
  ['a and b joined: 4 partitions got an owner.', 0, {}, two],
  ['a and b left: 4 partitions became unassigned.', 0, two, {}],
  ['c joined: 1 of 4 partitions moved.', 1, two, { ...two, b: has([2]), c: has([3]) }],
  ['b left: 2 of 4 partitions moved.', 2, two, { a: has([0, 1, 2, 3], v1) }],
  ['Rebalance: 2 of 4 partitions moved.', 2, two, { a: has([0, 2], v1), b: has([1, 3], v1) }],
  ['c joined and waits for a hand-over: no partition moved.', 0, two, { ...two, c: waits }],
  ['b handed over to c: 2 of 4 partitions moved.', 2, { ...two, c: waits }, { a: two.a, c: has([2, 3], v2) }],
  ['b handed over to c: 2 of 4 partitions moved.', 2, two, { ...two, b: has([], { leaving: true }), c: has([2, 3]) }],
  ['c joined, b left: 2 of 4 partitions moved.', 2, two, { a: two.a, c: two.b }],
  ['b joined, b left: 2 of 4 partitions moved.', 2, two, { a: two.a, b2: two.b }],
  ['b restarted: no partition moved.', 0, two, { a: two.a, b2: claiming([2, 3], 5) }],
  [
    'b restarted: 2 of 4 partitions moved.',
    2,
    two,
    { a: has([0, 2]), b2: { ...claiming([2, 3], 5), assigned: { t: [1, 3] } } },
  ],
  // A static member whose instance id is its client id.
  ['b restarted: no partition moved.', 0, { a: claiming([0, 1], 5), b: two.b }, { a: claiming([0, 1], 5), b2: two.b }],
  // The new member claims what a rebalance between the snapshots gave it.
  [
    'b joined, b left: 2 of 4 partitions moved.',
    2,
    { a: claiming([0, 1], 5), b: two.b },
    { a: claiming([0, 1], 7), b2: claiming([2, 3], 7) },
  ],
  ['b #1234 joined: 1 of 4 partitions moved.', 1, two, { ...two, b: has([2]), 'b-1234': has([3]) }],
])('a change reads %s', async (text, moved, before, after) => {
  const change = changeBetween(await snapshot(before), await snapshot(after))
  expect([change?.text, change?.moved]).toEqual([text, moved])
})

test('a cooperative rebalance is not over while a partition is unassigned', async () => {
  expect(isBetweenRounds(await snapshot({ ...two, b: revoking, c: has([]) }))).toBe(true)
  expect(isBetweenRounds(await snapshot({ ...two, b: has([2]) }))).toBe(false)
  expect(isBetweenRounds(await snapshot(two))).toBe(false)
})

async function historyOf(...groups: Members[]): Promise<History> {
  let history: History | undefined
  for (const members of groups) history = observe(history, await snapshot(members))
  return history!
}
const others = { c: has([0, 1]), d: has([2, 3]) }
const revoked = { a: two.a, b: revoking, c: has([]) }

test.each<[string, Members[], number, string]>([
  ['all stop, and two start', [two, {}, others], 4, 't-3: b → d, b has left'],
  ['the page opens on an empty group', [{}, others], 0, 't-3: → d, its first owner'],
  ['two rounds', [two, revoked, { ...revoked, c: has([3]) }], 1, 't-3: b → c, the leader has rebalanced, as c joined'],
  ['a second round that never comes', [two, { a: has([0, 1, 3]) }], 1, 't-3: b → a, b has left'],
  ['a hand-over', [two, { a: two.a, c: has([2, 3], v2) }], 2, 't-3: b → c, b has handed over'],
  ['another subscription', [two, { a: has([0, 1, 2, 3]), b: {} }], 2, 't-3: b → a, b no longer subscribes to t'],
])('the total counts the partitions that are drawn as moved: %s', async (_, groups, total, reason) => {
  const { moved, change } = await historyOf(...groups)
  expect([moved, change!.movedFrom.size]).toEqual([total, total])
  expect(change!.reasons.get('t-3')).toContain(reason)
})

test('both rounds of a rebalance are one change', async () => {
  const { log } = await historyOf(two, revoked, revoked, { ...revoked, c: has([3]) })
  expect(log.map(({ text }) => text)).toEqual(['c joined: 1 of 4 partitions moved.'])
})

test.each<[Members[]]>([[[two]], [[two, others]], [[two, {}]], [[others, two, revoked]]])(
  'a stored history goes on like one that was never stored: %#',
  async groups => {
    const history = await historyOf(...groups)
    const next = await snapshot({ ...revoked, c: has([3]) })
    expect(observe(deserialize(serialize(history), next), next)).toEqual(observe(history, next))
  },
)
