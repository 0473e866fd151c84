import { expect, test } from '@jest/globals'
import { type FakeMember, fakeCluster, groupOf, inspectJson } from '../../src/tools/testing/fake-broker'
import { describeChange, ownersOf, scenarioOf } from './snapshot'

async function snapshot(members: Record<string, FakeMember>) {
  fakeCluster({ t: 3, u: 2 }, groupOf(members))
  return { at: 0, ...(await inspectJson()).group! }
}
const a = { topics: ['t', 'u', 'deleted'], assigned: { t: [0, 1], deleted: [0] } }
const b = { topics: ['t'], assigned: { t: [2] }, rackId: 'r' }

test('finds who joined and left between two snapshots, and what moved', async () => {
  const before = await snapshot({ a, b })
  const after = await snapshot({ a: { assigned: { t: [0] } }, c: { assigned: { t: [1, 2], u: [1] } } })
  expect(describeChange(before, before)).toBeUndefined()
  const change = 'c joined; b left; 3 moved (1 from a member that is still there), 1 stayed, 1 unassigned.'
  expect(describeChange(before, after)).toBe(change)
  expect(Object.fromEntries(ownersOf(after))).toEqual({ 't-0': 'a', 't-1': 'c', 't-2': 'c', 'u-1': 'c' })
})

test('a snapshot becomes a scenario with its assignment and the existing, subscribed topics', async () => {
  const before = await snapshot({ a, b })
  expect(scenarioOf({ ...before, topics: { ...before.topics, unread: 7 } }).start).toEqual({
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
