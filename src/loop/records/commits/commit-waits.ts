import { Alarm } from '../../../support/alarm'
import type { InBackground } from '../../../support/background'
import { now } from '../../../support/timing'

/** The longest a partition's handler waits for an auto commit. Then the commit continues in the background. */
export const maxWaitMs = 500

interface Wait {
  readonly name: string
  readonly until: 'sent' | 'accepted'
  readonly deadline: number
  readonly end: () => void
}

/** The partitions that wait for their commits. All waits end when commits fail, or when one has taken `maxWaitMs`. */
export class CommitWaits {
  /** Oldest first. */
  private waits: Wait[] = []
  private readonly alarm = new Alarm(time => {
    if ((this.waits[0]?.deadline ?? Number.POSITIVE_INFINITY) <= time) this.queue.isStalled = true
    this.inBackground(() => this.update())
  })

  constructor(
    private readonly queue: { isStalled: boolean; hasUnsent(name: string): boolean; latest(name: string): unknown },
    private readonly inBackground: InBackground,
  ) {}

  add(name: string, until: Wait['until'], end: () => void): void {
    const wait = { name, until, deadline: now() + maxWaitMs, end }
    if (this.isOver(wait)) end()
    else {
      this.waits.push(wait)
      this.alarm.ringBy(wait.deadline)
    }
  }

  /** Called when commits have been sent, accepted or refused. */
  update(): void {
    const { waits } = this
    if (waits.length === 0) return
    this.waits = []
    for (const wait of waits)
      if (this.isOver(wait)) wait.end()
      else this.waits.push(wait)
    if (this.waits[0]) this.alarm.ringBy(this.waits[0].deadline)
  }

  private isOver({ name, until }: Wait): boolean {
    const { queue } = this
    return queue.isStalled || !(until === 'sent' ? queue.hasUnsent(name) : queue.latest(name))
  }
}
