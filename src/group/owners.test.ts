import { expect, test } from '@jest/globals'
import { plan } from '../planner'
import { runAtOnce } from '../planner/work'
import { type MemberHistory, Owners } from './owners'

const t = (...partitions: number[]) => [{ topic: 't', partitions }]
const member = (memberId: string, generation: number | null, says: Partial<MemberHistory> = {}): MemberHistory => ({
  memberId,
  topics: ['t'],
  generation,
  lastGeneration: generation,
  ...says,
})

/** Plans four partitions in generation 9, by default on a leader that remembers nothing. */
function round(members: MemberHistory[], owners = new Owners(), generation = 9) {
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
  expect(first).toMatchObject({ ownerChanges: 2, ownerChangesToNewcomers: 2 })
  const again = round([member('a', 9, { owned: t(0, 1) }), member('b', null)], first.owners, 10)
  expect(again).toMatchObject({ ownerChanges: 0, firstAssigned: 0 })
})

test('a partition that returns to an expelled member has moved twice', () => {
  const { owners, ownerChanges } = round([a, member('c', null)])
  const back = round([member('a', 9, { owned: t(0, 1) }), member('b', 8, { released: t(2, 3) })], owners, 10)
  expect([ownerChanges, back.ownerChanges]).toEqual([2, 2])
})
