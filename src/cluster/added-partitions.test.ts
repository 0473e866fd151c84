import { expect, jest, test } from '@jest/globals'
import { t } from '../loop/group/testing/fake-group'
import { useFakeTimers } from '../loop/group/testing/fake-timers'
import { KnownTopics } from './known-topics'

const hour = 3_600_000

/** A member that has got partitions 0 and 1 of four in its first round. */
function member() {
  useFakeTimers()
  const known = new KnownTopics(1000)
  const { added } = known
  const see = (size: number, mayBeOld?: boolean) => {
    const partitionMetadata = Array.from({ length: size }, (_, id) => ({
      partitionId: id,
      leader: 1,
      replicas: [],
      isr: [],
    }))
    known.updateTopics([{ topic: 't', topicErrorCode: 0, partitionMetadata }], mayBeOld)
  }
  const round = (ids: number[], told: ReturnType<typeof t> = []) => added.roundEnded(['t'], t(...ids), told)
  see(4)
  round([0, 1])
  const idsWhere = (is: 'isNew' | 'isListed' | 'isSinceLastRound') =>
    [0, 1, 2, 3, 4, 5, 6].filter(id => added[is]('t', id))
  return { added, see, round, idsWhere }
}

test('an added partition is new until it has had a commit, whoever says that it was added', () => {
  const { added, see, round, idsWhere } = member()
  see(7)
  round([3], t(3))
  expect([idsWhere('isNew'), idsWhere('isListed')]).toEqual([
    [3, 4, 5, 6],
    [4, 5, 6],
  ])
  added.noteCommitted('t', [
    [5, 5],
    [3, 3],
  ])
  expect([idsWhere('isNew'), idsWhere('isListed')]).toEqual([
    [4, 6],
    [4, 6],
  ])
  jest.advanceTimersByTime(hour)
  expect([idsWhere('isNew'), added.isNew('t', 4, 4), added.isNew('t', 5, 4)]).toEqual([[], true, false])
})

test('the commits of a deleted topic do not hold for partitions that are added to its successor', () => {
  const { added, see, idsWhere } = member()
  see(7)
  added.noteCommitted('t', [[4, 6]])
  for (const size of [2, 7]) see(size)
  expect(idsWhere('isNew')).toEqual([2, 3, 4, 5, 6])
})

test('each growth is forgotten in its own time', () => {
  const { see, idsWhere } = member()
  for (const size of [5, 7]) {
    see(size)
    jest.advanceTimersByTime(200_000)
  }
  expect(idsWhere('isNew')).toEqual([5, 6])
})

test('metadata that may be old neither set a first size nor lower one', () => {
  const { added, see, idsWhere } = member()
  for (const size of [2, 4]) see(size, true)
  expect(idsWhere('isNew')).toEqual([4, 5, 6])
  added.forgetSizes()
  for (const size of [2, 7]) see(size, true)
  expect(idsWhere('isNew')).toEqual([])
})

test.each([
  ['is not in the metadata yet', 4, 0, true],
  ['was added just now', 6, 0, true],
  ['was added long ago, in a round in which the metadata were old', 6, hour, false],
])('a first assignment is told from a move if the partition %s', (_, size, ms, isFirst) => {
  const { added, see } = member()
  see(size)
  jest.advanceTimersByTime(ms)
  expect(added.isSinceLastRound('t', 5)).toBe(isFirst)
})

test('a partition can have had an owner once a round has passed with it, in the metadata or in the assignment', () => {
  const { added, see, round, idsWhere } = member()
  expect([idsWhere('isSinceLastRound'), added.isSinceLastRound('unsubscribed', 0)]).toEqual([[4, 5, 6], false])
  round([0, 1, 5])
  expect(idsWhere('isSinceLastRound')).toEqual([6])
  see(0)
  round([])
  see(4)
  expect(added.isSinceLastRound('t', 0)).toBe(true)
})
