import { expect, test } from '@jest/globals'
import { imbalance } from './service'

test.each([
  ['xy z', undefined],
  ['x z', 'y has 0 owners'],
  ['xy yz', 'y has 2 owners'],
  ['xyz ', 'the members have 3, 0 partitions'],
])('the balance of the assignments "%s"', (assignments, expected) => {
  const ofMembers = assignments.split(' ').map(partitions => [...partitions])
  expect(imbalance([...'xyz'], ofMembers)).toBe(expected)
})
