import { expect, test } from '@jest/globals'
import { t } from '../../loop/group/testing/fake-group'
import { plan } from '../../planner'
import type { Plan } from '../../planner/types'
import { runAtOnce } from '../../planner/work'
import { LastOwners, type MemberHistory } from './owners'

const member = (memberId: string, generation: number | null, says: Partial<MemberHistory> = {}): MemberHistory => ({
  memberId,
  topics: ['t'],
  generation,
  lastGeneration: generation,
  ...says,
})

/** Plans four partitions in generation 9, by default on a leader that remembers nothing. */
function round(members: MemberHistory[], owners = new LastOwners(), generation = 9) {
  const planned = plan({ strategy: 'cooperative-sticky', topics: { t: 4 }, members })
  return runAtOnce(owners.after(planned, generation, members, new Map([['t', 4]]), () => false))
}

const a = member('a', 8, { owned: t(0, 1) })

test.each([
  ['nothing in a group that was empty', [member('a', null), member('b', null)], 0],
  ['the partitions of a member that has left', [a], 2],
  ['no revoked partition that returns to its owner', [{ ...a, revoked: t(2) }], 1],
  ['nothing for a member that is back with its claims', [a, member('b2', 8, { released: t(2, 3) })], 0],
  ['what a successor gets now', [a, member('b', 8, { incoming: t(2, 3) })], 2],
  ['nothing that a successor got in a round that it has missed', [a, member('b', 7, { incoming: t(2, 3) })], 0],
])('a new leader counts %s', (_, members, moves) => {
  expect(round(members).ownerChanges).toBe(moves)
})

test('a move is counted once although the new owner has missed its assignment', () => {
  const first = round([a, member('b', null)])
  expect(first).toMatchObject({ ownerChanges: 2, ownerChangesCountedByLeader: 2 })
  const again = round([member('a', 9, { owned: t(0, 1) }), member('b', null)], first.owners, 10)
  expect(again).toMatchObject({ ownerChanges: 0, firstAssigned: 0 })
})

test('a partition that returns to an expelled member has moved twice', () => {
  const { owners, ownerChanges } = round([a, member('c', null)])
  const back = round([member('a', 9, { owned: t(0, 1) }), member('b', 8, { released: t(2, 3) })], owners, 10)
  expect([ownerChanges, back.ownerChanges]).toEqual([2, 2])
})

test.each(['owned', 'released', 'revoked'])('the leader counts a move back to a member that claims it as %s', kind => {
  const members = [member('a', 8, { released: t(0, 1, 2, 3) }), member('b', 6, { [kind]: t(3) })]
  expect(count(members, { a: [0, 1], b: [2, 3] })).toMatchObject({ ownerChanges: 2, ownerChangesCountedByLeader: 1 })
})

const none = { ownerChanges: 0, ownerChangesCountedByLeader: 0, firstAssigned: 0 }

/** Counts the changes of a plan that gives `shares` of the topic t, in which the partitions from `newFrom` are new. */
function count(
  members: MemberHistory[],
  shares: Record<string, number[]>,
  { owners = new LastOwners(), generation = 9, size = 4, newFrom = 99 } = {},
) {
  const planned = { assignment: (memberId: string) => t(...(shares[memberId] ?? [])) } as unknown as Plan
  return runAtOnce(owners.after(planned, generation, members, new Map([['t', size]]), (_, id) => id >= newFrom))
}

test.each<[string, MemberHistory[], Record<string, number[]>, Partial<typeof none>]>([
  ['new partitions after the last claimed one', [a], { a: [0, 1, 2, 3] }, { firstAssigned: 2 }],
  ['no new partition before a claimed one', [member('a', 8, { owned: t(3) })], { a: [2, 3] }, { ownerChanges: 1 }],
  [
    'a topic that only a newcomer reads',
    [member('a', 8, { topics: ['u'] }), member('b', null)],
    { b: [0] },
    { firstAssigned: 1 },
  ],
  ['a move to an established member', [a, member('b', 8)], { b: [0] }, { ownerChanges: 1 }],
  ['the newer of two claims', [a, member('b', 7, { owned: t(0) })], { a: [0] }, {}],
  ['the later of two equal claims', [a, member('b', 8, { owned: t(0) })], { b: [0] }, {}],
  ['an owner before a former one', [a, member('b', 8, { revoked: t(0) })], { a: [0] }, {}],
  [
    'a claim by its last round',
    [member('a', 8, { generation: null, owned: t(0) }), member('b', 7, { owned: t(0) })],
    { a: [0] },
    {},
  ],
  [
    'a claim without a generation as the oldest',
    [member('a', 0, { owned: t(0) }), member('b', null, { owned: t(0) })],
    { a: [0] },
    {},
  ],
  [
    'no impossible claim',
    [member('a', 8, { owned: [...t(-1, 4), { topic: 'u', partitions: [0] }] })],
    { a: [3] },
    { firstAssigned: 1 },
  ],
  [
    'what a successor was not ready for',
    [a, member('b', 7, { incoming: t(2, 3), warming: t(3) })],
    { b: [3] },
    { firstAssigned: 1 },
  ],
  ['what was announced to a newcomer', [a, member('b', null, { incoming: t(3) })], { b: [3] }, { firstAssigned: 1 }],
])('a new leader recognises %s', (_, members, shares, expected) => {
  expect(count(members, shares, { newFrom: 2 })).toMatchObject({ ...none, ...expected })
})

test.each<[string, MemberHistory, { size?: number }, Partial<typeof none>]>([
  ['its static owner restarts', member('new', null, { instanceId: 'pod' }), {}, {}],
  ['its topic grows', member('b', 9), { size: 5 }, { ownerChanges: 1 }],
  ['its topic is created again', member('b', 9), { size: 3 }, { firstAssigned: 1 }],
  ['another leader has planned since', member('new', 10, { instanceId: 'pod' }), {}, { ownerChanges: 1 }],
])('a leader remembers a partition, and %s', (_, next, topic, expected) => {
  const { owners } = count([member('a', null, { instanceId: 'pod' })], { a: [0] })
  expect(count([next], { [next.memberId]: [0] }, { owners, generation: 11, ...topic })).toMatchObject({
    ...none,
    ...expected,
  })
})

test('a round in which nothing moves counts no move when a restarted member brings an outdated state file', () => {
  const { owners } = count([member('a', 1, { released: t(0) })], { a: [0] }, { generation: 4 })
  const members = [member('a', 4, { owned: t(0) }), member('restarted', 2, { released: t(0) })]
  expect(count(members, { a: [0] }, { owners, generation: 5 })).toMatchObject(none)
})
