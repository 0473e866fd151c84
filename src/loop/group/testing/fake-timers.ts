import { afterEach, jest } from '@jest/globals'
import { timers } from '../../../support/timing'

const real = { ...timers }

afterEach(() => {
  jest.useRealTimers()
  Object.assign(timers, real)
})

/** Runs the rest of this test with jest's fake timers. The package ignores them unless it is given them, as here. */
export function useFakeTimers(): void {
  jest.useFakeTimers()
  const now = () => performance.now()
  Object.assign(timers, { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, now })
}

export const never = () => new Promise<never>(() => {})
export const after = <Value = void>(ms: number, value?: Value) =>
  new Promise<Value>(resolve => setTimeout(resolve, ms, value!))
export const pass = (ms = 0) => jest.advanceTimersByTimeAsync(ms)

/** Lets `ms` go by without running a timer, as in a process that is blocked. */
export function block(ms: number): void {
  const { now } = timers
  timers.now = () => now() + ms
}

/** Runs the fake timers until `promise` has settled. Returns its value, and the ms that this took. */
export async function timed<Value>(promise: Promise<Value>): Promise<[Value, number]> {
  const start = timers.now()
  let ms: number | undefined
  const settled = () => (ms = timers.now() - start)
  promise.then(settled, settled)
  await jest.advanceTimersByTimeAsync(0)
  for (let steps = 0; ms === undefined && steps < 1000; steps++) await jest.advanceTimersToNextTimerAsync()
  if (ms === undefined) throw new Error('The promise does not settle')
  return [await promise, ms]
}
