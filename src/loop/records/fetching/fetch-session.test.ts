import { expect, test } from '@jest/globals'
import type { FetchedPartition, FetchResponse } from '../../../cluster/requests'
import type { PartitionState } from '../partition-state'
import { fakeRun, records } from '../testing/fake-run'
import { FetchSession } from './fetch-session'

/** Opens session 7 with the partitions `a` and `b`, whose logs end at 3 and 4. */
function start(isWanted = true) {
  const fake = fakeRun()
  const session = new FetchSession(fake.run, isWanted)
  /** Describes the next request: its session and epoch, `partition@offset`, and `-partition` for a forgotten one. */
  const next = (due: PartitionState[], ...unchanged: PartitionState[]) => {
    const { topics, session: header } = session.next(due, new Set(unchanged), 100)
    const listed = topics.flatMap(({ partitions }) => partitions.map(each => `${each.partition}@${each.fetchOffset}`))
    const forgotten = header!.forgotten.flatMap(({ partitions }) => Array.from(partitions, id => `-${id}`))
    return [`${header!.id}/${header!.epoch}`, ...listed, ...forgotten].join(' ')
  }
  /** Returns the log's end in each answer, or `left out`. */
  const respond = (partitions: FetchedPartition[] = [], rest: Partial<FetchResponse> = {}) => {
    const responses = [{ topic: 't', partitions }]
    return session
      .received({ clientSideThrottleTime: 0, errorCode: 0, sessionId: 7, responses, ...rest })
      .map(({ asked, result }) => `${asked.partition}: ${result?.highWatermark ?? 'left out'}`)
  }
  const first = next([fake.a, fake.b])
  respond([endOf(0, 3n), endOf(1, 4n)])
  return { ...fake, session, first, next, respond }
}

const endOf = (partition: number, highWatermark: bigint) => records(0, 0, { partition, highWatermark })

test('a request lists only new offsets, and the partitions that leave the session or return to it', () => {
  const { a, b, first, next, respond } = start()
  a.cursor.sought(2n)
  const requests = [[a, b], [a, b], [a], [a, b]].map(due => [next(due), respond()][0])
  expect([first, ...requests]).toEqual(['0/0 0@0 1@0', '7/1 0@2', '7/2', '7/3 -1', '7/4 1@0'])
})

test('a partition is listed again with a new leader epoch, and after it was lost and assigned again', () => {
  const { a, assign, cluster, next } = start()
  Object.assign(cluster, { partitions: () => [{ leaderEpoch: 5 }] })
  expect(next([a, assign(1)])).toBe('7/1 0@0 1@0')
})

test('a partition without news is answered with its last known end, but only if it was due', () => {
  const { a, b, next, respond } = start()
  a.cursor.sought(2n)
  next([a], b)
  expect(respond()).toEqual(['0: 3'])
  next([a], b)
  expect(respond([endOf(1, 9n), endOf(1, 10n), endOf(5, 1n)])).toEqual(['1: 9', '0: 3'])
})

test('a throttled response without partitions leaves all out, and the session goes on', () => {
  const { a, b, next, respond } = start()
  next([a], b)
  expect(respond([], { clientSideThrottleTime: 100 })).toEqual(['0: left out', '1: left out'])
  expect(next([a, b])).toBe('7/2')
})

test('after the broker has dropped the session, nothing is answered, and a new one gets all partitions', () => {
  const { a, b, next, respond } = start()
  next([a], b)
  expect(respond([], { errorCode: 70, sessionId: 0 })).toEqual([])
  expect(next([a], b)).toBe('0/0 0@0 1@0')
  expect(respond([endOf(0, 3n)], { sessionId: 0 })).toEqual(['0: 3', '1: left out'])
  expect(next([], a, b)).toBe('0/0 0@0 1@0')
})

test('a restart names the old session, so that the broker frees its slot', () => {
  const { a, session, next } = start()
  session.restart()
  expect(next([a])).toBe('7/0 0@0')
})

test('a connection that wants no session lists just the partitions that are due, whatever the broker answers', () => {
  const { b, first, next } = start(false)
  expect([first, next([b])]).toEqual(['0/-1 0@0 1@0', '0/-1 1@0'])
})
