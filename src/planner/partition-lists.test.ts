import { expect, test } from '@jest/globals'
import { partitionsByTopic } from './partition-lists'

test('partitionsByTopic returns a sorted copy without empty topics, and accepts topic names such as __proto__', () => {
  const list = [
    { topic: 'b', partitions: [2, 0, 10] },
    { topic: '__proto__', partitions: [1] },
    { topic: 'none', partitions: [] },
    { topic: 'constructor', partitions: [0] },
  ]
  const byTopic = partitionsByTopic(list)
  expect(JSON.stringify(byTopic)).toBe('{"__proto__":[1],"b":[0,2,10],"constructor":[0]}')
  byTopic.b!.push(99)
  expect(list[0]!.partitions).toEqual([2, 0, 10])
})
