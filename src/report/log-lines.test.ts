import { expect, test } from '@jest/globals'
import { handOverLine, list } from './log-lines'

test('a log line counts the names beyond its limit, unless there is only one', () => {
  expect(list(['a', 'b', 'c'], 2)).toBe('a, b, c')
  expect(list(['a', 'b', 'c', 'd'], 2)).toBe('a, b and 2 more')
})

test('a member does not log that it took over from itself if its predecessor has the same client id', () => {
  const idOf = (digit: string) => `kafkajs-${digit.repeat(8)}-0000-0000-0000-000000000000`
  const arrival = { from: idOf('1'), announcedAt: 0, readyAt: 0, revokedAt: null }
  const { message } = handOverLine({ memberId: idOf('2'), generation: 1 }, [arrival])
  expect(message).toContain('kafkajs took over 1 partition from another member with that client id')
})
