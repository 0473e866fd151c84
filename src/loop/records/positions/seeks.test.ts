import { expect, test } from '@jest/globals'
import { pass } from '../../group/testing/fake-timers'
import { type FakeRun, fakeRun, type LaterLookup } from '../testing/fake-run'

test('a seek waits for the committed offset and the handler, then ends a back-off and is committed', async () => {
  const { run, seeks, starts, gain, b, occupy, passes, sentCommits } = fakeRun()
  const a = gain(0)
  a.backoff.retryAt = 1e9
  seeks.request('t-9', 7n)
  seeks.request(a.name, 7n)
  await pass()
  seeks.update(a)
  starts.committedFound(a, null)
  occupy(a)
  seeks.update(a)
  expect([passes, seeks.has(a), seeks.has(b), a.cursor.position]).toEqual([[[0]], true, false, null])
  run.turns.clear()
  seeks.update(a)
  expect([seeks.has(a), a.cursor.position, a.cursor.lookup, a.backoff.retryAt, sentCommits()]).toEqual([
    false,
    7n,
    null,
    0,
    ['0@7'],
  ])
})

test.each<[number, boolean, boolean, LaterLookup | null, string[]]>([
  [0, false, true, null, ['0@0']],
  [-1, true, true, 'earliest', []],
  [-2, false, true, 'earliest', []],
  [-1, false, false, 'zero', []],
  [-2, false, false, 'earliest', []],
])('a seek to %i with fromBeginning %p and autoCommit %p looks up %p', (offset, isFirst, autoCommit, lookup, sent) => {
  const { seeks, a, sentCommits } = fakeRun({ fromBeginning: () => isFirst, autoCommit })
  a.committed.stored(5n)
  seeks.request(a.name, BigInt(offset))
  seeks.update(a)
  expect([a.cursor.lookup, sentCommits()]).toEqual([lookup, sent])
})

const applied = ({ seeks, a }: FakeRun) => seeks.update(a)
const handled = ({ a }: FakeRun) => a.lastTurn++
const dropped = ({ seeks, a }: FakeRun) => seeks.drop(a)
const removed = ({ run }: FakeRun) => run.partitions.clear()
const roundEnded = ({ seeks }: FakeRun) => seeks.roundEnded([])

test.each<[string, ((fake: FakeRun) => unknown)[], number]>([
  ['is repeated if it was pending', [dropped], 3],
  ['is repeated if it went back and nothing was handled', [applied, dropped], 3],
  ['is repeated if it came too late', [({ a }) => (a.partition.phase = 'gone'), applied, handled, dropped], 3],
  ['is not repeated after a handler call', [applied, handled, dropped], 0],
  ['is not repeated once committed', [applied, ({ a }) => a.committed.stored(3n), dropped], 0],
  ['is not repeated after an eviction', [dropped, ({ membership }) => (membership.lastRound = { afterLoss: true })], 0],
  ['is not repeated in a later round', [dropped, removed, roundEnded], 0],
  ['gives way to a newer one', [dropped, ({ seeks }) => seeks.request('t-0', 4n)], 4],
])('a seek of a partition that is given up and comes back %s', (_, steps, position) => {
  const fake = fakeRun({ autoCommit: false })
  fake.a.committed.stored(5n)
  fake.seeks.request('t-0', 3n)
  for (const step of steps) step(fake)
  const again = fake.assign(0)
  fake.seeks.roundEnded([])
  fake.seeks.update(again)
  expect([again.cursor.position, again.cursor.lookup, fake.seeks.has(again)]).toEqual([BigInt(position), null, false])
})

test('a partition that is gained in a hand-over is held back for a seek that was pending, until the next seek', () => {
  const { seeks, membership, assign, sentCommits } = fakeRun()
  Object.assign(membership, { handOver: 'leaving' })
  seeks.request('t-2', 3n)
  const [sought, other] = [assign(2), assign(3)]
  seeks.roundEnded([sought.partition, other.partition])
  seeks.update(sought)
  seeks.releasing(sought)
  expect([sought.isHeldBack, other.isHeldBack, sentCommits()]).toEqual([true, false, []])
  seeks.request('t-2', 4n)
  seeks.update(sought)
  expect([sought.isHeldBack, sentCommits()]).toEqual([false, ['2@4']])
})
