import { expect, test } from '@jest/globals'
import { retriableError } from '../cluster/failures'
import { withFakeTimers } from '../group/testing/fake-timers'
import { now } from '../timing'
import type { Attempt } from './service'
import type { PartitionState } from './state'
import { type FakeRun, fakeRun, kafkaError, pass } from './testing/fake-run'

withFakeTimers()

const error = new Error('no')

/** Lets the partition's handler fail, and returns how many ms it then backs off, in steps of 50. */
async function backoffOf({ retries }: FakeRun, state: PartitionState, thrown: unknown = error) {
  const failedAt = now()
  retries.failed(state, thrown)
  while (retries.isBackingOff(state) && now() - failedAt < 5000) await pass(50)
  return now() - failedAt
}

test('a failed request joins the running back-off, unless that is more than twice its own', async () => {
  const { retries, a, b, cluster } = fakeRun()
  const delayOf = (state: PartitionState, failures: number) => {
    state.backoff.failures = failures
    retries.requestFailed(state, retriableError('no'))
    return state.retryAt - now()
  }
  expect([delayOf(a, 1), delayOf(b, 0), delayOf(b, 4)]).toEqual([100, 100, 100])
  await pass(100)
  expect([delayOf(a, 2), delayOf(b, 0)]).toEqual([200, 50])
  expect(cluster.refresh).toHaveBeenLastCalledWith([b])
})

test('a fatal error of a request counts like one of the handler, but not again during the back-off', () => {
  const { retries, a, crash } = fakeRun()
  retries.requestFailed(a, error)
  retries.requestFailed(a, new Error('again'))
  expect([retries.errorOf(a), retries.keepsFailing, crash.mock.calls]).toEqual([error, false, []])
})

test('a lasting denial crashes the consumer', async () => {
  const { retries, a, crash } = fakeRun()
  for (let i = 0; i < 4; i++, await pass(4000)) retries.requestFailed(a, kafkaError(29))
  expect(crash).toHaveBeenCalledTimes(1)
})

test.each([({ run }: FakeRun) => run.stop(), ({ a }: FakeRun) => (a.partition.phase = 'gone')])(
  'errors are ignored after a stop, and for a partition that is gone (%#)',
  end => {
    const fake = fakeRun()
    end(fake)
    fake.retries.requestFailed(fake.a, retriableError('no'))
    fake.retries.failed(fake.a, error)
    expect([fake.a.retryAt, fake.retries.errorOf(fake.a)]).toEqual([0, undefined])
  },
)

test('the retries of a handler take maxWaitTimeInMs each, of which the first leaves its share to the second', async () => {
  const fake = fakeRun({ maxWaitTime: 500 })
  const last = new Error('last')
  for (const ms of [100, 1100, 600]) expect(await backoffOf(fake, fake.a)).toBe(ms)
  await backoffOf(fake, fake.a, last)
  expect([fake.crash.mock.calls, fake.retries.errorOf(fake.a)]).toEqual([[[last]], last])
})

test('partitions that fail together all get the longest back-off that was drawn, until none fails', async () => {
  const draws = [400, 100, 100]
  const retry = async (attempt: Attempt) => {
    const ms = draws.shift()!
    for (const count of [0, 1, 2])
      if (
        await attempt(count, ms).then(
          () => true,
          () => false,
        )
      )
        return
  }
  const fake = fakeRun({ maxWaitTime: 0, retry })
  const secondBackoffOf = (state: PartitionState) => backoffOf(fake, state).then(() => backoffOf(fake, state))
  expect([await secondBackoffOf(fake.a), await secondBackoffOf(fake.b)]).toEqual([50, 300])
  for (const state of [fake.a, fake.b]) fake.retries.endStreak(state)
  expect(await secondBackoffOf(fake.a)).toBe(50)
})

test('a rebalance resets the retry count, but a handler that throws again keeps failing', async () => {
  const fake = fakeRun({ maxWaitTime: 500 })
  const { retries, a, b } = fake
  await backoffOf(fake, a)
  await backoffOf(fake, b)
  expect(retries.keepsFailing).toBe(false)
  retries.forgiveAll()
  expect([await backoffOf(fake, a), retries.keepsFailing]).toEqual([100, true])
  retries.endStreak(a)
  expect(retries.keepsFailing).toBe(false)
})

test.each([22, 25, 27])('the group error %i from a handler is retried, and does not count as failing', async code => {
  const fake = fakeRun({ maxWaitTime: 0 })
  for (const _ of [1, 2]) await backoffOf(fake, fake.a, kafkaError(code))
  expect(fake.retries.errorOf(fake.a)).toMatchObject({ name: 'Error', retriable: true })
  expect(fake.retries.keepsFailing).toBe(false)
})

test('during a back-off, a further error uses up no retry, and the partition can be given up', () => {
  const { retries, a } = fakeRun()
  const second = new Error('again')
  for (const each of [error, second]) retries.failed(a, each)
  expect([retries.errorOf(a), retries.isBackingOff(a)]).toEqual([second, true])
  retries.endStreak(a)
  expect([retries.errorOf(a), retries.isBackingOff(a)]).toEqual([undefined, false])
})
