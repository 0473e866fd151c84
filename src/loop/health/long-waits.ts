import { type LongWait, recordsWaitLine, type WaitCause } from '../../report/records-wait'
import type { Reporter } from '../../report/reporter'
import { groupBy } from '../../support/lists'
import { dateOf, now } from '../../support/timing'
import type { PartitionState } from '../records/partition-state'
import { describeStall, type Stall, type Stalls, type Watched } from './stalls'

/** The same limit as that of the alert `ConsumerRecordsWait`. */
export const longWaitMs = 900_000
/** A delay topic's records always wait, so its line must be rare. Each topic has its own time, so that it hides no other. */
export const repeatMs = 3_600_000
const checkEveryMs = 5000
/** A handler that still returns this long after the position has last moved does not resolve its record. */
const unresolvedMs = 60_000

/** What the checks have seen of a partition. The times are by `now()`. */
interface History {
  position: bigint | null
  movedAt: number
  pausedAt: number | null
}

/** Logs that records have waited for long, and why. */
export class LongWaits {
  private readonly histories = new WeakMap<PartitionState, History>()
  /** When each topic was last logged. */
  private readonly loggedAt = new Map<string, number>()
  private checkAt = 0

  /** Called each second. */
  update({ records, membership }: Watched, stalls: Pick<Stalls, 'longestFirst'>, reporter: Reporter): void {
    const time = now()
    if (time < this.checkAt) return
    this.checkAt = time + checkEveryMs
    const all = [...records.partitions.values()]
    for (const state of all) this.observe(state, records.service.isPaused(state.partition), time)
    const isDue = ({ wait, topic }: PartitionState) =>
      (wait.ms ?? 0) >= longWaitMs && time - (this.loggedAt.get(topic) ?? -repeatMs) >= repeatMs
    const due = membership.hasLease ? all.filter(isDue) : []
    if (due.length === 0) return
    const lasting = stalls.longestFirst.filter(({ ms }) => ms > membership.config.sessionTimeout)
    const stallsOf = groupBy(lasting, ({ partition }) => partition?.name)
    const waits = due.map((state): LongWait => {
      const [stall] = stallsOf.get(state.name) ?? stallsOf.get(undefined) ?? []
      return { partition: state.partition, waitMs: state.wait.ms!, ...this.causeOf(state, stall) }
    })
    waits.sort((a, b) => b.waitMs - a.waitMs)
    for (const { topic } of due) this.loggedAt.set(topic, time)
    for (const same of groupBy(waits, ({ cause }) => cause).values())
      reporter.log('warn', recordsWaitLine(same, repeatMs / 60_000))
  }

  private observe(state: PartitionState, isPaused: boolean, time: number): void {
    const { position } = state.cursor
    const history = this.histories.get(state) ?? { position, movedAt: time, pausedAt: null }
    if (position !== history.position) history.movedAt = time
    history.position = position
    // A turn shows that the partition was resumed between two checks.
    history.pausedAt = isPaused ? Math.max(history.pausedAt ?? time, state.turnEndedAt) : null
    this.histories.set(state, history)
  }

  private causeOf(state: PartitionState, stall: Stall | undefined): WaitCause {
    const { pausedAt, movedAt } = this.histories.get(state)!
    if (pausedAt !== null) return { cause: 'paused', since: dateOf(pausedAt)! }
    // The lag ends at the last stable offset, and the wait at the high watermark.
    if (state.lag.records === 0) return { cause: 'transaction' }
    if (stall) return { cause: 'stalled', stall: describeStall(stall) }
    return { cause: state.turnEndedAt - movedAt > unresolvedMs ? 'unresolved' : 'behind' }
  }
}
