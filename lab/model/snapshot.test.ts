import { expect, test } from '@jest/globals'
import { type FakeMember, fakeCluster, groupOf, inspectJson } from '../../src/tools/testing/fake-broker'
import { scenarioOf } from './snapshot'
import { decode, encode } from './url'

async function snapshot(members: Record<string, FakeMember>) {
  fakeCluster({ t: 3, u: 2 }, groupOf(members))
  return { at: 0, ...(await inspectJson()).group! }
}
const a = { topics: ['t', 'u', 'deleted'], assigned: { t: [0, 1], deleted: [0] } }
const b = { topics: ['t'], assigned: { t: [2] }, rackId: 'r' }

test('a snapshot becomes a scenario with its assignment and the existing, subscribed topics', async () => {
  const before = await snapshot({ a, b })
  expect(scenarioOf({ ...before, topics: { ...before.topics, unread: 7 } }).start).toEqual({
    topics: [
      { topic: 't', partitions: 3 },
      { topic: 'u', partitions: 2 },
    ],
    consumers: [
      { id: 'client-a', owned: ['deleted-0', 't-0', 't-1'] },
      { id: 'client-b', topics: ['t'], rackId: 'r', owned: ['t-2'] },
    ],
  })
})

test('an empty group keeps the topics that it has committed in', async () => {
  expect(scenarioOf(await snapshot({})).start.topics.map(({ topic }) => topic)).toEqual(['t', 'u'])
})

test('coPartitioned and weights go into the scenario, and its URL keeps them', async () => {
  const coPartitioned = [['t', 'u']]
  const weights = { t: { 0: 10 } }
  const scenario = scenarioOf({ ...(await snapshot({ a: { ...a, says: { coPartitioned } } })), weights })
  const opened = decode(encode({ scenario, step: 0 })).scenario
  expect(opened.start.options).toEqual({ coPartitioned, weights })
})
