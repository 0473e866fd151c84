import { expect, jest, test } from '@jest/globals'
import { backoffMs } from '../../../cluster/failures'
import { now } from '../../../support/timing'
import { pass } from '../../group/testing/fake-timers'
import { fakeRun, kafkaError, needLookup, type Options, records } from '../testing/fake-run'
import { BrokerFetcher, fetchOverdueMs, startTogetherMs } from './broker-fetcher'
import { shortWait, timerErrorMs, unthrottledResponses } from './fetch-pace'
import { lingerMs } from './next-fetch'

/** Makes a fetcher and partitions without a backlog. `sent()` has each Fetch's partitions and wait, as `0,1 5000`. */
function start(options?: Options) {
  const fake = fakeRun(options)
  const { a, b, run, cluster, retries, requests } = fake
  const c = fake.assign(2)
  for (const { cursor } of [a, b, c]) cursor.backlogSeen(false)
  const fetcher = new BrokerFetcher(cluster.brokers.get(1)!, run, retries)
  const update = (...states: (typeof a)[]) => fetcher.update(states)
  const sent = () => requests.map(({ ids, maxWaitTime }) => `${ids} ${maxWaitTime}`)
  /** Updates the fetcher every ms, and returns after how many it sends a Fetch; null if it does not. */
  const delayOf = (...states: (typeof a)[]) => {
    const { length } = requests
    for (let ms = 0; ms < 1000; ms++, jest.advanceTimersByTime(1)) {
      fetcher.update(states)
      if (requests.length > length) return ms
    }
    return null
  }
  const respond = (...results: (object | null)[]) => requests.at(-1)!.respond(...results)
  return { ...fake, c, fetcher, update, sent, delayOf, respond }
}

type Setting = ReturnType<typeof start>
const nothing = records(0, 0)
const { minMs, maxMs } = shortWait
/** The waits that double from the shortest to the longest. */
const growing = Array.from({ length: Math.ceil(Math.log2(maxMs / minMs)) + 1 }, (_, i) =>
  Math.min(minMs * 2 ** i, maxMs),
)

test.each<[string, (setting: Setting) => unknown, boolean]>([
  ['that nothing fetches', () => {}, true],
  ['that the waiting Fetch lacks', ({ update, b }) => update(b), true],
  ['with records', ({ a }) => a.cursor.recordsFetched(records(0, 1)), false],
  ['in a long poll', ({ update, a }) => update(a), false],
  ['in a short poll', ({ update, a, b, requests }) => [update(b), update(a), requests[0]!.respond(nothing)], false],
  ['without a free connection', ({ update, b, c }) => [update(b), update(c)], false],
  ['without a position', ({ a }) => needLookup(a, 'latest'), false],
  ['that is paused', ({ paused }) => paused.add(0), false],
  ['that backs off', ({ a }) => (a.backoff.retryAt = now() + 1), false],
])('whether a partition %s is starved', async (_, change, isStarved) => {
  const setting = start()
  change(setting)
  await pass()
  expect(setting.fetcher.isStarvedOrWake(setting.a)).toBe(isStarved)
})

test('a partition that the waiting Fetch lacks gets short polls, which grow longer while they are empty', async () => {
  const { a, b, update, sent, respond, requests } = start()
  update(a)
  for (const result of [...growing.map(() => nothing), records(0, 1), nothing]) {
    b.cursor.bufferOutdated()
    update(a, b)
    await pass(requests.at(-1)!.maxWaitTime)
    await respond(result)
  }
  expect(sent()).toEqual(['0 5000', ...[...growing, maxMs, minMs].map(ms => `1 ${ms}`)])
})

test('with minBytes, a partition that misses a Fetch waits no longer than maxWaitTimeInMs in all', async () => {
  const { fetcher, a, b, c, update, sent, respond } = start({ minBytes: 500 })
  update(a)
  update(a)
  await pass(2000)
  update(a, b)
  c.cursor.bufferOutdated()
  expect([fetcher.isStarvedOrWake(b), fetcher.isStarvedOrWake(c)]).toEqual([false, true])
  for (const ms of [3000, 2000]) {
    await pass(ms)
    update(a, b)
    await respond(nothing)
    update(a, b)
  }
  expect(sent()).toEqual(['0 5000', '0,1 2000', '0,1 5000'])
})

test('with minBytes, a partition that may have a backlog is still fetched at once', () => {
  const { a, b, c, update, sent } = start({ minBytes: 500 })
  update(a)
  b.cursor.bufferOutdated()
  update(a, b, c)
  expect(sent()).toEqual(['0 5000', `1 ${minMs}`])
})

test.each<[string, number, (setting: Setting) => unknown, number[] | undefined]>([
  ['nothing', 500, () => {}, [500, 5000]],
  ['a backlog', 500, ({ b }) => b.cursor.backlogSeen(true), [1, 5000]],
  ['a backlog', 0, ({ b }) => b.cursor.backlogSeen(true), [0, 5000]],
  ['a lookup', 500, ({ b }) => needLookup(b, 'latest'), [1, minMs]],
  ['a lookup of the log start', 500, ({ b, c }) => [needLookup(b, 'earliest'), needLookup(c, 'latest')], undefined],
  ['a lookup of the log start', 1, ({ b }) => needLookup(b, 'earliest'), undefined],
  ['a slow one', 1, ({ b }) => [needLookup(b, 'earliest'), jest.advanceTimersByTime(startTogetherMs)], [1, minMs]],
  ['a failed lookup', 500, ({ b }) => [needLookup(b, 'earliest'), (b.backoff.retryAt = 1)], [500, 5000]],
  ['a lookup behind a handler', 500, ({ b, occupy }) => [occupy(b), needLookup(b, 'bounds')], [500, 5000]],
  ['a paused lookup', 500, ({ b, paused }) => [paused.add(1), needLookup(b, 'earliest')], [500, 5000]],
])('what %s beside it does to the minBytes (%i) and the wait of a Fetch', (_, minBytes, change, expected) => {
  const setting = start({ minBytes })
  change(setting)
  setting.update(setting.a, setting.b, setting.c)
  expect(setting.requests.map(each => [each.minBytes, each.maxWaitTime])[0]).toEqual(expected)
})

test.each([
  [1, true, `0 ${minMs}`],
  [1, false, '0,1 5000'],
  [2, true, '0 5000'],
])('a long poll that leaves a backlog to a short poll returns soon (%#)', async (minBytes, hasBacklog, expected) => {
  const { a, b, update, sent, requests } = start({ minBytes })
  update(a)
  b.cursor.backlogSeen(hasBacklog)
  update(a, b)
  await requests[0]!.respond(nothing)
  update(a, b)
  expect(sent().slice(1)).toEqual([`1 ${minMs}`, expected])
})

test('a long poll without a full partition waits as usual, and short polls then start short again', async () => {
  const { a, b, update, sent, respond } = start()
  update(a)
  await respond(nothing)
  b.cursor.recordsFetched(records(0, 9))
  update(a, b)
  b.cursor.bufferEvicted()
  update(a, b)
  expect(sent()).toEqual(['0 5000', '0 5000', `1 ${minMs}`])
})

test.each<[string, (setting: Setting) => unknown, number | null]>([
  ['a worker is idle', () => {}, 0],
  ['all workers are busy', ({ occupy, c }) => occupy(c), lingerMs],
  ['it has a backlog', ({ occupy, a, c }) => [occupy(c), a.cursor.backlogSeen(true)], 0],
  ['it has records and no backlog', ({ a }) => a.cursor.recordsFetched(records(0, 1)), null],
  ['it backs off', ({ a }) => (a.backoff.retryAt = now() + 70), 70],
  ['its handler backs off', ({ retries, a }) => retries.failed(a, new Error('no')), null],
])('how soon after a response a partition is fetched if %s', async (_, change, ms) => {
  const setting = start()
  const { a, b } = setting
  setting.update(b)
  await setting.respond(records(0, 1))
  change(setting)
  expect(setting.delayOf(a, b)).toBe(ms)
})

test.each<[(setting: Setting) => unknown, number]>([
  [() => {}, 0],
  [({ a }) => a.cursor.backlogSeen(true), minMs],
  [({ a }) => (a.resolvesInPart = true), minMs],
  [({ a, b }) => [a.cursor.backlogSeen(true), b.cursor.backlogSeen(true)], 0],
])('a short poll without a backlog waits briefly for a partition that has one (%#)', async (change, ms) => {
  const setting = start()
  const { a, b, c } = setting
  setting.update(a)
  await setting.respond(records(0, 9))
  setting.update(c)
  change(setting)
  const d = setting.assign(3)
  d.cursor.backlogSeen(false)
  expect(setting.delayOf(a, b, c, d)).toBe(ms)
})

test.each([
  [true, 100, 1],
  [true, 101, 2],
  [false, 100, 2],
])('a Fetch in flight counts towards maxBytes for each backlog (%#)', (hasBacklog, maxBytes, fetches) => {
  const { a, b, c, update, occupy, requests } = start({ maxBytes })
  occupy(c)
  a.cursor.bufferOutdated()
  a.cursor.backlogSeen(hasBacklog)
  update(a)
  b.cursor.bufferOutdated()
  update(a, b)
  expect(requests).toHaveLength(fetches)
})

test.each<[string, (setting: Setting) => unknown, number]>([
  ['gives its memory to a backlog that has no records', () => {}, 0],
  ['keeps its records beside one that keeps up', ({ b }) => b.cursor.backlogSeen(false), 500],
  ['keeps its records while its handler runs', ({ a, occupy }) => occupy(a), 500],
  ['keeps its records if nobody lacks any', ({ b }) => b.cursor.recordsFetched(records(0, 1)), 500],
  ['keeps its records while there is room', ({ c }) => c.cursor.bufferEvicted(), 500],
])('a paused partition %s', async (_, change, bytes) => {
  const setting = start()
  const { a, b, c, paused, passes } = setting
  for (const { cursor } of [a, c]) cursor.recordsFetched(records(0, 50))
  b.cursor.backlogSeen(true)
  paused.add(0).add(3)
  change(setting)
  setting.update(a, b, c, setting.assign(3))
  await pass()
  expect([a.buffer.bytes, a.buffer.startOffset, passes]).toEqual([bytes, 0n, bytes ? [] : ['all']])
})

test.each<[string, Options, number, object, (number | null)[]]>([
  ['early and empty', {}, 0, nothing, [0, ...growing]],
  ['a little early', {}, 5000 - (minMs + 1), nothing, [0, minMs, minMs + 1]],
  ['as early as timers can be', {}, 5000 - Math.floor(timerErrorMs), nothing, [0, 0, 0]],
  ['at once, as minBytes is 0', { minBytes: 0 }, 0, nothing, [0, 0, 0]],
  ['with an error for one partition', {}, 0, { ...nothing, error: kafkaError(6) }, [0, 0, 0]],
])('the pauses after responses that come %s', async (_, options, afterMs, result, pauses) => {
  const { a, b, update, delayOf, respond } = start(options)
  update(a, b)
  for (const ms of pauses) {
    await pass(afterMs)
    await respond(nothing, result)
    b.backoff.retryAt = 0
    expect(delayOf(a, b)).toBe(ms)
  }
})

test('an overdue Fetch has the metadata refreshed, and sooner after a failure, which pauses the broker', async () => {
  const { a, b, update, delayOf, respond, requests, cluster } = start()
  const refreshesWithin = async (ms: number) => {
    cluster.refresh.mockClear()
    await pass(ms)
    return cluster.refresh.mock.calls.length
  }
  update(a)
  expect([await refreshesWithin(5000 + fetchOverdueMs - 10), await refreshesWithin(2 * fetchOverdueMs)]).toEqual([0, 2])
  await requests[0]!.fail(kafkaError(6))
  expect([delayOf(b), await refreshesWithin(fetchOverdueMs + 10)]).toEqual([backoffMs(1), 1])
  await respond(nothing)
  expect([delayOf(a), await refreshesWithin(fetchOverdueMs + 10)]).toEqual([0, 0])
  await respond(nothing)
  expect([a.backoff.retryAt, a.backoff.error]).toEqual([0, null])
})

test.each<[string, number, object, number, boolean]>([
  ['up to the end', 1, records(0, 2), 2, false],
  ['and more to come', 1, records(0, 2, { highWatermark: 3n }), 2, true],
  ['up to an open transaction', 1, records(0, 2, { highWatermark: 3n, lastStableOffset: 2n }), 2, false],
  ['in an open transaction', 0, records(0, 2, { highWatermark: 3n, lastStableOffset: 2n }), 2, true],
  ['held back by a transaction at 0', 1, records(0, 0, { highWatermark: 3n, lastStableOffset: 0n }), 0, false],
  ['held back by maxBytes', 1, records(0, 0, { highWatermark: 3n }), 0, true],
  ['before the offset, in the log', 1, records(-1, 0, { highWatermark: 1n }), 1, false],
  ['before the offset, at the end', 1, records(-1, 0), 0, false],
  ['without a high watermark', 1, records(0, 2, { highWatermark: -1n }), 2, false],
  ['and a replica', 1, records(0, 2, { preferredReadReplica: 2 }), 2, false],
])('the fetch offset and the backlog after records %s', async (_, isolationLevel, result, offset, hasBacklog) => {
  const { a, b, update, respond } = start({ isolationLevel })
  update(a, b)
  await respond(result, records(0, 1))
  expect([a.buffer.fetchOffset, a.buffer.hasBacklog, a.backoff.error]).toEqual([BigInt(offset), hasBacklog, null])
})

test('status() can tell of a partition that gets no records although it has some, or that is left out', async () => {
  const { a, b, c, update, respond } = start()
  update(a, b, c)
  await respond(records(0, 0, { highWatermark: 3n }), null, nothing)
  expect([a.buffer.hasBacklog, ...[a, b, c].map(({ backoff }) => String(backoff.error))]).toEqual([
    false,
    'Error: No records come from offset 0, but the log ends at 3',
    'Error: The response leaves the partition out',
    'null',
  ])
})

test.each<[string, (setting: Setting) => unknown]>([
  ['a seek', ({ a }) => a.cursor.sought(1n)],
  ['the start of a lookup', ({ a }) => needLookup(a, 'rewind')],
  ['the loss of the partition', ({ a }) => (a.partition.phase = 'gone')],
  ['a sign that the log has changed', ({ a }) => [a.log.noteLeader(1), a.log.noteLeader(2)]],
  ['the stop', ({ fetcher }) => fetcher.close()],
])('records that come after %s are ignored', async (_, change) => {
  const setting = start()
  setting.update(setting.a)
  change(setting)
  await setting.respond(records(0, 5))
  expect(setting.a.buffer.isEmpty).toBe(true)
})

test('a retry is fetched before a backlog, which does not wait if the retry finds no records', async () => {
  const { a, b, retries, update, requests } = start()
  for (const { cursor } of [a, b]) cursor.bufferOutdated()
  retries.failed(a, new Error('no'))
  await pass(200)
  update(a, b)
  update(a, b)
  expect(requests.map(({ ids }) => ids)).toEqual([[0], [1]])
})

test('a throttled consumer with a backlog asks for as much as before, but sends no short poll until it has recovered', async () => {
  const { a, b, update, requests } = start()
  const askedAfter = async (throttleMs: number) => {
    await pass(5000)
    await requests.at(-1)!.throttle(throttleMs)
    const { length } = requests
    a.cursor.bufferOutdated()
    update(a)
    update(a, b)
    return requests.slice(length).map(({ maxBytes }) => maxBytes)
  }
  update(a)
  expect([await askedAfter(100), await askedAfter(100)]).toEqual([[1000], [1000]])
  for (let i = 1; i < unthrottledResponses; i++) expect(await askedAfter(0)).toEqual([1000])
  expect(await askedAfter(0)).toEqual([1000, 1000])
})

test('FETCH is emitted at the end of a long poll or at the stop, but not for a short poll', async () => {
  const { fetcher, a, b, update, respond, events, close } = start()
  update(a)
  update(a, b)
  await respond(nothing)
  expect(events.fetchEnded).not.toHaveBeenCalled()
  fetcher.close()
  expect([events.fetchEnded.mock.calls.length, close.mock.calls.length]).toEqual([1, 2])
})

test.each([
  [undefined, 2, 2, 1, 'null'],
  [2, 2, 2, 0, 'null'],
  [undefined, 1, undefined, 0, 'null'],
  [undefined, 0, 0, 1, 'Error: Replica 0 is not in the metadata'],
  [1, 2, 2, 1, 'Error: The replica refers to broker 2'],
])('with the read replica %p, broker 1 names %i', async (before, preferredReadReplica, after, changes, error) => {
  const { a, update, respond, events } = start()
  a.readReplica = before ? { nodeId: before, until: 0 } : null
  update(a)
  await respond(records(0, 0, { preferredReadReplica }))
  expect(a.readReplica).toEqual(after === undefined ? null : { nodeId: after, until: now() + 300_000 })
  expect([events.readReplicaChanged.mock.calls.length, String(a.backoff.error)]).toEqual([changes, error])
})
