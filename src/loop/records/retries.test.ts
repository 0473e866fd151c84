import { expect, test } from '@jest/globals'
import { backoffMs, deniedMs, retriableError } from '../../cluster/failures'
import { now } from '../../support/timing'
import { pass } from '../group/testing/fake-timers'
import type { PartitionState } from './partition-state'
import { type FakeRun, fakeRun, kafkaError } from './testing/fake-run'

const error = new Error('no')

/** Lets the partition's handler fail, and returns how many ms it then backs off, in steps of 50. */
async function backoffOf({ retries }: FakeRun, state: PartitionState, thrown: unknown = error) {
  const failedAt = now()
  retries.failed(state, thrown)
  while (!retries.mayAttemptOrWake(state) && now() - failedAt < 5000) await pass(50)
  return now() - failedAt
}

test('a failed request joins the running back-off, unless that is more than twice its own', async () => {
  const { retries, a, b, cluster } = fakeRun()
  const delayOf = (state: PartitionState, failures: number) => {
    state.backoff.failures = failures
    retries.requestFailed(state, retriableError('no'))
    return state.backoff.retryAt - now()
  }
  expect([delayOf(a, 1), delayOf(b, 0), delayOf(b, 4)]).toEqual(Array(3).fill(backoffMs(2)))
  await pass(backoffMs(2))
  expect([delayOf(a, 2), delayOf(b, 0)]).toEqual([backoffMs(3), backoffMs(1)])
  expect(cluster.refresh).toHaveBeenLastCalledWith([b])
})

test('a fatal error of a request counts like one of the handler, but not again during the back-off', () => {
  const { retries, a, crash } = fakeRun()
  retries.requestFailed(a, error)
  retries.requestFailed(a, new Error('again'))
  expect([retries.failureOf(a)?.error, retries.keepsFailing, crash.mock.calls]).toEqual([error, false, []])
})

test('a lasting denial crashes the consumer', async () => {
  const { retries, a, crash } = fakeRun()
  for (let i = 0; i < 10; i++, await pass(deniedMs / 8)) {
    expect(crash).not.toHaveBeenCalled()
    retries.requestFailed(a, kafkaError(29))
  }
  expect(crash).toHaveBeenCalledTimes(1)
})

test.each([({ run }: FakeRun) => run.stop(), ({ a }: FakeRun) => (a.partition.phase = 'gone')])(
  'errors are ignored after a stop, and for a partition that is gone (%#)',
  end => {
    const fake = fakeRun()
    end(fake)
    fake.retries.requestFailed(fake.a, retriableError('no'))
    fake.retries.failed(fake.a, error)
    expect([fake.a.backoff.retryAt, fake.retries.failureOf(fake.a)?.error]).toEqual([0, undefined])
  },
)

test("a handler gets kafkajs' retries, then as many again, maxWaitTimeInMs apart, and then the consumer crashes", async () => {
  const fake = fakeRun({ maxWaitTime: 500 })
  for (const ms of [100, 100, 100, 500, 500, 500]) expect(await backoffOf(fake, fake.a)).toBe(ms)
  expect(fake.crash).not.toHaveBeenCalled()
  await backoffOf(fake, fake.a)
  expect(fake.crash.mock.calls).toMatchObject([[{ name: 'KafkaJSNumberOfRetriesExceeded', cause: error }]])
})

test.each([0, 2, 3, 5])('an error that is not retriable crashes the consumer at once, after %i others', async count => {
  const fake = fakeRun({ maxWaitTime: 500 })
  const cause = new TypeError('a bug')
  for (let i = 0; i < count; i++) await backoffOf(fake, fake.a)
  fake.retries.failed(fake.a, cause)
  await pass()
  expect(fake.crash.mock.calls).toMatchObject([[{ name: 'KafkaJSNonRetriableError', cause }]])
})

test('a success in the last attempt averts the crash, and the next error has all retries again', async () => {
  const fake = fakeRun({ maxWaitTime: 500 })
  for (let i = 0; i < 6; i++) await backoffOf(fake, fake.a)
  fake.retries.endStreak(fake.a)
  expect([await backoffOf(fake, fake.a), fake.crash.mock.calls]).toEqual([100, []])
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
  expect(fake.retries.failureOf(fake.a)?.error).toMatchObject({ name: 'Error', retriable: true })
  expect(fake.retries.keepsFailing).toBe(false)
})

test('during a back-off, a further error uses up no retry, and the partition can be given up', () => {
  const { retries, a } = fakeRun()
  const second = new Error('again')
  for (const each of [error, second]) retries.failed(a, each)
  expect([retries.failureOf(a)?.error, retries.mayAttemptOrWake(a)]).toEqual([second, false])
  retries.endStreak(a)
  expect([retries.failureOf(a)?.error, retries.mayAttemptOrWake(a)]).toEqual([undefined, true])
})
