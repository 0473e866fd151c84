import { now } from '../../timing'

/**
 * A series of responses which say that their requests belong to another broker. Each request was sent after a new
 * lookup. So if the series lasts, the broker's name may have led to the wrong host when the socket was opened.
 */
export class WrongBrokerSeries {
  private series = { count: 0, since: 0, dueAt: 0, lastAt: Number.NEGATIVE_INFINITY }

  /**
   * Counts such a response, and returns whether to replace the socket: after four of them in over 2 s, and then ever
   * more rarely, because a broker that is still creating its partitions responds in the same way.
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
