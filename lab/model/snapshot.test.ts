import { expect, test } from '@jest/globals'
import { reportOn } from '../../src/tools/inspect/report'
import { liveGroup } from '../../src/tools/inspect/testing/group'
import { writeScenario } from '../../src/tools/scenario/json'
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

test('a scenario made from a faulty assignment has only existing partitions, with one owner each', () => {
  const faulty = snapshot({ a: { topics: ['t'], assigned: { t: [0, 1] } }, b: { assigned: { t: [1, 3] } } })
  expect(scenarioOf(faulty).start.owned).toEqual({ a: { t: [0] }, b: { t: [1] } })
})

test('a snapshot becomes a scenario with its assignment and the existing, subscribed topics', () => {
  expect(writeScenario(scenarioOf(before))).toEqual({
    topics: { t: 3, u: 2 },
    consumers: ['a', { id: 'b', topics: ['t'], rack: 'r' }],
    owned: { a: { t: [0, 1] }, b: { t: [2] } },
    steps: [],
  })
})
