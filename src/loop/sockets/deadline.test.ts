import { expect, jest, test } from '@jest/globals'
import { pass, useFakeTimers } from '../group/testing/fake-timers'
import { Deadline, setOpeningTimeout } from './deadline'

test.each([
  ['in time', [250, 500, 750, 1000]],
  ['early', [100, 300, 500, 700, 900, 999, 1000]],
  ['after one long block', [60_000, 60_250, 60_500, 60_750]],
  ['only between blocks', [8000, 16_000, 24_000, 32_000]],
])('a deadline of four steps is over at the last of these looks, which come %s', (_, times) => {
  const deadline = new Deadline(1000, 4, 0)
  expect(times.filter(time => deadline.look(time))).toEqual(times.slice(-1))
})

test('an extension never brings a deadline forward, and leaves an earlier block out', () => {
  const deadline = new Deadline(1000, 4, 0)
  deadline.extend(100, 500)
  expect(deadline.at).toBe(1000)
  deadline.extend(5000, 900)
  expect([deadline.look(5000), deadline.at]).toEqual([false, 5900])
})

test.each<[unknown, number]>([
  [1005, 1005],
  ['1005', 1005],
  [Number.NaN, 1],
  [Number.POSITIVE_INFINITY, 1],
])('without blocks, an opening timeout of %p comes after %i ms, like that of setTimeout', async (limitMs, ms) => {
  useFakeTimers()
  const onTimeout = jest.fn()
  setOpeningTimeout(onTimeout, limitMs as number, true)
  await pass(ms - 1)
  expect(onTimeout).not.toHaveBeenCalled()
  await pass(2)
  expect([onTimeout.mock.calls.length, jest.getTimerCount()]).toEqual([1, 0])
})

test('what is read just after the last step still cancels an opening timeout', async () => {
  useFakeTimers()
  const onTimeout = jest.fn()
  const cancel = setOpeningTimeout(onTimeout, 1, true)
  setTimeout(cancel, 1)
  await pass(100)
  expect(onTimeout).not.toHaveBeenCalled()
})
