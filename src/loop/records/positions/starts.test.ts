import { expect, test } from '@jest/globals'
import { pass } from '../../group/testing/fake-timers'
import { makeLastCommits } from '../last-commits'
import { durationOf, type FakeRun, fakeRun, records, standAt } from '../testing/fake-run'
import { chooseStartMs } from './starts'

const list = ({ starts, a, b }: FakeRun) => starts.listed([a.partition, b.partition])

/** A partition for which the group had no offset during `onPartitionsAssigned`, when its log ended at 7. */
function unread({ gain, starts }: FakeRun) {
  const state = gain(0)
  starts.committedFoundEarly(state, null)
  starts.logEndFound(state, 7n)
  starts.listed([state.partition])
  return state
}

test.each([
  [null, 7n],
  [3n, 3n],
])('reading starts where the log ended at the assignment, unless the callback commits (%#)', (committed, position) => {
  const fake = fakeRun()
  const state = unread(fake)
  fake.starts.committedFound(state, committed)
  expect([state.cursor.position, fake.sentCommits()]).toEqual([position, []])
})

test.each([
  [{}, -1, 7, ['0@7']],
  [{}, -1, 0, ['0@0']],
  [{}, -1, null, []],
  [{}, 0, 0, []],
  [{ autoCommit: false }, -1, 7, []],
  [{ fromBeginning: () => true }, -1, 7, []],
])('a release commits where reading began if the next owner would skip records (%#)', async (options, at, to, sent) => {
  const fake = fakeRun(options)
  fake.a.committed.stored(BigInt(at))
  fake.a.cursor.sought(to === null ? 'latest' : BigInt(to))
  list(fake)
  await pass(chooseStartMs)
  expect(await durationOf(makeLastCommits([fake.a], fake))).toBe(sent.length > 0 ? Number.POSITIVE_INFINITY : 0)
  expect(fake.sentCommits()).toEqual(sent)
})

test.each<[string, (fake: FakeRun) => unknown]>([
  ['no GROUP_JOIN event has listed it', () => pass(chooseStartMs)],
  ['a listener may still be at work', fake => Promise.all([list(fake), pass(chooseStartMs - 1)])],
  [
    'its onPartitionsAssigned has not succeeded',
    fake => Promise.all([list(fake), (fake.a.partition.wasActivated = false), pass(chooseStartMs)]),
  ],
])('a release commits no start for a partition if %s', async (_, prepare) => {
  const fake = fakeRun()
  standAt(fake.a, { committed: -1, position: 7 })
  await prepare(fake)
  await makeLastCommits([fake.a], fake)
  expect(fake.sentCommits()).toEqual([])
})

test('a release that waits for the start commits nothing for a partition that is lost meanwhile', async () => {
  const fake = fakeRun()
  const { a, b, membership, sentCommits } = fake
  Object.assign(membership.config, { rebalanceTimeout: 60_000 })
  for (const state of [a, b]) standAt(state, { committed: -1, position: 0 })
  list(fake)
  b.cursor.recordsFetched(records(0, 1))
  setTimeout(() => (a.partition.phase = 'gone'), 100)
  void makeLastCommits([a, b], fake)
  await pass(chooseStartMs - 1)
  expect(sentCommits()).toEqual([])
  await pass(1)
  expect(sentCommits()).toEqual(['1@0'])
})

test.each([
  [undefined, ['0@7']],
  [3n, []],
])(
  'a release commits the noted end of the log, but not over the offset of a transaction (%#)',
  async (offset, sent) => {
    const fake = fakeRun({ takeTransactionOffset: () => offset })
    const state = unread(fake)
    await pass(chooseStartMs)
    await durationOf(makeLastCommits([state], fake))
    expect(fake.sentCommits()).toEqual(sent)
  },
)
