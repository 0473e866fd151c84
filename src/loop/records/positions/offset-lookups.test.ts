import { expect, test } from '@jest/globals'
import { backoffMs } from '../../../cluster/failures'
import { now } from '../../../support/timing'
import { pass } from '../../group/testing/fake-timers'
import { type Answers, fakeLookups, logOf } from '../testing/fake-lookups'
import { commit, kafkaError, type LaterLookup, records } from '../testing/fake-run'
import { lookupOverdueMs } from './offset-responses'
import { firstCommitMs } from './rewinds'

type Setting = ReturnType<typeof fakeLookups>

test.each<[number, boolean, LaterLookup | null]>([
  [0, false, null],
  [-1, false, 'latest'],
  [-1, true, 'earliest'],
])('committed offset %i, fromBeginning %p: next lookup %p', async (offset, isFirst, next) => {
  const { a, lookUp } = fakeLookups('committed', { fromBeginning: () => isFirst })
  a.backoff.failed(kafkaError(16))
  await lookUp({ committed: offset })
  expect([a.cursor.lookup, a.backoff.error]).toEqual([next, null])
})

test('a partition that was added and has no commit starts at its beginning', async () => {
  const { run, gain, cluster, requests, lookups } = fakeLookups(null)
  for (const size of [1, 2]) cluster.added.noteSize('t', size)
  const b = gain(1)
  void lookups.update([b])
  for (const request of requests) await request.respond({ offset: '-1' })
  expect(run.partitions.get('t-1')!.cursor.lookup).toBe('earliest')
})

test.each<[LaterLookup, Answers, number]>([
  ['earliest', { start: 0 }, 0],
  ['latest', { end: 9 }, 9],
  ['zero', { start: 0, end: 9 }, 0],
  ['zero', { start: 1, end: 9 }, 9],
])('the lookup %p asks only for %j, and commits nothing at a first start', async (lookup, answers, at) => {
  const { a, lookUp } = fakeLookups(lookup)
  a.committed.stored(-1n)
  expect(await lookUp(answers)).toEqual(new Set(Object.keys(answers)))
  expect([a.cursor.position, a.committed.offsetOrInitial, a.cursor.lookup]).toEqual([BigInt(at), BigInt(at), null])
})

test('the offset that a seek has looked up is committed', async () => {
  const { lookUp, sentCommits } = fakeLookups('latest')
  await lookUp({ end: 9 })
  expect(sentCommits()).toEqual(['0@9'])
})

test.each<[LaterLookup, Answers, string]>([
  ['latest', { end: -1 }, 'The leader does not know the offset yet'],
  ['bounds', logOf(-1, 9), 'The leader does not know its offsets yet'],
  ['range', { ...logOf(0, 9), highWatermark: -1 }, 'The leader does not know its offsets yet'],
])('the lookup %p is repeated after the offsets %j', async (lookup, answers, message) => {
  const { a, lookUp } = fakeLookups(lookup)
  await lookUp(answers)
  expect([a.cursor.lookup, a.backoff.error, a.backoff.retryAt]).toMatchObject([
    lookup,
    { message },
    now() + backoffMs(1),
  ])
})

test.each<[string, (setting: Setting) => unknown, number]>([
  ['it is in flight', ({ update }) => update(), 1],
  ['it is in flight to a former leader', ({ update, leaders }) => [update(), leaders.fill(2)], 2],
  ['the partition is revoked', ({ a }) => (a.partition.phase = 'draining'), 0],
  ['its handler runs', ({ a, occupy }) => occupy(a), 0],
  ['the handler of an earlier ownership runs', ({ assign, occupy }) => occupy(assign(0)), 1],
  ['its handler backs off', ({ a, retries }) => retries.failed(a, new Error('no')), 0],
])('how many requests a lookup makes if %s', (_, change, count) => {
  const setting = fakeLookups('latest')
  change(setting)
  setting.update()
  expect(setting.requests).toHaveLength(count)
})

test.each([
  [2, 0],
  [1, 1e9],
])('a new leader ends the back-off that a failed request has caused (%#)', (leader, retryAt) => {
  const { a, update, leaders } = fakeLookups(null)
  update()
  a.backoff.retryAt = 1e9
  leaders.fill(leader)
  update()
  expect([a.backoff.retryAt, a.cursor.lookup]).toEqual([retryAt, leader === 2 ? 'bounds' : null])
})

test('a new leader does not end the wait for a seek, even after a failed request', () => {
  const { a, update, leaders, retries, requests } = fakeLookups(null)
  update()
  retries.requestFailed(a, kafkaError(6))
  a.cursor.rewindNeeded(1e9)
  leaders.fill(2)
  update()
  expect([a.lookupDueAt, requests]).toEqual([1e9, []])
})

test('the response of a former leader is ignored, and so is one that a seek has superseded', async () => {
  const { a, update, leaders, requestFor } = fakeLookups('latest')
  update()
  const toFormerLeader = requestFor('end')!
  leaders.fill(2)
  update()
  await toFormerLeader.respond({ offset: '7' })
  expect(a.cursor.position).toBeNull()
  a.cursor.sought(3n)
  await requestFor('end')!.respond({ offset: '9' })
  expect(a.cursor.position).toBe(3n)
})

test('the metadata are refreshed if the leader is unknown, and repeatedly while it does not respond', async () => {
  const { a, lookUp, update, leaders, cluster, requestFor } = fakeLookups('bounds')
  a.log.noteResponse(records(0, 1, { lastEpoch: 0 }), 0n)
  leaders.fill(-1)
  update()
  leaders.fill(1)
  await lookUp({ start: 0, end: 9 })
  await pass(lookupOverdueMs + 10)
  await requestFor('highWatermark')!.respond({ offset: '9' })
  await pass(lookupOverdueMs + 10)
  expect(cluster.refresh.mock.calls).toEqual([[[a]], [[a]], [[a]]])
})

test.each<[string, number, number, boolean, number]>([
  ['the committed offset', 4, firstCommitMs + 1, false, 4],
  ['where reading began, if that is later', 1, 0, false, 2],
  ['where reading began, if the commit is 0', 0, firstCommitMs + 1, false, 2],
  ['where reading began, at first, without a commit', -1, firstCommitMs, false, 2],
  ['where reading began, with fromBeginning', -1, firstCommitMs + 1, true, 2],
  ['nowhere for a service that never commits', -1, firstCommitMs + 1, false, 6],
  ['nowhere if all is committed', 8, 0, false, 6],
])('a rewind goes to %s', async (_, committed, afterMs, isFirst, position) => {
  const { a, lookUp } = fakeLookups('rewind', { autoCommit: false, fromBeginning: () => isFirst })
  a.committed.delivering(2n, 6n)
  a.cursor.resolved(6n)
  await pass(afterMs)
  await lookUp({ committed })
  expect([a.cursor.position, a.cursor.lookup]).toEqual([BigInt(position), null])
})

test('a rewind goes to a pending commit rather than to the stored one, and asks once', async () => {
  const setting = fakeLookups('rewind', { autoCommit: false })
  const { a, update, requests, requestFor } = setting
  a.committed.delivering(0n, 6n)
  a.cursor.resolved(6n)
  update()
  update()
  void commit(setting, 2)
  await requestFor('committed')!.respond({ offset: '30' })
  expect([a.cursor.position, requests.length]).toEqual([2n, 2])
})
