import { expect, jest, test } from '@jest/globals'
import { backoffMs, typeOf } from '../../../cluster/failures'
import { now } from '../../../support/timing'
import { pass } from '../../group/testing/fake-timers'
import { commit, durationOf, type FakeRun, fakeRun, kafkaError } from '../testing/fake-run'
import { duringRebalanceMs, failuresToLog, overdueMs } from './commit-queue'

/** Refuses the latest commit, and returns after how many ms it is sent again; null if it is not. */
async function refuse({ requests }: FakeRun, code: number) {
  const { length } = requests
  await requests.at(-1)!.respond({ error: kafkaError(code) })
  const refusedAt = now()
  while (requests.length === length && jest.getTimerCount() > 0) await jest.advanceTimersToNextTimerAsync()
  return requests.length > length ? now() - refusedAt : null
}

test('a commit that keeps failing backs off, is reported since its first failure, and warns after several', async () => {
  const fake = fakeRun()
  const { commits, reporter, requests, coordinator } = fake
  const since = now()
  void commit(fake, 1)
  for (let i = 1; i <= failuresToLog; i++) expect(await refuse(fake, 16)).toBe(backoffMs(i))
  expect([reporter.warnOnce.mock.calls, coordinator.failed.mock.calls.length]).toEqual([[], failuresToLog])
  expect([await refuse(fake, 27), await refuse(fake, 25)]).toEqual([duringRebalanceMs, backoffMs(failuresToLog + 1)])
  const fields = { error: expect.stringContaining('rebalancing') }
  expect(reporter.warnOnce).toHaveBeenCalledWith('commit-failed', fields, expect.stringContaining('keep failing'))
  const retried = requests.at(-1)!
  void commit(fake, 1, 1)
  await requests.at(-1)!.respond({ error: kafkaError(16) })
  expect(commits.queue.oldestFailure).toMatchObject({ since, error: { type: 'UNKNOWN_MEMBER_ID' } })
  await pass(backoffMs(1))
  await requests.at(-1)!.respond()
  expect(reporter.forget).not.toHaveBeenCalled()
  await retried.respond()
  expect([commits.queue.oldestFailure, reporter.forget.mock.calls]).toEqual([undefined, [['commit-failed']]])
})

test('a commit that backs off is sent at once after a round, and a partition unknown to the broker is looked up', async () => {
  const fake = fakeRun()
  void commit(fake, 1)
  await fake.requests[0]!.respond({ error: kafkaError(3) })
  expect([fake.requests.length, fake.events.committed.mock.calls]).toEqual([1, []])
  expect(fake.cluster.refresh).toHaveBeenCalledWith([expect.objectContaining({ topic: 't' })])
  fake.commits.roundEnded()
  expect(fake.requests).toHaveLength(2)
  await fake.requests[1]!.respond()
  await pass(overdueMs)
  expect([fake.requests.length, jest.getTimerCount()]).toEqual([2, 0])
})

test.each([
  ['the member has been removed', 25, false],
  ['the coordinator has moved', 16, true],
])('after a stop, a commit is retried for a session if %s (%i): %p', async (_, code, lastsASession) => {
  const fake = fakeRun()
  const { sessionTimeout } = fake.membership.config
  const outcome = commit(fake, 1)
  fake.run.stop()
  const stoppingMs = () => now() - fake.run.stoppedAt
  while (stoppingMs() < 2 * sessionTimeout && (await refuse(fake, code)));
  expect(fake.requests.length).toBeGreaterThan(1)
  expect(stoppingMs()).toBeLessThan(1.2 * sessionTimeout)
  expect([stoppingMs() >= sessionTimeout, await outcome]).toEqual([lastsASession, typeOf(kafkaError(code))])
})

test('a commit for a topic that the member does not read is rejected once the member is out of the group', async () => {
  const fake = fakeRun()
  const outcome = commit(fake, 1, 0, 'other')
  fake.membership.isAlive = false
  await fake.requests[0]!.respond({ error: kafkaError(25) })
  expect(await outcome).toBe('REBALANCE_IN_PROGRESS')
})

test('the commit of a partition that is lost during a back-off is rejected at once', async () => {
  const fake = fakeRun()
  const outcome = commit(fake, 1)
  await fake.requests[0]!.fail(kafkaError(16))
  fake.a.partition.phase = 'gone'
  fake.commits.drop(fake.a)
  expect([await durationOf(outcome), await outcome, fake.requests.length]).toEqual([0, 'REBALANCE_IN_PROGRESS', 1])
})

test('commits that fail one after another are retried in one request, and only accepted ones are announced', async () => {
  const fake = fakeRun()
  const outcomes = Promise.all([0, 1].map(partition => commit(fake, 1, partition)))
  for (const request of [...fake.requests]) {
    await request.fail(kafkaError(16))
    await pass(backoffMs(1) / 2)
  }
  expect(fake.sentCommits()).toEqual(['0@1', '1@1', '0@1 1@1'])
  await fake.requests[2]!.respond({ error: kafkaError(12) }, {})
  expect(await outcomes).toEqual(['OFFSET_METADATA_TOO_LARGE', 'ok'])
  const topics = [{ topic: 't', partitions: [{ partition: 1, offset: 1 }] }]
  expect([
    fake.events.committed.mock.results.map(({ value }) => [value]),
    fake.a.committed.offset,
    fake.b.committed.offset,
  ]).toEqual([[[{ topics }]], 0n, 1n])
})

test.each([
  [failuresToLog, {}, 0],
  [failuresToLog + 1, {}, 1],
  [failuresToLog + 1, { error: kafkaError(12) }, 0],
])('only the success of a commit that has warned allows the next warning (%#)', async (failures, result, times) => {
  const fake = fakeRun()
  void commit(fake, 1)
  for (let i = 0; i < failures; i++) await refuse(fake, 16)
  await fake.requests.at(-1)!.respond(result)
  expect(fake.reporter.forget).toHaveBeenCalledTimes(times)
})

test('auto commits that were merged into one report its error once', async () => {
  const { commits, a, requests, crash } = fakeRun()
  for (const position of [1n, 2n, 3n]) {
    commits.resolve(a, position)
    commits.autoCommit()
  }
  await requests[0]!.respond()
  await requests[1]!.respond({ error: kafkaError(12) })
  expect(crash).toHaveBeenCalledTimes(1)
})

test('a commit is retried quickly in a short round, and less and less often in a long one', async () => {
  const fake = fakeRun()
  void commit(fake, 1)
  const delays: number[] = []
  for (let i = 0; i < 12; i++) delays.push((await refuse(fake, 27))!)
  expect(delays.slice(0, 2)).toEqual([duringRebalanceMs, duringRebalanceMs])
  expect(delays.at(-1)).toBeGreaterThan(2 * duringRebalanceMs)
})
