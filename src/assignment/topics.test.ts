import { expect, test } from '@jest/globals'
import type { MetadataResponse } from '../cluster/requests'
import { fakeGroup, metadata } from '../loop/group/testing/fake-group'
import { pass } from '../loop/group/testing/fake-timers'
import { rackKeptMs } from './topics'

const topic = (topic: string, partitionMetadata: object[], topicErrorCode = 0) => ({
  topic,
  topicErrorCode,
  partitionMetadata,
})

function start(topicMetadata: object[], brokers: { nodeId: number; rack: string | null }[] = []) {
  const { topics, broker } = fakeGroup()
  return { topics, metadata: broker.metadata.mockResolvedValue({ brokers, topicMetadata } as MetadataResponse) }
}

test('each topic without partitions has an error code, and an illegal name is never sent', async () => {
  const { topics, metadata } = start([topic('denied', [], 29), topic('new', [])])
  await topics.read(['a b'])
  const { failed } = await topics.read(['a b', 'denied', 'new', 'omitted', 'new'])
  expect(Object.fromEntries(failed)).toEqual({ 'a b': 17, denied: 29, new: 5, omitted: 3 })
  expect(metadata.mock.calls).toEqual([[['denied', 'new', 'omitted']]])
})

test('a replica keeps its rack while its broker is down', async () => {
  const brokers = ['a', 'a', '', 'b'].map((rack, nodeId) => ({ nodeId, rack }))
  const partitionMetadata = [
    { partitionId: 1, replicas: [0, 1, 3] },
    { partitionId: 0, replicas: [2, 9] },
  ]
  const { topics } = start([topic('t', partitionMetadata)], brokers)
  await topics.read(['t'])
  brokers.pop()
  const { found, failed } = await topics.read(['t'])
  expect([found.get('t'), failed.size]).toEqual([[[null], ['a', 'b']], 0])
})

test('a partition that the response leaves out has no racks', async () => {
  const { topics } = start([topic('t', [{ partitionId: 1, replicas: [0] }])])
  expect((await topics.read(['t'])).found.get('t')).toEqual([[], [null]])
})

test('the rack of a broker that has long been gone is forgotten, unless it still has a replica', async () => {
  const brokers = ['a', 'b', 'c'].map((rack, nodeId) => ({ nodeId, rack }))
  const replicas = [0, 1]
  const { topics } = start([topic('t', [{ partitionId: 0, replicas }])], brokers)
  await topics.read(['t'])
  brokers.splice(1)
  await pass(2 * rackKeptMs)
  await topics.read(['t'])
  replicas.push(2)
  expect((await topics.read(['t'])).found.get('t')).toEqual([['a', 'b', null]])
})

test('a partition is new if it is added to a topic that was created again with fewer partitions', () => {
  const { cluster } = fakeGroup()
  for (const size of [0, 2, 3]) cluster.update(metadata({ t: size }))
  expect([1, 2].map(id => cluster.added.isNew('t', id))).toEqual([false, true])
})
