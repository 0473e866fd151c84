import { expect, jest, test } from '@jest/globals'
import type { MemberOptions, WarmUpEvent } from '../../options'
import type { Reporter } from '../../report/reporter'
import { after, fakeGroup, never, t } from '../testing/fake-group'
import { withFakeTimers } from '../testing/fake-timers'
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

function reporting(onWarmUp: MemberOptions['onWarmUp']) {
  const { membership, reporter, lines } = fakeGroup({ handOverTimeoutMs: 1000, ...(onWarmUp && { onWarmUp }) })
  const onReady = jest.fn()
  const warmUps = new WarmUps(membership.options, reporter, onReady)
  const announce = (partitions: number[], isRevoked = false, from = 'a') =>
    warmUps.update([{ topic: 't', partitions, from, isRevoked }], [])
  return { warmUps, announce, onReady, lines }
}

const timeout = { event: 'hand-over-timeout', waitingFor: 'warm-up', timeoutMs: 1000 }
const timedOut = {
  fields: timeout,
  message: expect.stringMatching(/^Waited 1000 ms in vain. onWarmUp .+ 2 partitions will move/),
}

test.each<[string, MemberOptions['onWarmUp'], object[]]>([
  ['is not set', undefined, []],
  ['returns', () => after(10), []],
  ['throws', () => Promise.reject(new Error('no')), [{ message: 'onWarmUp threw Error: no' }]],
  ['hangs', never, [timedOut]],
  [
    'throws when it is aborted',
    ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject)),
    [timedOut],
  ],
])('a member becomes ready once if onWarmUp %s', async (_, onWarmUp, logged) => {
  const { warmUps, announce, onReady, lines } = reporting(onWarmUp)
  announce([0, 1])
  expect(warmUps.lists).toEqual({ incoming: t(0, 1), warming: onWarmUp ? t(0, 1) : [] })
  await jest.advanceTimersByTimeAsync(2000)
  announce([0, 1])
  expect([warmUps.lists.warming, warmUps.isRunning, onReady.mock.calls.length, lines]).toMatchObject([
    [],
    false,
    1,
    logged,
  ])
})

test('an arrival has its last owner, and the times of its announcement, readiness and revocation', async () => {
  const onWarmUp = jest.fn((_event: WarmUpEvent) => after<void>(5))
  const { warmUps, announce } = reporting(onWarmUp)
  for (const [partitions, isRevoked] of [
    [[0], false],
    [[0, 1], true],
    [[0, 1], true],
  ] as const) {
    await jest.advanceTimersByTimeAsync(10)
    announce([...partitions], isRevoked, isRevoked ? 'b' : 'a')
  }
  expect(warmUps.update([], [{ name: 't-0' }, { name: 't-1' }, { name: 't-2' }])).toMatchObject([
    { from: 'b', announcedAt: 10, readyAt: 15, revokedAt: 20 },
    { from: 'b', announcedAt: 20, readyAt: null, revokedAt: 20 },
  ])
  expect([onWarmUp.mock.calls.length, warmUps.isExpecting]).toEqual([1, false])
})

test('each partition is warmed up once, and a finished call stays valid while any of its partitions is coming', async () => {
  const { warmUps, announce, calls } = start()
  announce(0, 1)
  announce(0, 1)
  await jest.advanceTimersByTimeAsync(700)
  announce(1, 2)
  await jest.advanceTimersByTimeAsync(1)
  const states = () => calls.map(({ partitions, signal }) => `${partitions.t} ${signal.aborted}`)
  expect([warmUps.isRunning, states()]).toEqual([true, ['0,1 false', '2 false']])
  // A call that still runs when its partition arrives is of no use.
  warmUps.update([], [{ name: 't-1' }, { name: 't-2' }])
  expect([states(), jest.getTimerCount()]).toEqual([['0,1 false', '2 true'], 1])
})
