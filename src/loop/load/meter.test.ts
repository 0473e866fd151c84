import { beforeEach, expect, jest, test } from '@jest/globals'
import { useFakeTimers } from '../group/testing/fake-timers'
import { Meter } from './meter'

beforeEach(() => void useFakeTimers())

/** Each second, `arriving` records come, and the handler takes `ms` for `handled` of them. */
function measure(seconds: number, { arriving = 4, handled = 4, ms = 200 }, meter = new Meter()) {
  for (let second = 0; second < seconds; second++) {
    jest.advanceTimersByTime(1000)
    meter.logSeen(BigInt(second * arriving))
    meter.handled(handled, ms)
  }
  return meter
}

test('a share is known after nearly five minutes', () => {
  expect(measure(260, {}).read(false)).toBeNull()
  expect(measure(280, {}).read(false)!.share).toBeCloseTo(0.2)
})

test('records count when they arrive, although the handler does not get to all', () => {
  expect(measure(300, { arriving: 12 }).read(true)!.share).toBeCloseTo(0.6)
  expect(measure(300, { arriving: 400 }).read(true)!.share).toBe(1)
})

test('silence lowers the share, unless the partition is behind', () => {
  const meter = measure(3000, {})
  jest.advanceTimersByTime(3_000_000)
  expect(meter.read(false)!.share).toBeCloseTo(0)
  expect(meter.read(true)!.share).toBeCloseTo(0.2)
})

test('a log that starts anew is no negative load', () => {
  expect(measure(10, {}, measure(300, {})).read(false)!.share).toBeCloseTo(0.2)
})

test.each([0, -5])('a handler that moves on by %d offsets for hours has no share', handled => {
  expect(measure(10_000, { handled }, measure(300, {})).read(true)).toBeNull()
})

test('one call that hangs hardly counts, but slow calls that recur do', () => {
  const meter = measure(300, {})
  meter.handled(1, 120_000)
  expect(meter.read(true)!.share).toBeLessThan(0.25)
  meter.handled(1, 120_000)
  expect(meter.read(true)!.share).toBeGreaterThan(0.6)
})

test('a slow first call hardly counts either, unless the next is as slow', () => {
  const shareAfter = (slowCalls: number) => {
    const meter = new Meter()
    for (let call = 0; call < slowCalls; call++) meter.handled(1, 120_000)
    return measure(300, {}, meter).read(true)!.share
  }
  expect(shareAfter(1)).toBeLessThan(0.25)
  expect(shareAfter(2)).toBeGreaterThan(0.6)
})
