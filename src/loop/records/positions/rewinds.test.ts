import { describe, expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import type { Phase } from '../../group/partitions'
import { pass, timed } from '../../group/testing/fake-timers'
import { commit, durationOf, type FakeRun, fakeRun, type Options } from '../testing/fake-run'
import { listenerMs, markerMs, ownOffsetMs, pollMs, Rewinds } from './rewinds'

/** A handler has returned from the first five records of `a`, which are not committed. */
function start(options?: Options) {
  const fake = fakeRun({ autoCommit: false, ...options })
  fake.a.committed.delivering(0n, 5n)
  fake.commits.resolve(fake.a, 5n)
  return { ...fake, rewinds: new Rewinds(fake.run, fake.commits, fake.seeks) }
}

/** `Rewinds` notices what has happened at `ms` only with its next look. */
function expectSoonAfter(actualMs: number, ms: number) {
  expect(actualMs).toBeGreaterThanOrEqual(ms)
  expect(actualMs).toBeLessThan(ms + pollMs)
}

const committing = (fake: FakeRun) => void commit(fake, 5)
const respond = ({ requests }: FakeRun) => void requests[0]!.respond()
const seek = (id: number) => (fake: FakeRun) => fake.seeks.request(`t-${id}`, 2n)
const revoke = ({ b }: FakeRun) => (b.partition.phase = 'draining')

test.each<[string, Options, ((fake: FakeRun) => unknown)[], number, string | null]>([
  ['nothing happens', {}, [], listenerMs, 'rewind'],
  ['autoCommit is on', { autoCommit: true }, [], 0, null],
  ['a transaction has committed', { takeTransactionOffset: () => 5n }, [], 0, 'rewind'],
  ['a commit is pending', {}, [committing], listenerMs, null],
  ['a commit is accepted', {}, [committing, respond], 45, null],
  ['the partition is sought', {}, [seek(0)], 25, null],
  ['the consumer stops', {}, [({ run }) => run.stop()], 25, 'rewind'],
])('how long handlers wait for the listeners of a rebalance if %s', async (_, options, steps, ms, lookup) => {
  const fake = start(options)
  for (const [i, step] of steps.entries()) setTimeout(() => step(fake), 25 + 20 * i)
  expectSoonAfter(await durationOf(fake.rewinds.around(async () => {})), ms)
  expect([fake.a.cursor.lookup, fake.b.cursor.lookup, fake.a.lookupDueAt]).toEqual([lookup, null, 0])
})

test.each<[((fake: FakeRun) => unknown)[], number]>([
  [[seek(0)], listenerMs],
  [[seek(0), seek(1)], 0],
  [[seek(0), revoke], 0],
])('a service that has sought before gets time to seek each of its active partitions (%#)', async (steps, ms) => {
  const fake = start()
  seek(1)(fake)
  expectSoonAfter(await durationOf(fake.rewinds.around(async () => void steps.map(step => step(fake)))), ms)
})

test.each([
  [true, -1, true],
  [true, 0, false],
  [false, -1, false],
])('a rewind waits for a seek only without a commit: seeks %p, committed %i', async (wasCalled, committed, waits) => {
  const { rewinds, seeks, a } = start()
  seeks.wasCalled = wasCalled
  a.committed.stored(BigInt(committed))
  const [startedAt, ms] = [now(), await durationOf(rewinds.around(async () => {}))]
  expect([a.lookupDueAt, a.buffer.fetchOffset]).toEqual([waits ? startedAt + ms + ownOffsetMs : 0, 5n])
})

/** Makes the rewind of `a`, whose lookups the coordinator answers with `shown()`. Returns the ms that those take. */
async function rewind(fake: ReturnType<typeof start>, shown: () => bigint | null) {
  await timed(fake.rewinds.around(async () => {}))
  return answerLookups(fake, shown)
}

async function answerLookups({ rewinds, a }: ReturnType<typeof start>, shown: () => bigint | null) {
  const began = now()
  while (a.cursor.lookup === 'rewind') {
    await pass(Math.max(0, a.lookupDueAt - now()))
    rewinds.committedFound(a, shown())
  }
  return now() - began
}

test.each<[string, bigint | null, number, number, bigint]>([
  ['at once', 0n, 0, 0, 3n],
  ['late', 0n, 45, 45, 3n],
  ['late, in place of none', null, 45, 45, 3n],
  ['late, in place of a higher one', 9n, 45, 45, 3n],
  ['never, as after an abort', 0n, Number.POSITIVE_INFINITY, markerMs, 0n],
])("a rewind waits for a transaction's offset that the coordinator shows %s", async (_, old, showsMs, ms, position) => {
  const fake = start()
  fake.a.committed.sentInTransaction(3n)
  let askedAt: number | undefined
  expectSoonAfter(await rewind(fake, () => (now() - (askedAt ??= now()) >= showsMs ? 3n : old)), ms)
  expect(fake.a.cursor.position).toBe(position)
})

test('only the first rewind waits for an aborted transaction', async () => {
  const fake = start()
  fake.a.committed.sentInTransaction(3n)
  await rewind(fake, () => 0n)
  fake.commits.resolve(fake.a, 5n)
  expect([await rewind(fake, () => 0n), fake.a.cursor.position]).toEqual([0, 0n])
})

test('a rewind does not wait for a transaction that a manual commit has followed', async () => {
  const sent = [2n]
  const fake = start({ takeTransactionOffset: () => sent.pop() })
  void commit(fake, 3)
  await pass()
  respond(fake)
  await pass()
  expect([await rewind(fake, () => 3n), fake.a.cursor.position]).toEqual([0, 3n])
})

test.each<[string, Phase, bigint | null, bigint, bigint]>([
  ['after onPartitionsAssigned', 'active', null, 9n, 5n],
  ['in onPartitionsAssigned', 'waiting', null, 9n, 0n],
  ['in onPartitionsAssigned, and another client has committed', 'waiting', null, 4n, 4n],
  ['in onPartitionsAssigned, and has aborted a transaction', 'waiting', 3n, 9n, 0n],
  ['in onPartitionsAssigned, and has sent that offset again', 'waiting', 9n, 9n, 5n],
])("a rewind below the group's old offset, if the service has sought %s", async (_, phase, sent, shown, position) => {
  const fake = start()
  const { a, seeks } = fake
  a.partition.phase = phase
  seeks.request(a.name, 0n)
  a.partition.phase = 'active'
  a.committed.foundAtAssignment(9n)
  if (sent !== null) a.committed.sentInTransaction(sent)
  await rewind(fake, () => shown)
  expect(a.cursor.position).toBe(position)
})

/** A second call gets the records from 5 to 9, sends `sent` in a transaction, resolves, and is interrupted. */
function interrupt({ a, commits, rewinds }: ReturnType<typeof start>, sent: bigint, resolved: bigint) {
  a.committed.delivering(5n, 10n)
  a.committed.sentInTransaction(sent)
  commits.resolve(a, resolved)
  rewinds.interrupted(a, 5n, 'threw')
}

describe.each([true, false])('with autoCommit: %p', autoCommit => {
  test.each<[string, bigint, bigint, bigint]>([
    ['back, if it was resolved and aborted', 10n, 5n, 5n],
    ['forward, if it was committed but not resolved', 5n, 10n, 10n],
    ['nowhere, if the coordinator shows more than was sent', 5n, 12n, 5n],
  ])('an interrupted transaction takes its partition %s', async (_, resolved, shown, position) => {
    const fake = start({ autoCommit })
    interrupt(fake, 10n, resolved)
    await answerLookups(fake, () => shown)
    expect(fake.a.cursor.position).toBe(position)
  })

  test.each([
    [5n, 10n],
    [5n, 20n],
    [10n, 20n],
  ])('an aborted replay at %p does not jump to %p, the offset from before the seek', async (resolved, old) => {
    const fake = start({ autoCommit })
    fake.a.committed.sought()
    interrupt(fake, 10n, resolved)
    await answerLookups(fake, () => old)
    expect(fake.a.cursor.position).toBe(5n)
  })
})

test('no auto commit covers the records of an interrupted transaction', async () => {
  const fake = start({ autoCommit: true })
  interrupt(fake, 10n, 10n)
  fake.commits.autoCommit()
  await answerLookups(fake, () => 5n)
  fake.commits.autoCommit()
  expect(fake.commits.isPending(fake.a)).toBe(false)
})

test('uncommittedOffsets() lists a partition that is to be rewound only during the REBALANCING event', async () => {
  const { rewinds, commits, a } = start()
  const counts: number[] = []
  const look = () => void counts.push(commits.uncommitted().topics.length)
  void rewinds.around(async () => look())
  look()
  await pass(listenerMs + pollMs)
  look()
  a.cursor.rewound(null)
  look()
  expect(counts).toEqual([1, 0, 0, 1])
})

test('handlers are told to hurry only while the events wait for them', async () => {
  const { rewinds, run, a, occupy, membership } = start()
  occupy(a)
  const finished = rewinds.finishCalls()
  expect(run.eventsDueAt).toBe(now())
  run.turns.clear()
  membership.changed.notify()
  await finished
  expect(run.eventsDueAt).toBe(Number.POSITIVE_INFINITY)
})

test('handlers start again only for the partitions that GROUP_JOIN has listed', async () => {
  const { rewinds, a, b, passes } = start()
  await rewinds.finishCalls()
  expect([a.awaitsEvents, b.awaitsEvents]).toEqual([true, true])
  rewinds.announced(new Set([a.partition]))
  await pass()
  expect([a.awaitsEvents, b.awaitsEvents, passes]).toEqual([false, true, ['all']])
})
