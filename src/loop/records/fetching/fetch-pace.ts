import { now } from '../../../support/timing'

/** The bounds of `maxWaitTime` in a short poll. It doubles with each empty response, and is `minMs` after records. */
export const shortWait = { minMs: 10, maxMs: 200 }
/** A broker's timer is inexact, so an empty Fetch response may come this much before `maxWaitTime` is over. */
export const timerErrorMs = 2
/** A client that uses its quota up is throttled only now and then, so one response without a throttle says little. */
export const unthrottledResponses = 16

/** What one broker's responses say about how soon to ask it again. */
export class FetchPace {
  /** The earliest time of the next Fetch, by `now()`. */
  resumesAt = 0
  /** Whether the last request has failed as a whole. */
  hasFailed = false
  shortWaitMs = shortWait.minMs
  /** How many responses in a row were empty, and came before their wait was over. */
  private earlyCount = 0
  private responsesSinceThrottle = unthrottledResponses

  /**
   * Whether the broker has throttled this client lately. A Fetch still asks for as much as ever: smaller ones would use a
   * byte quota better, but waste a `request_percentage` quota, and a response does not say which of the two applies.
   */
  get isUnderQuota(): boolean {
    return this.responsesSinceThrottle < unthrottledResponses
  }

  /**
   * Empty responses that keep coming early delay the next Fetch, to avoid a busy loop. A single one is normal, for example
   * when the broker names a read replica.
   */
  responded(hasRecords: boolean, isThrottled: boolean, earlyByMs: number): void {
    this.responsesSinceThrottle = isThrottled ? 0 : this.responsesSinceThrottle + 1
    this.shortWaitMs = hasRecords ? shortWait.minMs : Math.min(shortWait.maxMs, 2 * this.shortWaitMs)
    this.hasFailed = false
    this.earlyCount = !hasRecords && earlyByMs > timerErrorMs ? this.earlyCount + 1 : 0
    const pauseMs = Math.min(earlyByMs, shortWait.maxMs, shortWait.minMs * 2 ** (this.earlyCount - 2))
    this.resumesAt = this.earlyCount > 1 ? now() + pauseMs : 0
  }

  failed(retryAt: number): void {
    this.hasFailed ||= retryAt > 0
    this.resumesAt = Math.max(this.resumesAt, retryAt)
  }
}
