import { expect, test } from '@jest/globals'
import { plan } from '../index'
import { assignments, oneLine, readClaim } from '../testing/notation'
import { topicsTogether } from './co-partitioning'

test.each([
  ['units are balanced', 't=3 u=3 | A: *: | B: *:', { A: 't-0,2 u-0,2', B: 't-1 u-1' }],
  ['the numbers that only one topic has are read too', 't=4 u=2 | A: *: | B: *:', { A: 't-0,2 u-0', B: 't-1,3 u-1' }],
  ['an added partition joins its unit', 't=2 u=2 | A: *: t-1 | B: *: t-0 u-0', { A: 't-1 u-1', B: 't-0 u-0' }],
  ['a unit waits for its last part', 't=2 u=2 | A: *: t-0 u-0 u-1 | B: *:', { A: 't-0 u-0', B: '' }],
  ['a split unit is revoked from both members', 't=2 u=2 | A: *: t-0 u-0 t-1 | B: *: u-1', { A: 't-0 u-0', B: '' }],
  ['also if one of them has missed a round', 't=2 u=2 | A: *: t-0 @2 | B: *: u-0 t-1 u-1', { A: '', B: 't-1 u-1' }],
  ['a subscriber of one topic gets no part of a unit', 't=2 u=2 | A: *: t-0 u-0 | B: t: t-1', { A: 't-0 u-0', B: '' }],
  ['a list that nobody subscribes to in full is ignored', 't=1 u=1 | A: t: | B: u:', { A: 't-0', B: 'u-0' }],
  ['a missing topic holds nothing up', 't=2 | A: t u: | B: t u:', { A: 't-0', B: 't-1' }],
])('%s', (_, request, expected) => {
  const result = plan({ ...oneLine(request, 'cooperative-sticky'), coPartitioned: [['t', 'u']] })
  expect(assignments(result)).toEqual(expected)
})

test("members' lists that share a topic are merged", () => {
  const request = oneLine('t=2 u=2 v=2 | A: *: | B: *: | C: *:')
  const lists = [[['t', 'u']], [['v', 'u']], []]
  const members = request.members.map((member, m) => ({ ...member, coPartitioned: lists[m]! }))
  expect(assignments(plan({ ...request, members }))).toEqual({ A: 't-0 u-0 v-0', B: 't-1 u-1 v-1', C: '' })
})

test('topics count as together if their partition counts and all their owners are equal', () => {
  const shares = ['t-0 u-0 v-1 w-0', 't-1 u-1 v-0 w-1'].map(share => share.split(' ').map(readClaim))
  expect(topicsTogether(shares, { t: 2, u: 2, v: 2, w: 3 })).toEqual([['t', 'u']])
})
