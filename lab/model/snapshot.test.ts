import { expect, test } from '@jest/globals'
import { reportOn } from '../../src/tools/inspect/report'
import { liveGroup } from '../../src/tools/inspect/testing/fake-group'
import { changeBetween, scenarioOf } from './snapshot'

const topics = { t: 3, u: 2, deleted: 0, unread: 7 }
const snapshot = (members: Parameters<typeof liveGroup>[1]) => ({ at: 0, ...reportOn(liveGroup(topics, members)) })
const before = snapshot({
  a: { topics: ['t', 'u', 'deleted'], assigned: { t: [0, 1], deleted: [0] } },
  b: { topics: ['t'], assigned: { t: [2] }, rackId: 'r' },
})

test('finds who joined and left between two snapshots, and what moved', () => {
  expect(changeBetween(before, before)).toBeUndefined()
  const change = changeBetween(
    before,
    snapshot({ a: { assigned: { t: [0] } }, c: { assigned: { t: [1, 2], u: [1] } } }),
  )
  expect(change).toMatchObject({ joined: ['c'], left: ['b'], kept: 1, transferred: 1, dropped: 1 })
  expect(Object.fromEntries(change!.moved)).toStrictEqual({ 't-1': 'a', 't-2': 'b', 'u-1': undefined })
})

test('a snapshot becomes a scenario with its assignment and the existing, subscribed topics', () => {
  expect(scenarioOf(before).start).toEqual({
    topics: [
      { topic: 't', partitions: 3 },
      { topic: 'u', partitions: 2 },
    ],
    consumers: [
      { id: 'a', owned: ['deleted-0', 't-0', 't-1'] },
      { id: 'b', topics: ['t'], rackId: 'r', owned: ['t-2'] },
    ],
  })
})
