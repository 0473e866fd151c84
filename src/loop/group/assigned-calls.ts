import { maxDelayMs, now, timers } from '../../support/timing'

/** A call of `onPartitionsAssigned` that has not returned yet. Times are values of `now()`. */
interface RunningCall {
  readonly startedAt: number
  readonly dueAt: number
  /** Resolves when the call has ended or is forgotten. */
  readonly ended: Promise<void>
  forget(): void
}

/**
 * Tracks the calls of one consumer's `onPartitionsAssigned` that are still running. A call cannot be interrupted, so it
 * may go on after its partitions have been revoked, and after the `run()` in which it began has ended. Its late
 * `commitOffsets()` takes effect if the member has the partition at that time.
 */
export class AssignedCalls {
  private readonly byName = new Map<string, RunningCall>()
  /** Oldest first. */
  private readonly ofThisRun = new Set<RunningCall>()
  private readonly errors = new WeakSet<object>()

  /** Tracks a call for these partitions until `result` settles. After `timeoutMs` the call counts as overdue. */
  add(names: readonly string[], timeoutMs: number, result: Promise<unknown>): void {
    let resolve: () => void
    const ended = new Promise<void>(done => (resolve = done))
    const forget = () => {
      for (const name of names) if (this.byName.get(name) === call) this.byName.delete(name)
      this.ofThisRun.delete(call)
      resolve()
    }
    const call: RunningCall = { startedAt: now(), dueAt: now() + timeoutMs, ended, forget }
    for (const name of names) this.byName.set(name, call)
    this.ofThisRun.add(call)
    result.then(forget, forget)
  }

  /** Records what a call has thrown, for `haveCaused`. Returns it as an object, which kafkajs' retrier requires. */
  failed(thrown: unknown): object {
    const error =
      thrown && typeof thrown === 'object' ? thrown : new Error(`onPartitionsAssigned threw ${String(thrown)}`)
    this.errors.add(error)
    return error
  }

  /** Whether the error of a CRASH event was thrown by `onPartitionsAssigned`. kafkajs wraps it in another error. */
  haveCaused(crash: unknown): boolean {
    return this.errors.has(Object(crash).cause)
  }

  /**
   * If a call is still running for this partition, returns a promise that resolves when the call ends. A partition that
   * is assigned again waits for that promise, so that the old call cannot overwrite the state that the new call loads.
   */
  earlierCall(name: string): Promise<void> | undefined {
    return this.byName.get(name)?.ended
  }

  /**
   * Called when a `run()` ends. Forgets each running call once it is `maxAgeMs` old, so that a call that hangs does not
   * block its partitions in the next `run()` for ever.
   */
  runEnded(maxAgeMs: number): void {
    for (const { startedAt, forget } of this.ofThisRun)
      timers.setTimeout(forget, Math.min(maxDelayMs, Math.max(0, startedAt + maxAgeMs - now()))).unref()
    this.ofThisRun.clear()
  }

  /** For how many ms the oldest call of this `run()` has been running; 0 if no call is running. */
  get longestMs(): number {
    const [oldest] = this.ofThisRun
    return oldest ? now() - oldest.startedAt : 0
  }

  /** For `status()`: if one of these partitions waits for an overdue call, returns a sentence that says so. */
  describeOverdue(names: readonly string[]): string | null {
    for (const name of names) {
      const call = this.byName.get(name)
      if (call && now() >= call.dueAt)
        return `${name} is not read: onPartitionsAssigned has not returned for ${Math.round((now() - call.startedAt) / 1000)} s`
    }
    return null
  }
}
