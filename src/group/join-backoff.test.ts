import { beforeEach, expect, jest, test } from '@jest/globals'
import { retriableError } from '../cluster/failures'
import { now } from '../timing'
import { JoinBackoff } from './join-backoff'
import { withFakeTimers } from './testing/fake-timers'

withFakeTimers()
beforeEach(() => {
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  jest.advanceTimersByTime(5000)
})

test('the wait after a failed join doubles until one succeeds', () => {
  const backoff = new JoinBackoff()
  const fail = () => [backoff.failed(retriableError('down')), backoff.retryAt - now()]
  expect([...fail(), ...fail()]).toEqual([1, 50, 2, 100])
  backoff.joined()
  expect(fail()).toEqual([1, 50])
})

test('a member joins at once after three refusals, and backs off after more, until a heartbeat gets through', () => {
  const backoff = new JoinBackoff()
  const waitAfter = (attemptMs: number) => {
    jest.advanceTimersByTime(attemptMs)
    backoff.refused()
    const waitMs = backoff.retryAt - now()
    jest.advanceTimersByTime(waitMs)
    return waitMs
  }
  expect([0, 0, 0, 0, 30, 500].map(waitAfter)).toEqual([0, 0, 0, 50, 70, 0])
  backoff.confirmed()
  expect(waitAfter(0)).toBe(0)
})
