import { setTimeout as sleep } from 'node:timers/promises'
import { now } from '../../support/timing'

const pollMs = 20

/** Thrown when a signal, such as that of Ctrl-C, ends a wait. It does not mean that the broker has a fault. */
export class Aborted extends Error {}

/** Thrown when a `TimeLimit` has run out. The message says what did not happen in time. */
export class TimedOut extends Error {}

/**
 * The time limit for one part of the command. Its methods throw `TimedOut` once `ms` have passed since its creation,
 * and `Aborted` once `signal` has aborted.
 */
export class TimeLimit {
  readonly startedAt = now()

  constructor(
    private readonly ms: number,
    private readonly signal?: AbortSignal,
  ) {}

  /** Waits until `isTrue` returns true. If the time runs out, `problem` gives the message of the error. */
  async until(isTrue: () => boolean, problem: () => string): Promise<void> {
    while (true) {
      if (this.signal?.aborted) throw new Aborted(String(this.signal.reason))
      if (isTrue()) return
      if (now() > this.startedAt + this.ms) throw new TimedOut(`${problem()} after ${Math.round(this.ms / 1000)} s`)
      await sleep(pollMs)
    }
  }

  async wait<Value>(promise: Promise<Value>, problem: string): Promise<Value> {
    let isSettled = false
    const settle = () => (isSettled = true)
    promise.then(settle, settle)
    await this.until(
      () => isSettled,
      () => problem,
    )
    return promise
  }
}
