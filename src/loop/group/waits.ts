import type { Condition } from '../../support/timing'

/**
 * The ways in which the main loop of `Member` waits. `interrupt()` makes each of these waits reject at once, so that
 * the loop reacts to a lost membership or a stop in any of its steps. Deadlines are values of `now()`.
 */
export class Waits {
  /** Resolves when the last request has ended, which may be after the loop has stopped waiting for it. */
  requestEnded: Promise<unknown> = Promise.resolve()
  private isRequesting = false
  private readonly interruptions: unknown[] = []

  constructor(private readonly changed: Condition) {}

  /** Makes the current wait reject with `reason`. If nothing is waiting, the next wait rejects. */
  interrupt(reason: unknown): void {
    this.interruptions.push(reason)
    this.changed.notify()
  }

  /** Waits for the next change of the membership or of the handlers, for at most `ms`. */
  async forChange(ms?: number): Promise<void> {
    if (this.interruptions.length === 0) await this.changed.wait(ms)
    this.throwIfInterrupted()
  }

  async until(isTrue: () => boolean, deadline?: number): Promise<void> {
    await this.changed.until(() => this.interruptions.length > 0 || isTrue(), deadline)
    this.throwIfInterrupted()
  }

  forInterruption(deadline?: number): Promise<void> {
    return this.until(() => false, deadline)
  }

  /**
   * Calls `send`, which sends requests to the coordinator, and waits for its result. An interruption does not cancel
   * those requests, and the next call first waits for them to end. So there is never more than one JoinGroup or
   * SyncGroup on the connection.
   */
  async forRequest<Result>(send: () => Promise<Result>): Promise<Result> {
    await this.until(() => !this.isRequesting)
    const result = send()
    const ended = () => {
      this.isRequesting = false
      this.changed.notify()
    }
    this.isRequesting = true
    this.requestEnded = result.then(ended, ended)
    await this.until(() => !this.isRequesting)
    return result
  }

  private throwIfInterrupted(): void {
    if (this.interruptions.length > 0) throw this.interruptions.shift()
  }
}
