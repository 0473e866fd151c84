import { setTimeout as sleep } from 'node:timers/promises'
import { now } from '../../timing'

const pollMs = 20

/** Thrown when a wait is cut off by Ctrl-C or the end of the whole check, which says nothing about the broker. */
export class Aborted extends Error {}

/** Thrown when the broker has had its time. The message says what has not happened. */
export class TimedOut extends Error {}

/** The time that one part of the check has. Its waits throw `TimedOut` after `ms`, and `Aborted` once `signal` is. */
export class TimeLimit {
  private readonly end: number

  constructor(
    private readonly ms: number,
    private readonly signal?: AbortSignal,
  ) {
    this.end = now() + ms
  }

  /** @param problem describes the state of things if `isTrue` never comes true. */
  async until(isTrue: () => boolean, problem: () => string): Promise<void> {
    while (true) {
      if (this.signal?.aborted) throw new Aborted(String(this.signal.reason))
      if (isTrue()) return
      if (now() > this.end) throw new TimedOut(`${problem()} after ${Math.round(this.ms / 1000)} s`)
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
