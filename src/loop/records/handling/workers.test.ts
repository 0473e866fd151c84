import { expect, jest, test } from '@jest/globals'
import type { EachBatchPayload, EachMessagePayload } from 'kafkajs'
import { Slice } from '../../decoding/slices'
import { after, pass } from '../../group/testing/fake-timers'
import { Rewinds } from '../positions/rewinds'
import { fakeRun, needLookup, type Options, records, slicesOf } from '../testing/fake-run'
import { graceMs, turnMs } from './handlers'
import { Workers } from './workers'

/** `a` and `b` have three records each, and no backlog. `update()` returns the ids of the partitions that are taken. */
function start(options: Options = { eachBatch() {} }) {
  const fake = fakeRun(options)
  const { a, b } = fake
  for (const { cursor } of [a, b]) {
    cursor.recordsFetched(records(0, 3))
    cursor.backlogSeen(false)
  }
  const rewinds = new Rewinds(fake.run, fake.commits, fake.seeks)
  const workers = new Workers(fake.run, fake.commits, fake.seeks, fake.retries, rewinds)
  const update = (...states: (typeof a)[]) => workers.update(states).map(({ partition }) => partition.id)
  return { ...fake, workers, update }
}

type Setting = ReturnType<typeof start>
const error = new Error('no')

// `mayConsume` is false while the member is cut off from the brokers. A worker that took a partition then would return
// at once without calling the handler, and wake the consume loop, which would start the worker again: a busy loop.
test.each<[string, (setting: Setting) => unknown]>([
  ['the member may not consume', ({ membership }) => (membership.mayConsume = false)],
  ['it has no records', ({ a }) => a.cursor.sought(0n)],
  ['its records have been resolved', ({ a }) => a.cursor.resolved(1n)],
  ['it waits for a commit', ({ a }) => (a.awaitsCommit = true)],
  ['it waits for GROUP_JOIN', ({ a }) => (a.awaitsEvents = true)],
  ['its log is being checked', ({ a }) => needLookup(a, 'bounds')],
  ['it is paused', ({ paused }) => paused.add(0)],
  ['it is held back', ({ a }) => (a.isHeldBack = true)],
  ['it has a worker', ({ a, occupy }) => occupy(a)],
  ['its handler backs off', ({ a, retries }) => retries.failed(a, error)],
])('no worker takes a partition if %s', (_, change) => {
  const setting = start({ eachBatch() {}, concurrency: 2 })
  change(setting)
  expect(setting.update(setting.a)).toEqual([])
})

test.each<[(setting: Setting) => unknown, number[]]>([
  [() => {}, [1]],
  [({ paused }) => paused.add(1), [0]],
  [({ workers, b }) => workers.drop(b), [0]],
])('a free worker takes the least recently served partition that is still to be read (%#)', async (change, ids) => {
  const setting = start({ eachBatch() {}, autoCommit: false })
  const { a, b, update } = setting
  expect(update(a, b)).toEqual([0])
  await pass()
  a.cursor.recordsFetched(records(3, 4))
  change(setting)
  expect(update(a)).toEqual(ids)
})

// A consumer that leaves after a few records would otherwise never get to its later partitions.
test('each partition can be the first that a new consumer handles', () => {
  const firstOfNewConsumer = () => {
    const { assign, update } = start()
    jest.spyOn(Math, 'random').mockRestore()
    const states = [2, 3, 4].map(assign)
    for (const { cursor } of states) cursor.recordsFetched(records(0, 3))
    return update(...states)[0]
  }
  // The chance that a fair order misses a partition 100 times is below 1e-17.
  expect(new Set(Array.from({ length: 100 }, firstOfNewConsumer))).toEqual(new Set([2, 3, 4]))
})

test('a late heartbeat is caught up before a handler starts, and when that is all that a worker waits for', async () => {
  const { a, update, membership } = start()
  const callsAfter = async (mayConsume: boolean, isHeartbeatLate: boolean, ...states: (typeof a)[]) => {
    Object.assign(membership, { mayConsume, isHeartbeatLate }).catchUpHeartbeat.mockClear()
    update(...states)
    await pass()
    return membership.catchUpHeartbeat.mock.calls.length
  }
  expect([await callsAfter(false, true), await callsAfter(false, false, a)]).toEqual([0, 0])
  expect([await callsAfter(false, true), await callsAfter(true, true)]).toEqual([1, 1])
})

test.each([true, false])('with a backlog (%p), the next Fetch goes first and the commit is not awaited', async more => {
  const { a, update, events, requests, passes } = start()
  a.cursor.backlogSeen(more)
  update(a)
  for (let i = 0; i < 20; i++) await null
  expect(events.batchStarted).toHaveBeenCalledTimes(more ? 0 : 1)
  await pass(5)
  expect(a.awaitsCommit).toBe(!more)
  a.cursor.recordsFetched(records(3, 4))
  passes.length = 0
  await requests[0]!.respond()
  await pass(5)
  expect([a.awaitsCommit, passes]).toEqual([false, more ? [] : [[0]]])
})

test.each<[string, number, (setting: Setting) => unknown, string[]]>([
  ['commits nothing', turnMs, () => {}, []],
  ['commits if the partition is paused', turnMs, ({ paused }) => paused.add(0), ['0@1']],
  ['commits if the brokers are silent', turnMs, ({ membership }) => (membership.mayConsume = false), ['0@1']],
])('a switch of partitions in mid-batch %s', async (_, ms, change, sent) => {
  const setting = start({ eachMessage: () => after(ms) })
  setting.update(setting.a, setting.b)
  await pass()
  change(setting)
  await pass(ms)
  expect([setting.run.turns.size, setting.sentCommits(), setting.a.batchesEnded]).toEqual([0, sent, 1])
  expect(setting.events.batchEnded).toHaveBeenCalledWith(expect.objectContaining({ size: 1 }), ms)
})

test('partitions that take turns in mid-batch commit once for as many records as a batch has', async () => {
  const { a, b, update, sentCommits } = start({ eachMessage: () => after(turnMs) })
  const commitsAfterTurn = async () => {
    update(a, b)
    await pass()
    await pass(turnMs)
    return sentCommits()
  }
  expect([await commitsAfterTurn(), await commitsAfterTurn(), await commitsAfterTurn()]).toEqual([[], [], ['0@2 1@1']])
})

test.each([
  [{ eachBatch: () => after(10) }, true, [0, 1]],
  [{ eachBatch: () => after(10) }, false, [1, 0]],
  [{ eachBatch() {} }, true, [0, 0]],
  [{ eachMessage: () => after(10) }, true, [0, 0]],
])('the next batch is decoded while eachBatch waits (%#)', async (handler, otherWaits, decoded) => {
  const { a, b, update } = start(handler)
  const spies = [a, b].map(({ buffer }) => jest.spyOn(buffer, 'decodeAhead'))
  update(...(otherWaits ? [a, b] : [a]))
  await pass(5)
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual(decoded)
})

test('records that cannot be decoded are fetched again after a back-off', async () => {
  const { a, update, retries } = start({ slice: () => [new Slice(1, () => Promise.reject(error))] })
  update(a)
  await pass()
  expect([retries.failureOf(a)?.error, a.buffer.isEmpty, a.buffer.fetchOffset]).toEqual([error, true, 0n])
})

/** Each partition has five slices of two records. `decoded` lists the slices that have been decoded. */
function inSlices(eachMessage: (offset: string) => unknown, damaged = -1) {
  const decoded: number[] = []
  const slice = () =>
    slicesOf(0n, 10, 2).map(
      (each, i) =>
        new Slice(each.size, () => (decoded.push(i) && i === damaged ? Promise.reject(error) : each.decode())),
    )
  const setting = start({ slice, eachMessage: payload => eachMessage((payload as EachMessagePayload).message.offset) })
  setting.a.cursor.sought(0n)
  setting.a.cursor.recordsFetched(records(0, 10))
  return { ...setting, decoded }
}

test('a slice is decoded once eachMessage reaches it, but the batch is announced whole', async () => {
  const counts: number[] = []
  const { a, update, decoded, events } = inSlices(() => counts.push(decoded.length))
  update(a)
  await pass()
  expect([decoded, counts]).toEqual([
    [0, 4, 1, 2, 3],
    [2, 2, 3, 3, 4, 4, 5, 5, 5, 5],
  ])
  expect(events.batchStarted.mock.calls).toMatchObject([[{ size: 10, firstOffset: 0n, lastOffset: 9n }]])
})

test('a damaged slice ends its batch: the records before it are committed, and the handler is not blamed', async () => {
  const offsets: string[] = []
  const { a, update, retries, events, sentCommits } = inSlices(offset => offsets.push(offset), 2)
  for (const _ of [1, 2]) {
    update(a)
    await pass()
  }
  expect([offsets.join(''), sentCommits(), a.buffer.fetchOffset]).toEqual(['0123', ['0@4'], 4n])
  expect([retries.failureOf(a)?.error, events.handlerFailed.mock.calls]).toEqual([error, []])
})

test('a handler that rejects with nothing is reported with a TypeError, unless its partition is gone', async () => {
  const { a, b, update, events } = start({ eachBatch: () => after(1).then(() => Promise.reject()), concurrency: 2 })
  update(a, b)
  await pass()
  b.partition.phase = 'gone'
  await pass(5)
  expect(events.handlerFailed.mock.calls).toEqual([
    [a.partition, 0n, new TypeError('The handler rejected with undefined')],
  ])
})

const failingAt = (offset: string) => ({
  eachMessage: (payload: object) => (payload as EachMessagePayload).message.offset === offset && Promise.reject(error),
})
const failingAfter = (offset: string) => ({
  eachBatch(payload: object) {
    ;(payload as EachBatchPayload).resolveOffset(offset)
    throw error
  },
})

test.each<[Options, number, number, boolean]>([
  [failingAt('0'), 0, 0, true],
  [{ ...failingAt('2'), autoCommit: false }, 2, 2, false],
  [failingAfter('0'), 0, 1, false],
  [failingAfter('2'), 0, 3, true],
  [{ ...failingAfter('0'), autoCommit: false }, 0, 1, true],
])(
  'progress before an error stays, and resets the retries if it will be committed (%#)',
  async (options, at, next, counts) => {
    const { a, update, retries, events } = start(options)
    retries.failed(a, error)
    await pass(100)
    update(a)
    await pass()
    expect(events.handlerFailed.mock.calls).toEqual([[a.partition, BigInt(at), error]])
    expect([a.cursor.position, a.buffer.fetchOffset, retries.keepsFailing]).toEqual([
      BigInt(next),
      BigInt(next),
      counts,
    ])
  },
)

const revoke = ({ a }: Setting) => (a.partition.phase = 'draining')
const eventsDue = ({ a, run }: Setting) => [(a.awaitsEvents = true), (run.eventsDueAt = 0)]

test.each<[string, (setting: Setting) => unknown, boolean, number]>([
  ['a revocation keeps its work with autoCommit', revoke, true, 1],
  ['a revocation loses its work without autoCommit', revoke, false, 0],
  ['the events of a kept partition keeps its position for the listeners', eventsDue, false, 1],
])('a handler that is interrupted for %s, and has not failed', async (_, interrupt, autoCommit, at) => {
  const eachBatch = async (given: object) => {
    const { resolveOffset, heartbeat } = given as EachBatchPayload
    resolveOffset('0')
    interrupt(setting)
    await heartbeat()
    await after(graceMs).then(heartbeat)
  }
  const setting = start({ eachBatch, autoCommit })
  const { a, run, update, events } = setting
  update(a)
  await pass(graceMs + 10)
  expect([a.cursor.position, a.buffer.fetchOffset]).toEqual([BigInt(at), BigInt(at)])
  expect([run.turns.size, events.handlerFailed.mock.calls]).toEqual([0, []])
})

test('records that are resolved while they are being decoded are not delivered', async () => {
  const { a, update, events } = start()
  update(a)
  a.cursor.resolved(1n)
  await pass()
  expect(events.batchStarted).not.toHaveBeenCalled()
})

test('a running handler keeps its buffer, and a seek that it has made is committed instead of its batch', async () => {
  const { a, update, seeks, sentCommits } = start({ eachBatch: () => after(10) })
  update(a)
  await pass()
  a.cursor.resolved(1n)
  update(a)
  expect(a.buffer.isEmpty).toBe(false)
  seeks.request(a.name, 2n)
  await pass(10)
  expect(sentCommits()).toEqual(['0@2'])
})

test('an accepted commit does not wake the loop for a partition without records', async () => {
  const { a, update, requests, passes } = start()
  update(a)
  await pass(5)
  await requests[0]!.respond()
  await pass(5)
  expect(passes).toEqual([[0]])
})

test('a batch of control records is skipped without a call of eachBatch', async () => {
  const eachBatch = jest.fn()
  const { a, update } = start({ eachBatch })
  a.cursor.sought(0n)
  a.cursor.recordsFetched(records(0, 1, { records: Buffer.alloc(1) }))
  update(a)
  await pass(5)
  expect([a.cursor.position, eachBatch.mock.calls]).toEqual([1n, []])
})

test('all workers together decode one batch ahead', async () => {
  const { a, b, update } = start({ eachBatch: () => after(100), concurrency: 2 })
  update(a, b)
  for (const { cursor } of [a, b]) cursor.recordsFetched(records(3, 6))
  await pass(10)
  expect([a, b].filter(({ buffer }) => buffer.hasDecodedAhead)).toHaveLength(1)
})
