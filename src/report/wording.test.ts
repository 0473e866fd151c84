import { expect, test } from '@jest/globals'
import { describePartitions } from './wording'

test('describePartitions prints ranges and truncates at the limit', () => {
  expect(describePartitions([])).toBe('')
  const orders = { topic: 'orders', partitions: [0, 1, 2, 3, 7, 9, 10] }
  expect(describePartitions([orders, { topic: 'audit', partitions: [5] }])).toBe('orders 0-3,7,9-10 · audit 5')
  const many = [{ topic: 't', partitions: Array.from({ length: 1000 }, (_, i) => 2 * i) }]
  expect(describePartitions(many, 20)).toBe('t 0,2,4,6,8,10,12,14…')
})
