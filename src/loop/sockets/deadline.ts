import { maxDelayMs, now, timers } from '../../support/timing'

/**
 * A time limit that leaves out the time in which the process was blocked, and so could not read its sockets. Its owner
 * calls `look()` once per step, and a late call postpones the deadline by its delay. So a block of any length uses up
 * one step. If it used up none, a process that is blocked again and again would never give up a dead socket. Times are
 * by `now()`.
 */
export class Deadline {
  /** When the time is over, unless the process is blocked before. */
  at: number
  private readonly stepMs: number

  /** @param lookedAt when the time begins */
  constructor(
    limitMs: number,
    steps: number,
    private lookedAt = now(),
  ) {
    this.at = lookedAt + limitMs
    this.stepMs = Math.max(1, Math.ceil(limitMs / steps))
  }

  get nextLookAt(): number {
    return Math.min(this.at, this.lookedAt + this.stepMs)
  }

  /** Returns whether the time is over. */
  look(time: number): boolean {
    this.at += Math.max(0, time - this.lookedAt - this.stepMs)
    this.lookedAt = time
    return this.at <= time
  }

  /** Leaves at least `ms` from `time` on. */
  extend(time: number, ms: number): void {
    this.look(time)
    this.at = Math.max(this.at, time + ms)
  }
}

/**
 * Opening a socket gets many steps, because the process may be blocked before each round trip of DNS, TCP, TLS and
 * SASL.
 */
const openingSteps = 10

/**
 * Like `setTimeout`, but by a `Deadline`, for a part of opening a socket. Returns a function that cancels it.
 *
 * @param isRefed whether it keeps the process alive
 */
export function setOpeningTimeout(onTimeout: () => void, limitMs: number, isRefed: boolean): () => void {
  const deadline = new Deadline(limitMs <= maxDelayMs ? Number(limitMs) : 1, openingSteps)
  let timer: NodeJS.Timeout
  let isCancelled = false
  const wait = () => {
    const { nextLookAt } = deadline
    timer = timers.setTimeout(() => look(Math.max(now(), nextLookAt)), Math.max(1, nextLookAt - now()))
    if (!isRefed) timer.unref()
  }
  // Node runs timers before it reads sockets. `setImmediate` lets it read what has arrived during the last step.
  const look = (time: number) => (deadline.look(time) ? timers.setImmediate(() => isCancelled || onTimeout()) : wait())
  wait()
  return () => {
    isCancelled = true
    timers.clearTimeout(timer)
  }
}
