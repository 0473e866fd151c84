import { list } from '../../report/log-lines'
import type { Reporter } from '../../report/reporter'
import { now } from '../../support/timing'
import { graceMs } from '../records/handling/handlers'
import { seconds, type Watched } from './stalls'

/**
 * Logs that partitions have stood still because REBALANCING and GROUP_JOIN waited for a long call (see `Rewinds`). The
 * rebalance itself is over by then, so its log line does not show that wait.
 */
export class ListenerWait {
  private wait: { readonly ms: number; readonly handlers: string[] } | null = null

  /** Called each second. */
  update({ eventsDueAt, turns, partitions, service }: Watched['records'], reporter: Reporter): void {
    const { wait } = this
    // Without a free worker, the other partitions would have waited anyway.
    const holdsOthers = now() > eventsDueAt && turns.size < Math.min(service.concurrency, partitions.size)
    this.wait = holdsOthers ? { ms: now() - eventsDueAt, handlers: [...turns.keys()] } : null
    if (this.wait || !wait || wait.ms < graceMs || !reporter.mayWarn('listener-wait')) return
    const message = `No handler call has started for ${seconds(wait.ms)}, because REBALANCING and GROUP_JOIN waited for the handler of ${list(wait.handlers)}. If your listeners of these events only observe, set serviceKeepsUncommittedRecords: true`
    reporter.warn('listener-wait', { waitedMs: wait.ms }, message)
  }
}
