/** Tests two calculations of the benchmarks, because the figures in the README depend on them. */
import { expect, test } from '@jest/globals'
import { longestPause } from '../bench/groups/pause'
import { fewestMoves } from './support/broker-view'
import { Ledger } from './support/ledger'

test.each([
  ['excludes time without a record', [0, 900], [5, 910], 10],
  ['starts when the next record is acknowledged', [0, 200, 400], [5, 900, 901], 700],
  ['ends with each call, also in a backlog', [0, 1, 2], [300, 500, 700], 300],
  ['lasts to the end of the interval for a record that still waits', [0, 600, 700], [5], 400],
  ['may start before the interval', [-500], [100], 600],
  ['does not count outside the interval', [-500, 0, 2000], [-10, 1, 9000], 1],
])('a pause %s', (_, acknowledgedAt, startedAt, expected) => {
  const ledger = new Ledger()
  for (const [offset, at] of acknowledgedAt.entries()) ledger.acknowledged({ topic: 't', partition: 0, offset }, at)
  for (const [offset, at] of startedAt.entries()) ledger.started('a', { topic: 't', partition: 0, offset }, at)
  expect(longestPause(ledger, ['t-0'], 0, 1000)).toBe(expected)
})

test.each([
  ['aaabbb', 'abc', 2],
  ['aabbcc', 'ab', 2],
  ['aabbb', 'ab', 0],
  ['aa', 'abc', 1],
])('partitions owned by %s are balanced over %s with %i moves', (owners, members, moves) => {
  expect(fewestMoves(new Map(Object.entries([...owners])), [...members])).toBe(moves)
})
