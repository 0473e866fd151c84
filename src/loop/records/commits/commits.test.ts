import { expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import { pass, timed } from '../../group/testing/fake-timers'
import { makeLastCommits } from '../last-commits'
import { chooseStartMs } from '../positions/starts'
import { commit, durationOf, type FakeRun, fakeRun, kafkaError, standAt } from '../testing/fake-run'
import { overdueMs } from './commit-queue'

const uncommitted = ({ commits }: FakeRun) =>
  commits.uncommitted().topics.flatMap(({ partitions }) => partitions.map(each => `${each.partition}@${each.offset}`))

test('autoCommitThreshold counts the uncommitted offsets of all partitions that the member has', () => {
  const fake = fakeRun({ autoCommitThreshold: 5 })
  const { commits, a, b } = fake
  const isDueAt = (state: typeof a, position: bigint) => {
    commits.resolve(state, position)
    return commits.isDueAfterRecount()
  }
  expect([isDueAt(a, 1n), isDueAt(a, 2n), isDueAt(b, 2n), isDueAt(b, 3n)]).toEqual([false, false, false, true])
  commits.autoCommit()
  expect([isDueAt(a, 6n), isDueAt(a, 7n)]).toEqual([false, true])
  a.committed.stored(3n)
  void commit(fake, 3)
  expect([commits.isDueAfterRecount(), isDueAt(b, 4n)]).toEqual([false, true])
  b.partition.phase = 'gone'
  commits.drop(b)
  expect([isDueAt(b, 20n), isDueAt(a, 8n)]).toEqual([false, true])
})

test("a partition whose seek is being looked up does not hold back the others' autoCommitThreshold", () => {
  const { commits, seeks, a, b } = fakeRun({ autoCommit: false, autoCommitThreshold: 5 })
  a.committed.stored(100n)
  commits.resolve(a, 101n)
  seeks.request(a.name, -2n)
  seeks.update(a)
  commits.resolve(b, 5n)
  expect(commits.isDueAfterRecount()).toBe(true)
})

test('autoCommitInterval counts from the last commit, automatic or manual', async () => {
  const autoCommitInterval = 2000
  const fake = fakeRun({ autoCommitInterval })
  for (const restart of [() => fake.commits.autoCommit(), () => commit(fake, 1), () => {}]) {
    await pass(autoCommitInterval - 1)
    expect(fake.commits.isDueAfterRecount()).toBe(false)
    await pass(1)
    expect(fake.commits.isDueAfterRecount()).toBe(true)
    void restart()
  }
})

test('an auto commit leaves unchanged offsets out, and waits for the request in flight unless it is urgent', () => {
  const { commits, a, b, sentCommits } = fakeRun()
  commits.resolve(a, 1n)
  commits.resolve(b, 0n)
  commits.autoCommit()
  commits.resolve(b, 2n)
  commits.autoCommit()
  commits.autoCommitIdlePartitions()
  expect(sentCommits()).toEqual(['0@1'])
  commits.autoCommit(true)
  expect(sentCommits()).toEqual(['0@1', '1@2'])
})

test.each([
  ['', undefined, []],
  ['leaving', undefined, ['1@1']],
  ['leaving', () => {}, ['0@1 1@1']],
])(
  'only a leaving member commits after a round, and not for a running eachBatch (%#)',
  (handOver, eachMessage, sent) => {
    const { commits, a, b, occupy, membership, sentCommits } = fakeRun({ eachMessage })
    membership.handOver = handOver
    occupy(a)
    for (const state of [a, b]) commits.resolve(state, 1n)
    commits.roundEnded()
    expect(sentCommits()).toEqual(sent)
  },
)

test('an auto commit does not undo a manual one at or after the position', async () => {
  const fake = fakeRun()
  for (const state of [fake.a, fake.b]) fake.commits.resolve(state, 5n)
  void commit(fake, 9)
  void commit(fake, 4, 1)
  fake.commits.autoCommit()
  for (const request of fake.requests) void request.respond()
  await pass()
  expect(fake.sentCommits()).toEqual(['0@9', '1@4', '1@5'])
})

test('a handler waits for a commit until that is overdue, which is later if the last one was slow', async () => {
  const fake = fakeRun()
  const { commits, a, requests } = fake
  // The alarm lets the event loop read the sockets first, which takes a fake timer a millisecond.
  const waitMs = async (until: 'sent' | 'accepted') =>
    (await timed(new Promise<void>(end => commits.queue.waits.add(a, until, end))))[1]
  void commit(fake, 1)
  expect([await waitMs('sent'), await waitMs('accepted'), await waitMs('accepted')]).toEqual([0, overdueMs + 1, 0])
  expect(commits.limits.areReached).toBe(true)
  await pass(300).then(() => requests[0]!.respond())
  void commit(fake, 2)
  expect(commits.limits.areReached).toBe(false)
  expect(await waitMs('accepted')).toBe(2 * (overdueMs + 1) + 300)
  await requests[1]!.respond()
  for (const offset of [3, 4]) void commit(fake, offset)
  setTimeout(() => requests[2]!.respond(), 70)
  expect(await waitMs('sent')).toBe(70)
  await requests[3]!.respond({ error: kafkaError(27) })
  expect([await waitMs('accepted'), commits.limits.areReached]).toEqual([0, false])
})

test('a release waits for the commits of all its partitions, until they are lost', async () => {
  const fake = fakeRun()
  const { commits, a, b } = fake
  commits.resolve(a, 1n)
  setTimeout(() => {
    a.partition.phase = 'gone'
    commits.drop(a)
  }, 70)
  expect(await durationOf(makeLastCommits([a, b], fake))).toBe(70)
})

test('uncommittedOffsets() lists known positions in the order of assignment, until their commit is accepted', async () => {
  const fake = fakeRun({ autoCommit: false })
  const { commits, a, b, assign, requests } = fake
  const c = assign(2)
  commits.resolve(c, 1n)
  c.cursor.sought('latest')
  commits.resolve(b, 2n)
  commits.resolve(a, 1n)
  void commit(fake, 1)
  expect(uncommitted(fake)).toEqual(['0@1', '1@2'])
  await requests[0]!.respond()
  b.partition.phase = 'gone'
  expect(uncommitted(fake)).toEqual([])
  void commit(fake, 0)
  expect(uncommitted(fake)).toEqual(['0@1'])
  await requests[1]!.respond()
  commits.resolve(a, 0n)
  expect(uncommitted(fake)).toEqual([])
  void commit(fake, 4)
  expect(uncommitted(fake)).toEqual([])
  await requests[2]!.respond()
  expect(uncommitted(fake)).toEqual(['0@0'])
})

test('a manual commit of a released partition is left out with a warning, or rejected if its handler runs', async () => {
  const fake = fakeRun()
  fake.run.partitions.clear()
  expect(await commit(fake, 5, 1)).toBe('ok')
  const text = expect.stringContaining('partition 1 of t was left out')
  expect(fake.reporter.warnOnce.mock.calls).toEqual([['commit-dropped', { topic: 't', partition: 1 }, text]])
  fake.occupy(fake.b)
  expect([await commit(fake, 5, 1), fake.requests]).toEqual(['REBALANCE_IN_PROGRESS', []])
})

test('a handler that waits for its commit makes progress', async () => {
  const fake = fakeRun()
  const turn = fake.occupy(fake.a)
  void commit(fake, 5)
  await pass(100)
  expect(turn.pendingCommits).toBe(1)
  await fake.requests[0]!.respond()
  expect(turn).toMatchObject({ pendingCommits: 0, progressAt: now() })
})

test.each([
  ['t', 'ok'],
  ['other', 'UNKNOWN_TOPIC_OR_PARTITION'],
])('a commit to the deleted topic %s fails only if the member does not read it', async (topic, expected) => {
  const fake = fakeRun()
  fake.leaders.length = 0
  const outcome = commit(fake, 5, 0, topic)
  await fake.requests[0]!.respond({ error: kafkaError(3) })
  expect(await outcome).toBe(expected)
})

test.each([
  [12, 1],
  [30, 1],
  [82, 0],
  [16, 0],
])('an auto commit that ends with error %i crashes the consumer %i times', async (code, times) => {
  const { run, commits, a, requests, membership, crash } = fakeRun()
  commits.resolve(a, 1n)
  commits.autoCommit()
  run.stop()
  membership.mayCommit = false
  await requests[0]!.respond({ error: kafkaError(code) })
  expect([crash.mock.calls.length, commits.isPending(a)]).toEqual([times, false])
})

test.each([
  [9, false, ['0@3']],
  [9, true, ['0@6']],
  [0, true, ['0@6']],
  [-1, true, []],
])('a committed offset that the log has lost is replaced, without covering more records (%#)', (at, wentBack, sent) => {
  const { commits, a, sentCommits } = fakeRun({ autoCommit: false })
  standAt(a, { committed: at, position: 6 })
  a.committed.delivering(3n, 6n)
  commits.withdrawIf(a, () => false, wentBack)
  expect(sentCommits()).toEqual([])
  commits.withdrawIf(a, () => true, wentBack)
  expect(sentCommits()).toEqual(sent)
})

test.each([
  [2, 3],
  [4, 4],
  [9, 6],
])('with the commit at %i, a batch from 3 that was interrupted at 6 goes on at %i', (committed, position) => {
  const { commits, a } = fakeRun()
  standAt(a, { committed, position: 6 })
  commits.rewindToCommitted(a, 3n)
  expect(a.cursor.position).toBe(BigInt(position))
})

test('without a commit, where reading began is not committed, unless the service seeks there', () => {
  const { commits, a, sentCommits } = fakeRun()
  standAt(a, { committed: -1, position: 1 })
  commits.wasReset(a)
  commits.resolve(a, 1n)
  commits.autoCommit()
  expect(sentCommits()).toEqual([])
  commits.moved(a)
  expect(sentCommits()).toEqual(['0@1'])
})

test('without autoCommit, a seek to where reading began leaves nothing uncommitted', () => {
  const fake = fakeRun({ autoCommit: false })
  standAt(fake.a, { committed: -1, position: 0 })
  fake.commits.wasReset(fake.a)
  fake.commits.moved(fake.a)
  expect(uncommitted(fake)).toEqual([])
  fake.a.committed.stored(4n)
  fake.commits.moved(fake.a)
  expect(uncommitted(fake)).toEqual(['0@0'])
})

test("a partition's first commit, still pending, is not overwritten at a release, but withdrawn if it is cut off", async () => {
  const fake = fakeRun()
  const { commits, a, requests, sentCommits } = fake
  standAt(a, { committed: -1, position: 3 })
  fake.starts.listed([a.partition])
  await pass(chooseStartMs)
  void commit(fake, 9)
  void makeLastCommits([a], fake)
  expect(await durationOf(new Promise<void>(end => commits.queue.waits.add(a, 'sent', end)))).toBe(0)
  commits.withdrawIf(a, offset => offset > 5n, true)
  await requests[0]!.respond()
  expect(sentCommits()).toEqual(['0@9', '0@3'])
})
