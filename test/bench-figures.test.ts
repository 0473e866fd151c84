/** Tests the calculations of the benchmarks, because the figures in the README depend on them. */
import { expect, test } from '@jest/globals'
import { countMoves, fewestMoves, waitsOf } from './support/figures'
import { Ledger, recordKey } from './support/ledger'

test('a record waits until its first handler call, and for ever without one', () => {
  const records = [0, 100, 200, 300].map((at, offset) => ({ topic: 't', partition: 0, offset, at }))
  const ledger = new Ledger(new Map(records.map(record => [recordKey(record), record])))
  const calls = { 5: 0, 900: 1, 910: 2, 950: 1 }
  for (const [at, offset] of Object.entries(calls)) ledger.ended(ledger.started('a', records[offset]!, +at), +at + 1)
  expect(waitsOf(ledger, 100)).toMatchObject([
    { waitMs: 800, isRepeated: true },
    { waitMs: 710, isRepeated: false },
    { waitMs: Infinity },
  ])
})

test.each([
  ['aab', 0, 1],
  ['aba', 0, 2],
  ['abc', 2, 1],
])('a partition that is owned by %s in turn has, from step %i on, moved %i times', (owners, since, moves) => {
  const holdings = [...owners].map((member, at) => ({ at, member, partitions: ['t-0'] }))
  expect(countMoves(holdings.reverse(), since)).toBe(moves)
})

test.each([
  ['aaabbb', 'abc', 2],
  ['aabbcc', 'ab', 2],
  ['aabbb', 'ab', 0],
  ['aa', 'abc', 1],
])('partitions owned by %s are balanced over %s with %i moves', (owners, members, moves) => {
  expect(fewestMoves(new Map(Object.entries([...owners])), [...members])).toBe(moves)
})
