import { expect, jest, test } from '@jest/globals'
import type { WarmUpEvent } from '../../../options'
import type { MemberOptions } from '../../../options/defaults'
import { unguarded } from '../../../support/background'
import { fakeGroup, t } from '../testing/fake-group'
import { after, never, pass } from '../testing/fake-timers'
import { WarmUps } from './warm-up'

/** Makes `WarmUps` with a timeout of 1 s. `announce([0, 1])` names partitions of `t`. */
function start(onWarmUp: MemberOptions['onWarmUp']) {
  const calls: WarmUpEvent[] = []
  const noted = onWarmUp && ((event: WarmUpEvent) => calls.push(event) && onWarmUp(event))
  const { membership, reporter, lines } = fakeGroup({ takeOverTimeoutMs: 1000, onWarmUp: noted })
  const onReady = jest.fn()
  const warmUps = new WarmUps(membership.options, reporter, unguarded, onReady)
  const announce = (partitions: number[], isRevoked = false, from = 'a') =>
    warmUps.update([{ topic: 't', partitions, from, isRevoked }], [])
  return { warmUps, announce, calls, onReady, lines }
}

test('a second onWarmUp for the same partitions does not prolong the hand-over', async () => {
  const { announce, calls, onReady, lines } = start(() => after(700))
  announce([0, 1])
  await pass(600)
  announce([0, 2])
  await pass(399)
  expect(calls.map(({ partitions, signal }) => [partitions.t, signal.aborted])).toEqual([
    [[0, 1], true],
    [[0, 2], false],
  ])
  expect(onReady).not.toHaveBeenCalled()
  await pass(1)
  expect(onReady).toHaveBeenCalledTimes(1)
  expect(lines).toMatchObject([timedOut])
  expect(calls[1]!.signal.aborted).toBe(true)
})

test.each([
  [[{ name: 't-0' }], false],
  [[], true],
])('a finished warm-up is aborted only if none of its partitions arrives: %j', async (gained, isAborted) => {
  const { warmUps, announce, calls } = start(() => after(700))
  announce([0, 1])
  await pass(700)
  announce([0, 1])
  warmUps.update([], gained)
  announce([])
  expect(calls.map(({ signal }) => signal.aborted)).toEqual([isAborted])
})

const timeout = { event: 'hand-over-timeout', waitingFor: 'warm-up', timeoutMs: 1000 }
const timedOut = {
  fields: timeout,
  message: expect.stringMatching(/^The hand-over has timed out after 1000 ms. onWarmUp .+ 2 partitions will move/),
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
  const { warmUps, announce, onReady, lines } = start(onWarmUp)
  announce([0, 1])
  expect(warmUps.lists).toEqual({ incoming: t(0, 1), warming: onWarmUp ? t(0, 1) : [] })
  await pass(2000)
  announce([0, 1])
  expect([warmUps.lists.warming, warmUps.isRunning, lines]).toMatchObject([[], false, logged])
  expect(onReady).toHaveBeenCalledTimes(1)
})

test('an arrival has its last owner, and the times of its announcement, readiness and revocation', async () => {
  const { warmUps, announce, calls } = start(() => after(5))
  for (const isRevoked of [false, true, true]) {
    await pass(10)
    announce(isRevoked ? [0, 1] : [0], isRevoked, isRevoked ? 'b' : 'a')
  }
  expect(warmUps.update([], [{ name: 't-0' }, { name: 't-1' }, { name: 't-2' }])).toMatchObject([
    { from: 'b', announcedAt: 10, readyAt: 15, revokedAt: 20 },
    { from: 'b', announcedAt: 20, readyAt: null, revokedAt: 20 },
  ])
  expect([calls.length, warmUps.isExpecting]).toEqual([1, false])
})

test('each partition is warmed up once, and a finished call stays valid while any of its partitions is coming', async () => {
  const { warmUps, announce, calls } = start(() => after(700))
  announce([0, 1])
  announce([0, 1])
  await pass(700)
  announce([1, 2])
  await pass(1)
  const states = () => calls.map(({ partitions, signal }) => `${partitions.t} ${signal.aborted}`)
  expect([warmUps.isRunning, states()]).toEqual([true, ['0,1 false', '2 false']])
  // A call that still runs when its partition arrives is of no use.
  warmUps.update([], [{ name: 't-1' }, { name: 't-2' }])
  expect([states(), jest.getTimerCount()]).toEqual([['0,1 false', '2 true'], 1])
})
