import { expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import { pass } from '../../group/testing/fake-timers'
import { makeLastCommits } from '../last-commits'
import { durationOf, type FakeRun, fakeRun, kafkaError, type Options, standAt } from '../testing/fake-run'
import { chooseStartMs, pausedStartMs } from './starts'

const list = ({ starts, a, b }: FakeRun) => starts.listed([a.partition, b.partition])

/** A partition for which the group had no offset during `onPartitionsAssigned`, when its log ended at 7. */
function unread({ gain, starts }: FakeRun, id = 0) {
  const state = gain(id)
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

/** Two partitions without a commit, which are read from offset 7 and have just been listed. */
function starting(options?: Options) {
  const fake = fakeRun(options)
  Object.assign(fake.membership.config, { rebalanceTimeout: 60_000 })
  const states = [0, 1].map(id => {
    const state = unread(fake, id)
    fake.starts.assigned(state)
    fake.starts.committedFound(state, null)
    return state
  })
  const update = async (ms: number) => {
    await pass(ms)
    fake.starts.update(states)
    await pass()
    return fake.sentCommits()
  }
  const stays = () => states.map(state => Math.max(0, fake.starts.staysUntil(state) - now()))
  return { ...fake, states, update, stays }
}

test('settled starts are committed in one request, and their partitions stay until then', async () => {
  const { update, stays } = starting()
  expect([await update(chooseStartMs - 1), stays()]).toEqual([[], [1, 1]])
  expect([await update(1), stays()]).toEqual([['0@7 1@7'], [0, 0]])
})

test('a paused partition stays longer, and its start is committed once it is resumed', async () => {
  const { update, stays, paused } = starting()
  paused.add(1)
  expect([await update(chooseStartMs), stays()]).toEqual([['0@7'], [0, pausedStartMs]])
  expect([await update(pausedStartMs), stays()]).toEqual([['0@7'], [0, 0]])
  paused.clear()
  expect(await update(0)).toEqual(['0@7', '1@7'])
})

test('a partition stays although a record is committed, and that commit is not overwritten', async () => {
  const { update, stays, states } = starting()
  states[0]!.committed.stored(8n)
  expect([await update(1000), stays()]).toEqual([[], [chooseStartMs - 1000, chooseStartMs - 1000]])
  expect(await update(chooseStartMs)).toEqual(['1@7'])
})

test('a partition whose onPartitionsAssigned hangs stays for rebalanceTimeout', async () => {
  const { update, stays, states } = starting()
  states[0]!.partition.wasActivated = false
  expect([await update(10_000), stays()]).toEqual([['1@7'], [50_000, 0]])
})

test.each([{ autoCommit: false }, { fromBeginning: () => true }])(
  'nothing stays or is committed with %p',
  async options => {
    const { update, stays } = starting(options)
    expect([stays(), await update(chooseStartMs)]).toEqual([[0, 0], []])
  },
)

test('a start that the coordinator refuses is logged, is not sent again, and causes no crash', async () => {
  const { update, requests, crash, reporter } = starting()
  await update(chooseStartMs)
  await requests[0]!.respond({ error: kafkaError(28) })
  expect(await update(60_000)).toEqual(['0@7 1@7'])
  expect(crash).not.toHaveBeenCalled()
  expect(reporter.warnOnce).toHaveBeenCalledWith('commit-failed', expect.anything(), expect.stringContaining('t-0'))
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
