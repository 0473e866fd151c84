import { now } from '../../support/timing'

/**
 * Tracks a series of responses such as NOT_COORDINATOR or NOT_LEADER_OR_FOLLOWER, which say that the request went to
 * the wrong broker. The right broker is looked up again after each such response. So if the series goes on, the
 * broker's host name may have resolved to another broker's address when the socket was opened.
 */
export class WrongBrokerSeries {
  private series = { count: 0, since: 0, dueAt: 0, lastAt: Number.NEGATIVE_INFINITY }

  /**
   * Counts such a response, and returns whether to replace the socket. That is first the case after four responses and
   * 2 s, and then at growing intervals, because a broker that is still creating its partitions responds in the same
   * way.
   */
  isLasting(): boolean {
    const at = now()
    if (at - this.series.lastAt > 10_000) this.series = { count: 0, since: at, dueAt: at + 2000, lastAt: at }
    const { series } = this
    series.lastAt = at
    if (++series.count < 4 || at < series.dueAt) return false
    series.dueAt = at + Math.min(at - series.since, 30_000)
    return true
  }
}
