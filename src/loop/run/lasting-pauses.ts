import { Alarm } from '../../support/alarm'
import { now } from '../../support/timing'
import type { Partition } from '../group/partitions'

/**
 * Most pauses are back-pressure, and end by themselves. If a pause outlasts a round by this time, the service may be
 * waiting for GROUP_JOIN to end it.
 */
export const ownResumeMs = 30_000

/**
 * Watches the pauses that have lasted through a round. kafkajs emits GROUP_JOIN after every round, and some services
 * resume only there. But the events repeat uncommitted records, so a pause that ends by itself must not cause them.
 */
export class LastingPauses {
  /** The partitions that have been paused ever since a round, and when each needs the events, by `now()`. */
  private readonly dueAt = new Map<Partition, number>()
  private readonly alarm: Alarm

  /** @param mayBeDue is called when `areDue` may have become true */
  constructor(
    private readonly isPaused: (partition: Partition) => boolean,
    mayBeDue: () => void,
  ) {
    this.alarm = new Alarm(time => {
      for (const at of this.dueAt.values()) if (at > time) this.alarm.ringBy(at)
      mayBeDue()
    })
  }

  get areDue(): boolean {
    const time = now()
    return [...this.dueAt.values()].some(at => at <= time)
  }

  /** Those of `partitions` that are paused need the events in `waitMs`, unless an earlier round has set their time. */
  roundEnded(partitions: readonly Partition[], waitMs: number): void {
    const at = now() + waitMs
    for (const each of partitions) if (this.isPaused(each) && !this.dueAt.has(each)) this.dueAt.set(each, at)
    if (this.dueAt.size > 0 && waitMs > 0) this.alarm.ringBy(at)
  }

  /**
   * Called after each `resume()`. Forgets the resumed partitions, so that a new pause does not count as the old one.
   */
  resumed(): void {
    for (const each of this.dueAt.keys()) if (!this.isPaused(each)) this.dueAt.delete(each)
  }

  clear(): void {
    this.dueAt.clear()
    this.alarm.clear()
  }
}
