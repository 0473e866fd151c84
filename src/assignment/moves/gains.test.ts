import { expect, test } from '@jest/globals'
import type { Leadership } from '../../cluster/known-topics'
import { t } from '../../loop/group/testing/fake-group'
import { stockName } from '../../protocol'
import { Gains } from './gains'

/** A member that got partitions 0 and 1 of four in its first round, and has revoked partition 2. */
function member(protocol: string) {
  const known = { size: 4, isGrowthRecent: true }
  const subscription = {
    topics: ['t'],
    last: null as { generation: number; partitions: ReturnType<typeof t> } | null,
    revoked: t(2),
  }
  const cluster = { partitions: () => new Array<Leadership>(known.size), wasAdded: () => known.isGrowthRecent }
  const gains = new Gains(subscription, cluster)
  expect(gains.count(protocol, t(0, 1))).toBe(0)
  subscription.last = { generation: 1, partitions: t(0, 1) }
  return { known, gains, count: (...ids: number[]) => gains.count(protocol, t(...ids)) }
}

test('a member counts what it gains, but not a revoked partition that returns', () => {
  expect(member('cooperative-sticky').count(1, 2, 3)).toBe(1)
})

test.each([
  ['is not in its metadata yet', { size: 4, isGrowthRecent: false }, 0],
  ['was added just now', { size: 6, isGrowthRecent: true }, 0],
  ['was added long ago, in a round in which its metadata were old', { size: 6, isGrowthRecent: false }, 1],
])('a member tells a move from a first assignment if the partition %s', (_, now, moved) => {
  const { known, count } = member('cooperative-sticky')
  Object.assign(known, now)
  expect(count(0, 1, 5)).toBe(moved)
})

test.each([
  ['sticky', [1, 3], 1],
  ['range', [0, 1, 2], 0],
  ['range', [3], 1],
  [stockName, [0, 1, 3], 0],
])('under %s, the assignment %j has %d moves', (protocol, ids, moved) => {
  expect(member(protocol).count(...ids)).toBe(moved)
})

test('a partition is new only until a round has passed with it, in the metadata or in the assignment', () => {
  const { gains, known, count } = member('sticky')
  expect([gains.isNew('t', 3), gains.isNew('t', 4), gains.isNew('unsubscribed', 0)]).toEqual([false, true, false])
  count(0, 1, 5)
  expect([gains.isNew('t', 5), gains.isNew('t', 6)]).toEqual([false, true])
  Object.assign(known, { size: 0, isGrowthRecent: false })
  count()
  known.size = 4
  expect(gains.isNew('t', 0)).toBe(true)
  count()
  expect(gains.isNew('t', 4)).toBe(true)
})
