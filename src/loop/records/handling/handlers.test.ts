import { expect, jest, test } from '@jest/globals'
import type { EachBatchPayload, EachMessagePayload } from 'kafkajs'
import { now } from '../../../support/timing'
import { block, pass } from '../../group/testing/fake-timers'
import { Rewinds } from '../positions/rewinds'
import { type FakeRun, fakeRun, needLookup, type Options, records } from '../testing/fake-run'
import { Admission } from './admission'
import { graceMs, HandlerTurn, turnMs, yieldMs } from './handlers'

/** Begins a turn of `a`, whose batch has five messages from `first` on, and then a control record. */
async function start(options: Options, first = 0n) {
  const fake = fakeRun(options)
  const { a, run } = fake
  a.cursor.sought(first)
  a.cursor.recordsFetched(records(0, 5, { nextOffset: first + 6n }))
  const admission = new Admission(run, fake.commits.limits, fake.seeks, fake.retries)
  const turn = new HandlerTurn(a, run, fake.commits, fake.seeks, admission)
  run.turns.set(a.name, turn)
  return { ...fake, turn, open: await a.buffer.take() }
}

/** Calls `eachBatch`, which runs until `finish()`. */
async function inBatch(options?: Options) {
  let payload!: EachBatchPayload
  let resolve!: () => void
  const eachBatch = (given: object) => {
    payload = given as EachBatchPayload
    return new Promise<void>(done => (resolve = done))
  }
  const fake = await start({ eachBatch, ...options })
  const ended = fake.turn.eachBatch(fake.open)
  const finish = () => {
    resolve()
    return ended
  }
  const isInterrupted = async () => {
    const outcome = payload.heartbeat().then(
      () => false,
      () => true,
    )
    await pass()
    return outcome
  }
  return { ...fake, payload, finish, isInterrupted }
}

type InBatch = Awaited<ReturnType<typeof inBatch>>
const lose = ({ a }: FakeRun) => (a.partition.phase = 'gone')
const revoke = ({ a }: FakeRun) => (a.partition.phase = 'draining')
const seek = ({ seeks }: FakeRun) => seeks.request('t-0', 0n)
const resolveFirst = ({ payload }: InBatch) => payload.resolveOffset('0')

test.each([
  [true, { size: 2, firstOffset: 0n, lastOffset: 1n, nextOffset: 2n }, { size: 3, firstOffset: 2n }],
  [false, { size: 5, firstOffset: 0n, lastOffset: 4n, nextOffset: 6n }, undefined],
])('eachMessage gives up its worker after a turn only if others wait: %p', async (othersWait, handled, rest) => {
  const { turn, open, a } = await start({ eachMessage: () => jest.advanceTimersByTime(turnMs / 2) })
  const summary = turn.eachMessage(open, () => othersWait)
  await pass(10)
  expect([await summary, a.cursor.position, a.buffer.open?.rest]).toMatchObject([handled, handled.nextOffset, rest])
})

test('a handler that blocks the event loop lets it run now and then, for a heartbeat that is late', async () => {
  const { turn, open, membership } = await start({ eachMessage: () => jest.advanceTimersByTime(yieldMs / 2) })
  membership.isHeartbeatLate = true
  await turn.eachMessage(open, () => false)
  expect(membership.catchUpHeartbeat).toHaveBeenCalledTimes(2)
})

test('heartbeat() counts as progress, and catches up a late heartbeat, but not at each call', async () => {
  const { turn, payload, membership } = await inBatch()
  membership.isHeartbeatLate = true
  for (const [ms, calls] of [
    [yieldMs - 1, 0],
    [1, 1],
    [yieldMs - 1, 1],
  ]) {
    await pass(ms)
    await payload.heartbeat()
    expect([turn.progressAt, membership.catchUpHeartbeat.mock.calls.length]).toEqual([now(), calls])
  }
})

test.each<[string, (fake: FakeRun) => unknown, number]>([
  ['a seek', seek, 0],
  ['a revocation', revoke, 1],
  ['a rebalance event', ({ a }) => (a.awaitsEvents = true), 1],
  ['a lookup', ({ a }) => needLookup(a, 'bounds'), 1],
  ['the end of the lease', ({ membership }) => (membership.mayConsume = false), 1],
])('eachMessage gets no further message after %s', async (_, change, position) => {
  const eachMessage = jest.fn(() => [jest.advanceTimersByTime(1), change(fake)])
  const fake = await start({ eachMessage })
  await fake.turn.eachMessage(fake.open, () => false)
  expect([eachMessage.mock.calls.length, fake.a.cursor.position]).toEqual([1, BigInt(position)])
})

test.each<[string, (fake: FakeRun) => unknown, number]>([
  ['a seek', seek, 2],
  ['a pause of its partition', ({ paused, run }) => [run.pauseChanged('t', [0]), paused.add(0)], 3],
  ['a pause of its topic', ({ paused, run }) => [run.pauseChanged('t'), paused.add(0)], 3],
  ['a stop', ({ run }) => run.stop(), 3],
  ['a rebalance event', ({ run, commits, seeks }) => void new Rewinds(run, commits, seeks).finishCalls(), 3],
  ['a lookup', ({ a }) => needLookup(a, 'bounds'), 3],
  ['a freeze beyond the lease', ({ membership }) => [block(1), (membership.mayConsume = false)], 3],
])('so it is after %s in a series of quick calls', async (_, change, position) => {
  let calls = 0
  const fake = await start({ eachMessage: () => void (++calls === 3 && change(fake)) })
  await fake.turn.eachMessage(fake.open, () => false)
  expect([calls, fake.a.cursor.position]).toEqual([3, BigInt(position)])
})

test.each<[string, (state: FakeRun['a']) => unknown]>([
  ['the position', ({ cursor }) => cursor.position],
  ['the last delivered offset', ({ committed }) => committed.lastDelivered],
  ["the buffer's start", ({ buffer }) => buffer.startOffset],
])('in a series of quick calls, %s is exact when it is asked for, and after an error', async (_, ask) => {
  const seen: unknown[] = []
  function eachMessage(payload: object) {
    const { offset } = (payload as EachMessagePayload).message
    if (offset === '2') seen.push(ask(fake.a))
    if (offset === '4') throw new Error('failed')
  }
  const fake = await start({ eachMessage })
  await expect(fake.turn.eachMessage(fake.open, () => false)).rejects.toThrow('failed')
  expect([...seen, ask(fake.a)]).toEqual([2n, 4n])
})

test('eachMessage waits for the commit that autoCommitThreshold calls for, and stops if the lease ends', async () => {
  const { turn, open, a, requests, membership, sentCommits } = await start({ eachMessage() {}, autoCommitThreshold: 2 })
  const ended = turn.eachMessage(open, () => false)
  await pass()
  expect([a.cursor.position, sentCommits()]).toEqual([2n, ['0@2']])
  membership.mayConsume = false
  await requests[0]!.respond()
  expect((await ended).size).toBe(2)
})

test('offsets beyond the precision of a number stay exact', async () => {
  const first = 2n ** 53n
  const { turn, open, a } = await start({ eachMessage() {} }, first + 1n)
  await turn.eachMessage(open, () => false)
  expect(a.committed.lastDelivered).toBe(first + 5n)
})

test.each([
  [undefined, 0, null],
  ['3', 4, true],
  ['4', 6, null],
  ['8', 9, null],
])('after resolveOffset(%p), the next Fetch begins at %i', async (offset, position, hasBacklog) => {
  const { payload, finish, a } = await inBatch({ eachBatchAutoResolve: false })
  a.cursor.recordsFetched(records(6, 7))
  if (offset) payload.resolveOffset(offset)
  await finish()
  expect([a.cursor.position, a.buffer.startOffset]).toEqual([BigInt(position), BigInt(position)])
  expect([a.buffer.hasBacklog, a.resolvesInPart, !a.buffer.isEmpty]).toEqual([hasBacklog, position < 6, position === 6])
})

test.each<[string, (fake: InBatch) => unknown, bigint]>([
  ['all is well', ({ payload }) => [payload.isStale(), payload.isRunning()], 6n],
  ['isRunning() was false', ({ run, payload }) => [run.stop(), payload.isRunning(), payload.isStale()], 0n],
  ['isStale() has told of a seek', fake => [seek(fake), fake.payload.isStale()], 0n],
  ['isStale() has told of the loss', fake => [lose(fake), fake.payload.isStale()], 0n],
  ['the partition is only revoked', fake => [revoke(fake), fake.payload.isStale()], 6n],
  ['heartbeat() has rejected', fake => lose(fake) && fake.isInterrupted(), 6n],
  [
    'heartbeat() has rejected after resolveOffset()',
    fake => Promise.all([resolveFirst(fake), revoke(fake), fake.isInterrupted()]),
    1n,
  ],
])('how far eachBatchAutoResolve goes if %s', async (_, act, position) => {
  const fake = await inBatch()
  await act(fake)
  await fake.finish()
  expect(fake.a.cursor.position).toBe(position)
})

test.each<[string, boolean, ((fake: InBatch) => unknown)[], boolean[]]>([
  ['active', true, [resolveFirst], [false, false, false]],
  ['active, and waited for by events', true, [({ run }) => (run.eventsDueAt = now())], [false, false, true]],
  [
    'waited for by events without a session',
    true,
    [({ run }) => (run.eventsDueAt = now()), ({ membership }) => (membership.hasSession = false)],
    [true, true, true],
  ],
  ['lost', true, [lose], [true, true, true]],
  ['lost after the handler has returned', true, [lose, ({ run }) => run.turns.clear()], [false, false, false]],
  ['revoked', true, [revoke], [false, false, false]],
  ['revoked eagerly', true, [revoke, ({ membership }) => (membership.revokedAllAt = now())], [false, false, true]],
  ['revoked, resolved in part', true, [revoke, resolveFirst], [true, true, true]],
  ['revoked, resolved in part', false, [revoke, resolveFirst], [false, false, true]],
  ['revoked, committed in part', false, [revoke, resolveFirst, ({ a }) => a.committed.stored(1n)], [true, true, true]],
])(
  'when heartbeat() rejects for a partition that is %s, with autoCommit %p',
  async (_, autoCommit, steps, expected) => {
    const fake = await inBatch({ autoCommit })
    for (const step of steps) step(fake)
    for (const [i, ms] of [0, graceMs - 1, 1].entries()) {
      await pass(ms)
      expect([await fake.isInterrupted(), fake.turn.wasInterrupted]).toEqual([expected[i], expected[i]])
    }
  },
)

test.each<[string, (fake: InBatch) => unknown, string]>([
  ['nothing changes', () => {}, 'waits'],
  ['the partition is revoked', revoke, 'waits'],
  ['it is renewed', ({ membership }) => Object.assign(membership, { hasLease: true, mayConsume: true }), 'returns'],
  ['the partition is lost', lose, 'rejects'],
  ['the consumer is stopped', ({ run }) => run.stop(), 'rejects'],
])('what heartbeat() does after the end of the lease if %s', async (_, change, expected) => {
  const fake = await inBatch()
  const { membership, turn } = fake
  Object.assign(membership, { hasLease: false, mayConsume: false })
  let outcome = 'waits'
  fake.payload.heartbeat().then(
    () => (outcome = 'returns'),
    () => (outcome = 'rejects'),
  )
  await pass(600_000)
  expect([outcome, turn.pendingHeartbeats]).toEqual(['waits', 1])
  change(fake)
  if (fake.run.isRunning) membership.changed.notify()
  await pass()
  const hasEnded = expected !== 'waits'
  expect([outcome, turn.pendingHeartbeats === 0, turn.progressAt === now()]).toEqual([expected, hasEnded, hasEnded])
})

test('heartbeat() waits while no broker responds, but lets a stopping handler finish within the lease', async () => {
  const { membership, payload, run } = await inBatch()
  membership.mayConsume = false
  const returned = jest.fn()
  void payload.heartbeat().then(returned)
  await pass(1000)
  expect(returned).not.toHaveBeenCalled()
  run.stop()
  await pass()
  expect(returned).toHaveBeenCalled()
})

test('resolveOffset() counts as progress, and works after the handler has returned, while there is a position', async () => {
  const fake = await inBatch()
  const { payload, run, a, turn, passes } = fake
  await pass(7)
  payload.resolveOffset('0')
  await pass()
  expect([turn.progressAt, run.handledAt, passes]).toEqual([now(), now(), []])
  run.turns.clear()
  payload.resolveOffset('1')
  await pass()
  lose(fake)
  payload.resolveOffset('2')
  expect([a.cursor.position, passes]).toEqual([2n, [[0]]])
  a.partition.phase = 'active'
  a.cursor.sought('latest')
  payload.resolveOffset('2')
  expect(a.cursor.position).toBeNull()
})

test.each([
  [undefined, null, []],
  [undefined, 1, ['0@1']],
  [{}, null, ['0@1']],
  [{ topics: [{ topic: 't', partitions: [{ partition: 0, offset: '3' }] }] }, null, ['0@3']],
])('what commitOffsetsIfNecessary(%j) commits with autoCommitThreshold %p', async (offsets, threshold, sent) => {
  const fake = await inBatch({ autoCommitThreshold: threshold })
  resolveFirst(fake)
  void fake.payload.commitOffsetsIfNecessary(offsets as never)
  expect(fake.sentCommits()).toEqual(sent)
})

test.each([
  [{ autoCommit: true }, 'leaving', ['0@1']],
  [{ autoCommit: true }, '', []],
  [{ autoCommit: false, autoCommitThreshold: 1 }, '', []],
])(
  'eachMessage commits in mid-batch while the member waits for its successor (%#)',
  async (options, handOver, sent) => {
    const { turn, open, membership, sentCommits } = await start({ eachMessage() {}, ...options })
    membership.handOver = handOver
    await turn.eachMessage(open, () => false)
    expect(sentCommits()).toEqual(sent)
  },
)

test("a seek during a batch's last message leaves that message unresolved", async () => {
  let calls = 0
  const fake: Awaited<ReturnType<typeof start>> = await start({ eachMessage: () => ++calls === 5 && seek(fake) })
  await fake.turn.eachMessage(fake.open, () => false)
  expect(fake.a.cursor.position).toBe(4n)
})

test('a fast handler has the lease checked once per ms, not for each message', async () => {
  const { turn, open, membership } = await start({ eachMessage() {} })
  const get = jest.fn(() => true)
  Object.defineProperty(membership, 'mayConsume', { get })
  await turn.eachMessage(open, () => false)
  expect(get).toHaveBeenCalledTimes(1)
})
