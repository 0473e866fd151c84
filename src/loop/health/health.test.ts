import { expect, jest, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../assignors'
import { unguarded } from '../../support/background'
import { now } from '../../support/timing'
import { fakeGroup } from '../group/testing/fake-group'
import { BusyShare } from '../load/busy-share'
import type { Obstacle } from '../records/handling/obstacles'
import { checkEveryMs, Health } from './health'

/** Starts a `Health` for a member with one partition and a 10 s session timeout. `obstacleOf` says why it stalls. */
function start(obstacleOf: () => Obstacle | null) {
  const { membership, partitions, reporter, lines } = fakeGroup()
  const coordinator = {
    get lastContact() {
      return now()
    },
  }
  Object.assign(membership.config, { sessionTimeout: 10_000 })
  partitions.assign([{ topic: 'orders', partitions: [3] }], 1)
  membership.enter('consuming')
  const health = new Health({ partitions, coordinator, reporter, inBackground: unguarded }, () => true)
  const progress = {
    obstacleOf,
    retryOf: () => null,
    failureOf: () => null,
    lastWorkAt: 0,
    longestSilence: { of: 'a handler', ms: 0 },
  }
  const commits = { oldestFailure: undefined, lastRejection: undefined }
  const records = {
    handledAt: 0,
    turns: new Map(),
    eventsDueAt: Number.POSITIVE_INFINITY,
    partitions: new Map(),
    service: { concurrency: 1, isPaused: () => false } as never,
  }
  const lags = { update() {}, growing: [], busy: new BusyShare() }
  health.watch({ membership, records, hangs: progress, obstacles: progress, commits, lags })
  health.started()
  return { health, reporter, membership, partitions, messages: () => lines.map(({ message }) => message) }
}

test('a stalled partition is logged after the session timeout, once per reason, and the consumer stays healthy', () => {
  let obstacle: Obstacle | null = { reason: 'it has no leader', error: 'why', progress: 1 }
  const { health, messages } = start(() => obstacle)
  jest.advanceTimersByTime(9000)
  expect(messages()).toEqual([])
  jest.advanceTimersByTime(60_000)
  expect(messages()).toEqual([expect.stringMatching(/^orders-3 has not been read for 1\d s: it has no leader/)])
  expect(health.status()).toMatchObject({ healthy: true, reason: expect.stringContaining('it has no leader: why') })
  obstacle = { reason: 'its handler fails', progress: 1 }
  jest.advanceTimersByTime(checkEveryMs)
  expect(messages()[1]).toMatch(/ [67]\d s \(the first [67]\d s for other reasons\): its handler fails/)
  obstacle = null
  jest.advanceTimersByTime(checkEveryMs)
  expect(health.status()).toMatchObject({ stalledMs: 0, reason: 'consuming' })
})

test('a stalled partition is logged even if it is revoked, because its next owner waits for it', () => {
  const { partitions, messages } = start(() => ({ reason: 'its handler makes no progress', progress: 1 }))
  partitions.revokeAll()
  jest.advanceTimersByTime(60_000)
  expect(messages()).toHaveLength(1)
})

test('the reasons of old stalls, which can name brokers that are gone, do not pile up', () => {
  let broker = 0
  const { reporter } = start(() => ({ reason: `it cannot be fetched from broker ${broker}`, progress: 1 }))
  for (; broker < 3; broker++) jest.advanceTimersByTime(3_600_000)
  expect(Reflect.get(reporter, 'warnedAt').size).toBe(1)
})

test('a partition that makes progress is not logged', () => {
  const { messages } = start(() => ({ reason: 'its handler makes no progress', progress: Date.now() }))
  jest.advanceTimersByTime(60_000)
  expect(messages()).toEqual([])
})

test('a blocked event loop is logged as soon as timers fire again', () => {
  const { messages } = start(() => null)
  const clock = performance.now.bind(performance)
  jest.spyOn(performance, 'now').mockImplementation(() => clock() + 25_000)
  jest.advanceTimersByTime(checkEveryMs)
  expect(messages()).toEqual([expect.stringMatching(/^Nothing in this process ran for 25 s/)])
})

test('a stuck member is not healthy', () => {
  const { health, membership } = start(() => null)
  membership.enter('stuck')
  const reason = expect.stringContaining('no progress for 300000 ms')
  expect(health.status()).toMatchObject({ healthy: false, reason })
})

test.each([
  ['without a restart', {}, false, false],
  ['with a restart', {}, true, true],
  ['with a restart that will be denied again', { code: 'CERT_HAS_EXPIRED' }, true, false],
])('health after a crash %s, until the consumer has joined again', (_, fields, willRestart, healthy) => {
  const { health } = start(() => null)
  health.crashed(Object.assign(new Error('the cause'), fields), willRestart)
  expect(health.status()).toMatchObject({ healthy, reason: healthy ? 'consuming' : 'Error: the cause' })
  health.started()
  expect(health.status().healthy).toBe(true)
})

test('an unused assigner is healthy but not ready', () => {
  expect(cooperativeStickyAssignor().status()).toMatchObject({ state: 'stopped', ready: false, healthy: true })
})
