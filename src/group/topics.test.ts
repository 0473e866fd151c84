import { expect, test } from '@jest/globals'
import type { MetadataResponse } from '../cluster/requests'
import { fakeGroup } from './testing/fake-group'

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
