import { expect, test } from '@jest/globals'
import { list } from './log-lines'

test('a log line counts the names beyond its limit, unless there is only one', () => {
  expect(list(['a', 'b', 'c'], 2)).toBe('a, b, c')
  expect(list(['a', 'b', 'c', 'd'], 2)).toBe('a, b and 2 more')
})
