import { expect, test } from '@jest/globals'
import { fakeRun, type LaterLookup, needLookup, records } from '../testing/fake-run'
import type { Cursor } from './cursor'

test.each<LaterLookup>(['earliest', 'latest', 'zero', 'bounds', 'range', 'rewind'])(
  'a seek supersedes the lookup %p, and discards the buffer',
  lookup => {
    const { a } = fakeRun()
    const { cursor } = a
    cursor.recordsFetched(records(0, 5))
    needLookup(a, lookup)
    const sent = cursor.lookupSent(1)
    cursor.sought(3n)
    expect([cursor.lookupEnded(sent), cursor.lookup, cursor.position]).toEqual(['superseded', null, 3n])
    expect([cursor.buffer.isEmpty, cursor.takesFetchAt(5n), cursor.takesFetchAt(3n)]).toEqual([true, false, true])
  },
)

test('a second seek to the end of the log gets a lookup of its own, once the first has returned', () => {
  const { cursor } = fakeRun().a
  cursor.sought('latest')
  const first = cursor.lookupSent(1)
  cursor.sought('latest')
  expect([cursor.isAsking(1), cursor.lookupEnded(first), cursor.isAsking(1)]).toEqual([true, 'superseded', false])
  expect(cursor.lookupEnded(cursor.lookupSent(1))).toBe('current')
})

test('when the leader changes and then changes back, only the response to the latest lookup counts', () => {
  const { cursor } = fakeRun().a
  cursor.sought('latest')
  const [first, second, third] = [cursor.lookupSent(1), cursor.lookupSent(2), cursor.lookupSent(1)]
  expect([cursor.lookupEnded(first), cursor.lookupEnded(second)]).toEqual(['superseded', 'superseded'])
  expect([cursor.isAsking(1), cursor.lookupEnded(third)]).toEqual([true, 'current'])
})

test('a record that is resolved during a validation moves the position, and does not supersede the lookup', () => {
  const { cursor } = fakeRun().a
  cursor.logMayHaveChanged()
  const sent = cursor.lookupSent(1)
  cursor.resolved(4n)
  expect([cursor.lookupEnded(sent), cursor.position]).toEqual(['current', 4n])
})

test.each<[(cursor: Cursor) => void, string]>([
  [cursor => cursor.resolved(1n), 't-0 has no position while it is initializing'],
  [cursor => cursor.recordsFetched(records(0, 1)), 't-0 is initializing, not fetching'],
  [cursor => cursor.validated(1n), 't-0 is initializing, not awaiting-validation'],
  [cursor => cursor.rewound(1n), 't-0 is initializing, not awaiting-rewind'],
])('what cannot happen in a state throws, and changes nothing (%#)', (happen, message) => {
  const { cursor } = fakeRun().gain(0)
  expect(() => happen(cursor)).toThrow(message)
  expect([cursor.lookup, cursor.position]).toEqual(['committed', null])
})
