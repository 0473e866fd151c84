import { performance } from 'node:perf_hooks'
import * as nodeTimers from 'node:timers'

/** If `timer` is one of sinon's fake timers, returns the real function that it replaced. Otherwise returns `timer`. */
const unfaked = <Timer extends object>(timer: Timer, name: string): Timer => Object(timer).clock?.[`_${name}`] ?? timer

/**
 * Node's real timers and clock. kafkajs needs no timers to consume, so it works in an application's test that has faked
 * the global timers. This package must work there too, so a consumer uses only the functions in this object. jest does
 * not fake `node:timers`, and fakes that are installed after this module has loaded do not affect these copies.
 */
export const timers = {
  setTimeout: unfaked(nodeTimers.setTimeout, 'setTimeout'),
  clearTimeout: unfaked(nodeTimers.clearTimeout, 'clearTimeout'),
  setInterval: unfaked(nodeTimers.setInterval, 'setInterval'),
  clearInterval: unfaked(nodeTimers.clearInterval, 'clearInterval'),
  setImmediate: unfaked(nodeTimers.setImmediate, 'setImmediate'),
  nextTick: unfaked(process.nextTick, 'nextTick'),
  now: performance.now.bind(performance),
}

/**
 * Whether the mock timers of `node:test` were enabled when this module loaded. If so, `timers` holds the mocks, because
 * they offer no way to get the real functions.
 */
export const hasMockTimers = [timers.setTimeout, timers.setImmediate].some(({ name }) => name.startsWith('bound #'))

/** Monotonic time in ms. It stops while the machine is suspended, so it cannot tell whether a session has expired. */
export const now = (): number => Math.round(timers.now())

/** Converts a timestamp that was taken with `now()` to a `Date`. The timestamp 0 stands for "never", and gives null. */
export const dateOf = (time: number): Date | null => (time > 0 ? new Date(Date.now() - now() + time) : null)

/** The longest delay that `setTimeout` supports. With a longer one, the timer fires immediately. */
export const maxDelayMs = 2 ** 31 - 1

/** Waits for `promise`, for at most `ms`. Resolves with undefined on timeout. */
export async function within<Value>(promise: Promise<Value>, ms: number): Promise<Value | undefined> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<undefined>(resolve => {
    timer = timers.setTimeout(resolve, Math.min(ms, maxDelayMs), undefined)
  })
  try {
    return await Promise.race([promise, timeout])
  } finally {
    timers.clearTimeout(timer)
  }
}

export const yieldToEventLoop = (): Promise<void> => new Promise(resolve => timers.setImmediate(resolve))

/** A condition variable: waiters check their condition again after each `notify()`. */
export class Condition {
  private readonly waiters = new Set<() => void>()

  notify(): void {
    if (this.waiters.size > 0) for (const wake of this.waiters) wake()
  }

  /**
   * Resolves as soon as `isTrue()` returns true, or when `now()` reaches `deadline`. Calls `isTrue` at once, and again
   * after each `notify()`.
   */
  async until(isTrue: () => boolean, deadline = Number.POSITIVE_INFINITY): Promise<void> {
    while (!isTrue() && now() < deadline) await this.wait(deadline - now())
  }

  /** Resolves at the next `notify()`, or after `ms`. */
  wait(ms = Number.POSITIVE_INFINITY): Promise<void> {
    const { waiters } = this
    return new Promise(resolve => {
      const wake = () => {
        timers.clearTimeout(timer)
        waiters.delete(wake)
        resolve()
      }
      const timer = ms <= maxDelayMs ? timers.setTimeout(wake, Math.max(0, ms)) : undefined
      waiters.add(wake)
    })
  }
}
