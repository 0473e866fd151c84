import { expect, test } from '@jest/globals'
import { describePartitions, partitionsByTopic } from './topics'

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

test('describePartitions prints ranges and truncates at the limit', () => {
  expect(describePartitions([])).toBe('')
  const orders = { topic: 'orders', partitions: [0, 1, 2, 3, 7, 9, 10] }
  expect(describePartitions([orders, { topic: 'audit', partitions: [5] }])).toBe('orders 0-3,7,9-10 · audit 5')
  const many = [{ topic: 't', partitions: Array.from({ length: 1000 }, (_, i) => 2 * i) }]
  expect(describePartitions(many, 20)).toBe('t 0,2,4,6,8,10,12,14…')
})
