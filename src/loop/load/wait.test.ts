import { beforeEach, expect, jest, test } from '@jest/globals'
import { useFakeTimers } from '../group/testing/fake-timers'
import { maxNotes, Wait } from './wait'

beforeEach(() => void useFakeTimers())

/** A partition at position 0, whose log has grown by one record each 5 s. */
function growing(records: number) {
  const cursor = { position: 0n as bigint | null }
  const wait = new Wait(cursor)
  for (let end = 1; end <= records; end++) {
    wait.highWatermarkSeen(BigInt(end))
    wait.note()
    jest.advanceTimersByTime(5000)
  }
  const at = (position: number | null) => {
    cursor.position = position === null ? null : BigInt(position)
    return wait.ms
  }
  return { wait, at }
}

test('the wait is the age of the record at the position, if there is one', () => {
  expect([0, 2, 3, 9, -1, null].map(growing(3).at)).toEqual([15_000, 5000, null, null, null, null])
})

test.each([720, 17_280])('with few notes for %d records, a wait is never too long, and at least two thirds', count => {
  const { wait, at } = growing(count)
  expect(Reflect.get(wait, 'notes')).toHaveLength(maxNotes)
  expect(at(0)).toBe(5000 * count)
  for (let position = 0; position < count; position += 7) {
    const trueMs = 5000 * (count - position)
    expect(at(position)).toBeLessThanOrEqual(trueMs)
    expect(at(position)).toBeGreaterThan((2 / 3) * trueMs - 60_000)
  }
})

test('the last stable offset does not hide the records behind it', () => {
  const { wait, at } = growing(3)
  wait.endSeen(0n)
  wait.note()
  expect(at(0)).toBe(15_000)
})

test('the records of a replaced log do not inherit the age of those with the same offsets', () => {
  const { wait, at } = growing(3)
  wait.logReplaced()
  wait.highWatermarkSeen(5n)
  wait.note()
  expect(at(0)).toBe(0)
})
