import { expect, jest, test } from '@jest/globals'
import { backoffMs } from '../../cluster/failures'
import { now } from '../../support/timing'
import { JoinBackoff } from './join-backoff'
import { useFakeTimers } from './testing/fake-timers'

test('a member joins at once after three refusals, and backs off after more, until a heartbeat gets through', () => {
  useFakeTimers()
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  jest.advanceTimersByTime(5000)
  const backoff = new JoinBackoff()
  const waitAfter = (attemptMs: number) => {
    jest.advanceTimersByTime(attemptMs)
    backoff.refused()
    const waitMs = backoff.retryAt - now()
    jest.advanceTimersByTime(waitMs)
    return waitMs
  }
  expect([0, 0, 0, 0, 30, backoffMs(3) + 1].map(waitAfter)).toEqual([0, 0, 0, backoffMs(1), backoffMs(2) - 30, 0])
  backoff.confirmed()
  expect(waitAfter(0)).toBe(0)
})
