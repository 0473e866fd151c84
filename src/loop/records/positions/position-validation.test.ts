import { expect, test } from '@jest/globals'
import { connectionClosed } from '../../../cluster/failures'
import { type Answers, fakeLookups, logOf } from '../testing/fake-lookups'
import { kafkaError, type LaterLookup, records, standAt } from '../testing/fake-run'

const withheld = kafkaError(78)

test.each<[string, LaterLookup, Answers, number, boolean]>([
  ['an intact log', 'bounds', logOf(0, 20, 10), 10, false],
  ['a lagging high watermark', 'bounds', logOf(0, 5, 10), 10, false],
  ['a withheld end', 'bounds', { ...logOf(0, 20, 10), end: withheld }, 10, false],
  ['a withheld high watermark', 'bounds', { ...logOf(0, 20, 10), highWatermark: withheld }, 10, false],
  ['an open transaction', 'range', { ...logOf(0, 8, -1), end: 6 }, 6, false],
  ['lost records', 'bounds', logOf(0, 5, 5), 5, false],
  ['lost and new records', 'bounds', logOf(0, 20, 5), 5, true],
  ['a shorter log', 'range', logOf(0, 5, -1), 5, false],
  ['an empty log', 'range', logOf(0, 0, -1), 0, false],
  ['deleted records', 'range', logOf(15, 20, 10), 15, true],
])('where a reader at offset 10 goes on after finding %s', async (_, lookup, answers, position, hasBacklog) => {
  const { a, lookUp, events } = fakeLookups(lookup)
  a.log.noteResponse(records(0, 10, { lastEpoch: 0 }), 0n)
  for (const leader of [2, 1]) a.log.noteLeader(leader)
  a.cursor.resolved(10n)
  await lookUp(answers)
  expect([a.cursor.position, a.buffer.hasBacklog]).toEqual([BigInt(position), hasBacklog || null])
  expect([a.cursor.lookup, a.log.needsCheck, a.backoff.error]).toEqual([null, false, null])
  expect(events.offsetOutOfRange.mock.calls).toEqual(position === 10 ? [] : [[a.partition, 10n, BigInt(position)]])
})

test.each<[string, Answers, bigint]>([
  ['an election', { ...logOf(0, 7, 5), nextEpochEnd: 7 }, 5n],
  ['an election, and no record since', { ...logOf(0, 7, 7), nextEpochEnd: 7 }, 7n],
  ['a recreation in the same epoch', { ...logOf(0, 7, 7), nextEpochEnd: -1 }, 0n],
  ['a recreation in an earlier epoch', logOf(0, 7, -1), 0n],
])('where a reader with fromBeginning goes on in a log that is shorter after %s', async (_, answers, position) => {
  const { a, lookUp } = fakeLookups('range', { fromBeginning: () => true })
  a.log.noteResponse(records(0, 10, { lastEpoch: 0 }), 0n)
  a.cursor.resolved(10n)
  await lookUp(answers)
  expect([a.cursor.position, a.cursor.lookup]).toEqual([position, null])
})

test.each([
  [0, 0],
  [1, 50],
])('with the log start at %i, a check keeps %i buffered bytes: only the last copy', async (first, bytes) => {
  const { a, lookUp } = fakeLookups(null)
  a.cursor.recordsFetched(records(0, 5))
  a.cursor.offsetOutOfRange()
  await lookUp(logOf(first, 9))
  expect([a.cursor.position, a.buffer.bytes]).toEqual([0n, bytes])
  expect(a.backoff.error).toMatchObject({ message: 'Offset 5 is out of range' })
})

test.each<[string, LaterLookup, number, number, string]>([
  ['beyond the end of the log is withdrawn to the first uncommitted record', 'bounds', 30, 9, '0@4'],
  ['that is cut off together with the position is withdrawn to the new position', 'range', 20, 20, '0@9'],
])('a commit %s', async (_, lookup, committed, position, sent) => {
  const { a, lookUp, sentCommits } = fakeLookups(lookup, { autoCommit: false })
  standAt(a, { committed, position })
  a.committed.delivering(4n, BigInt(position))
  await lookUp(logOf(0, 9))
  expect(sentCommits()).toEqual([sent])
})

test('a check waits for a leader that cannot be reached, and goes on without one that refuses OffsetForLeaderEpoch', async () => {
  const { a, lookUp, requestFor, reporter } = fakeLookups(null)
  a.log.noteResponse(records(0, 1, { lastEpoch: 0 }), 0n)
  const [down, refusal] = [connectionClosed('no'), new Error('error code 35')]
  const outcomes: string[] = []
  for (const error of [down, down, down, refusal, null]) {
    a.cursor.logMayHaveChanged()
    a.backoff.retryAt = 0
    await lookUp(logOf(0, 9))
    const asked = requestFor('epochEnd')
    await (error ? asked?.fail(error) : asked?.respond({}))
    outcomes.push(asked ? (a.cursor.lookup ? 'failed' : 'checked') : 'not asked')
  }
  expect(outcomes).toEqual(['failed', 'failed', 'failed', 'checked', 'checked'])
  expect(reporter.featureUnavailable.mock.calls).toEqual([['OffsetForLeaderEpoch', refusal, expect.any(String)]])
})
