import { expect, jest, test } from '@jest/globals'
import { type TopicRacks, withoutRacks } from '../../assignment/topics'
import { errorCodes } from '../../cluster/codes'
import type { Group } from './group'
import { Partitions } from './partitions'
import { after, pass, useFakeTimers } from './testing/fake-timers'
import { missingTopicMs, TopicWatch } from './topic-watch'

const maxAgeMs = 10_000

/** Makes a `TopicWatch` of a cluster whose topics the test changes in `found`. A response takes 10 ms. */
function start(counts: Record<string, number>) {
  useFakeTimers()
  const found = new Map(Object.entries(counts).map(([topic, count]) => [topic, withoutRacks(count)]))
  const reasons: string[] = []
  const read = jest.fn(async (topics: Iterable<string>) => {
    await after(10)
    const missing = [...topics].filter(topic => !found.has(topic))
    return {
      found: new Map(found),
      failed: new Map<string, number>(missing.map(each => [each, errorCodes.UNKNOWN_TOPIC_OR_PARTITION])),
    }
  })
  const cached = new Map(found)
  const cluster = { maxAgeMs, partitions: (topic: string) => cached.get(topic) ?? [] }
  const partitions = new Partitions()
  const group = { cluster, partitions, topics: { read } }
  const watch = new TopicWatch(group as unknown as Group, reason => reasons.push(reason))
  return { watch, found, cached, read, reasons, partitions }
}

test.each<[string, TopicRacks | null, TopicRacks | null, string | undefined]>([
  ['grows', [[]], [[], []], 'topic t went from 1 to 2 partitions'],
  ['is deleted', [[]], null, 'topic t was deleted'],
  ['appears', null, [[]], 'topic t has appeared'],
  ['stays missing', null, null, undefined],
  ['moves to another rack', [['a'], ['a', 'b']], [['a'], ['a', 'c']], 'replicas of topic t moved to other racks'],
  ['loses a rack', [['a', 'b']], [['a']], 'replicas of topic t moved to other racks'],
  ['lists its racks in another order', [['a', 'b']], [['b', 'a']], undefined],
  ['gets a replica in an unknown rack', [['a', 'b']], [['a', null]], undefined],
  ['was planned without racks', [[]], [['a']], undefined],
])('a leader whose topic %s', async (_, planned, current, reason) => {
  const { watch, found, reasons } = start({})
  if (current) found.set('t', current)
  void watch.watch(['t'], new Map([['t', planned]]))
  await pass(3 * maxAgeMs)
  expect(reasons).toEqual(reason ? [reason] : [])
})

test.each([0, 18_000, 600_000])('a topic that was missing for %d ms is found before the metadata expire', async ms => {
  const { watch, found, reasons } = start({})
  void watch.watch(['t'], new Map([['t', null]]))
  await pass(ms)
  found.set('t', withoutRacks(1))
  await pass(missingTopicMs(ms) + 20)
  expect(missingTopicMs(ms)).toBeLessThan(maxAgeMs)
  expect(reasons).toEqual(['topic t has appeared'])
})

test('a follower compares with its own first check, and leaves the leader one interval to act', async () => {
  const { watch, found, reasons } = start({ t: 2 })
  void watch.watch(['t'])
  await pass(3.5 * maxAgeMs)
  found.set('t', withoutRacks(3))
  await pass(maxAgeMs)
  expect(reasons).toEqual([])
  await pass(maxAgeMs)
  expect(reasons).toEqual(['topic t went from 2 to 3 partitions'])
})

test('a failed check is repeated, and one that a round overtakes starts no further round', async () => {
  const { watch, read, reasons } = start({ t: 2 })
  read.mockRejectedValueOnce(new Error('unreachable'))
  void watch.watch(['t'], new Map([['t', withoutRacks(1)]]))
  await pass(2 * maxAgeMs + 5)
  watch.stop()
  await pass(2 * maxAgeMs)
  expect([read.mock.calls.length, reasons]).toEqual([2, []])
})

test('a member gives up a topic that has left its metadata only if the coordinator does not know it either', async () => {
  const { watch, found, cached, read, reasons, partitions } = start({ t: 1 })
  const check = () => Promise.all([watch.checkForDeleted(), watch.checkForDeleted(), pass(10)])
  const assignment = ['t', 'newer-than-the-metadata'].map(topic => ({ topic, partitions: [0] }))
  for (const partition of partitions.assign(assignment, 1)) partitions.activate(partition)
  await check()
  expect(read).not.toHaveBeenCalled()
  cached.clear()
  await check()
  expect(reasons).toEqual([])
  found.clear()
  await check()
  expect(reasons).toEqual(['topic t was deleted'])
  partitions.revokeAll()
  await check()
  expect(read).toHaveBeenCalledTimes(2)
})

test.each([
  ['nothing', []],
  ['a topic that exists', ['t']],
])('a leader that has planned %s makes no early check', async (_, topics) => {
  const { watch, read } = start({ t: 1 })
  void watch.watch(topics, new Map(topics.map(topic => [topic, withoutRacks(1)])))
  await pass(1.5 * maxAgeMs)
  expect(read).toHaveBeenCalledTimes(topics.length)
  watch.stop()
  expect(jest.getTimerCount()).toBe(0)
})

test('a topic that is unavailable for another reason does not count as deleted, nor does a failed check', async () => {
  const { watch, read, reasons, partitions, cached } = start({ t: 1 })
  read.mockResolvedValue({ found: new Map(), failed: new Map([['t', errorCodes.LEADER_NOT_AVAILABLE]]) })
  partitions.activate(partitions.assign([{ topic: 't', partitions: [0] }], 1)[0]!)
  await watch.checkForDeleted()
  cached.clear()
  read.mockRejectedValueOnce(new Error('denied'))
  for (const _ of ['fails', 'succeeds']) await watch.checkForDeleted()
  void watch.watch(['t'], new Map([['t', withoutRacks(1)]]))
  await pass(maxAgeMs)
  expect([read.mock.calls.length, reasons]).toEqual([3, []])
})
