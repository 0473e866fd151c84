import { expect, test } from '@jest/globals'
import { plan } from '../index'
import { group, oneLine } from '../testing/notation'
import type { PlanRequest } from '../types'

const reasons = (request: PlanRequest) => plan(request).reasons()

test('a direct move names the member above its target, or says that the partition had no owner', () => {
  const request = oneLine('t=4 | a: *: t-0..2 | b: *:')
  expect(reasons(request)).toEqual(['t-2: a → b, a owned 3, target 2', 't-3: → b, nobody owned it'])
})

test.each(['sticky', 'cooperative-sticky'] as const)('%s: a chain names the members at both of its ends', strategy => {
  const request = oneLine('t=3 u=1 | a: t: t-0..2 | b: *: u-0 | c: u:', strategy)
  const chain = 'chain a (t-2) → b (u-0) → c; a owned 3, target 2; c owned 0, target 1'
  expect(reasons(request)).toEqual([`t-2: a → b, ${chain}`, `u-0: b → c, ${chain}`])
})

test('a chain of moves can begin with a partition that nobody owned', () => {
  const request = group({ t: 1, u: 1 }, { a: { owned: { u: [0] } }, b: { topics: ['u'] } })
  const chain = 'chain (t-0) → a (u-0) → b; nobody owned t-0; b owned 0, target 1'
  expect(reasons(request)).toEqual([`t-0: → a, nobody owned it, ${chain}`, `u-0: a → b, ${chain}`])
})

test('a long chain is printed without its middle', () => {
  // m0 owns two partitions, m1 to m6 one each, and m7 none. Each member shares a topic only with its neighbours. So
  // balance needs a chain of seven moves: m0 gives a partition to m1, m1 gives one to m2, and so on up to m7.
  const middle = [1, 2, 3, 4, 5, 6].map(i => `m${i}: t${i - 1} t${i}: t${i}-0`).join(' | ')
  const request = oneLine(`t0=2 t1=1 t2=1 t3=1 t4=1 t5=1 t6=1 | m0: t0: t0-0..1 | ${middle} | m7: t6:`)
  const chain =
    'chain m0 (t0-1) → m1 (t1-0) → m2 … 3 more … (t5-0) → m6 (t6-0) → m7; m0 owned 2, target 1; m7 owned 0, target 1'
  expect(reasons(request)).toEqual(Array(7).fill(expect.stringContaining(chain)))
})

test('an exchange of partitions between racks is explained by the missing replica', () => {
  const topics = { t: [['east'], ['west']] }
  const members = { a: { rackId: 'west', owned: { t: [0] } }, b: { rackId: 'east', owned: { t: [1] } } }
  expect(reasons(group(topics, members))).toEqual([
    't-1: b → a, exchanged: b (t-1) → a (t-0) → b, no replica in the rack of b',
    't-0: a → b, exchanged: a (t-0) → b (t-1) → a, no replica in the rack of a',
  ])
})

test('both moves of an exchange name the topic that it evens out', () => {
  expect(reasons(oneLine('t=3 u=3 v=2 | a: *: t-0..1 u-0..1 | b: *: t-2 u-2 v-0..1'))).toEqual([
    expect.stringMatching(/^v-1: b → a, exchanged: .*, evens out v$/),
    expect.stringMatching(/^[tu]-1: a → b, exchanged: .*, evens out v$/),
  ])
})
