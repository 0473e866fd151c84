import { expect, jest, test } from '@jest/globals'
import type { MemberOptions, WarmUpEvent } from '../options'
import type { Reporter } from './reporter'
import { withFakeTimers } from './testing/fake-timers'
import { WarmUps } from './warm-up'

withFakeTimers()

/** Makes `WarmUps` with a timeout of 1 s and an `onWarmUp` of 700 ms. `announce(0, 1)` names partitions of `t`. */
function start() {
  const calls: WarmUpEvent[] = []
  const onWarmUp = (event: WarmUpEvent) => new Promise(resolve => calls.push(event) && setTimeout(resolve, 700))
  const [onReady, handOverTimedOut] = [jest.fn(), jest.fn()]
  const options = { onWarmUp, handOverTimeoutMs: 1000 } as unknown as MemberOptions
  const warmUps = new WarmUps(options, { handOverTimedOut } as unknown as Reporter, onReady)
  const announce = (...partitions: number[]) =>
    warmUps.update([{ topic: 't', partitions, from: 'a', isRevoked: false }], [])
  return { warmUps, announce, calls, onReady, handOverTimedOut }
}

test('a second onWarmUp for the same partitions does not prolong the hand-over', async () => {
  const { announce, calls, onReady, handOverTimedOut } = start()
  announce(0, 1)
  await jest.advanceTimersByTimeAsync(600)
  announce(0, 2)
  await jest.advanceTimersByTimeAsync(399)
  expect(calls.map(({ partitions, signal }) => [partitions.t, signal.aborted])).toEqual([
    [[0, 1], true],
    [[0, 2], false],
  ])
  expect(onReady).not.toHaveBeenCalled()
  await jest.advanceTimersByTimeAsync(1)
  expect(onReady).toHaveBeenCalledTimes(1)
  expect(handOverTimedOut).toHaveBeenCalledTimes(1)
  expect(calls[1]!.signal.aborted).toBe(true)
})

test('a warm-up that is no longer needed is aborted, and no longer counts as running', async () => {
  const { warmUps, announce, calls } = start()
  announce(0)
  await jest.advanceTimersByTimeAsync(1)
  expect(warmUps.isRunning).toBe(true)
  announce()
  expect([warmUps.isRunning, calls[0]!.signal.aborted]).toEqual([false, true])
})

test.each([
  [[{ name: 't-0' }], false],
  [[], true],
])('a finished warm-up is aborted only if none of its partitions arrives: %j', async (gained, isAborted) => {
  const { warmUps, announce, calls } = start()
  announce(0, 1)
  await jest.advanceTimersByTimeAsync(700)
  announce(0, 1)
  warmUps.update([], gained)
  announce()
  expect(calls.map(({ signal }) => signal.aborted)).toEqual([isAborted])
})
