import { afterEach, beforeEach, jest } from '@jest/globals'
import { timers } from '../../timing'

/** Runs each test of a file with jest's fake timers. The package ignores them unless it is given them, as here. */
export function withFakeTimers(options?: { now: number }): void {
  const real = { ...timers }
  beforeEach(() => {
    jest.useFakeTimers(options)
    const now = () => performance.now()
    Object.assign(timers, { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, now })
  })
  afterEach(() => {
    jest.useRealTimers()
    Object.assign(timers, real)
  })
}
