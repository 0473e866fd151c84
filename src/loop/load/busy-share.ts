import { now } from '../../support/timing'

const smoothingMs = 60_000

/** What the consume loop knows of its workers. */
interface Workers {
  readonly turns: ReadonlyMap<string, { readonly startedAt: number }>
  readonly turnsMs: number
  readonly partitions: { readonly size: number }
  readonly service: { readonly concurrency: number }
}

/** The share of the time in which a member's workers have been busy lately. Workers beyond one a partition do not count. */
export class BusyShare {
  value = 0
  /** The same as a number of workers. */
  workers = 0
  private at = now()
  private busyMs = 0

  update({ turns, turnsMs, partitions, service }: Workers): void {
    const time = now()
    if (time === this.at) return
    let busyMs = turnsMs
    for (const { startedAt } of turns.values()) busyMs += time - startedAt
    const workers = Math.max(1, Math.min(service.concurrency, partitions.size))
    const share = Math.min(1, (busyMs - this.busyMs) / (time - this.at) / workers)
    this.value += (share - this.value) * (1 - Math.exp((this.at - time) / smoothingMs))
    this.workers = this.value * workers
    this.at = time
    this.busyMs = busyMs
  }
}
