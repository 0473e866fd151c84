import { now } from '../../../support/timing'

/** The bounds of `maxWaitTime` in a short poll. It doubles with each empty response, and is `minMs` after records. */
export const shortWait = { minMs: 10, maxMs: 200 }
/** A broker's timer is inexact, so an empty Fetch response may come this much before `maxWaitTime` is over. */
export const timerErrorMs = 2
/** The least part of `maxBytes` that a throttled client asks for, and what it adds after each unthrottled response. */
const quotaStep = 1 / 32

/** What one broker's responses say about how soon to ask it again, and for how much. */
export class FetchPace {
  /** The earliest time of the next Fetch, by `now()`. */
  resumesAt = 0
  /** Whether the last request has failed as a whole. */
  hasFailed = false
  shortWaitMs = shortWait.minMs
  /**
   * The part of `maxBytes` that a Fetch asks for. A broker refuses a whole response that would exceed the client's quota,
   * so small ones use the quota best.
   */
  quotaShare = 1
  /** How many responses in a row were empty, and came before their wait was over. */
  private earlyCount = 0

  /**
   * Empty responses that keep coming early delay the next Fetch, to avoid a busy loop. A single one is normal, for example
   * when the broker names a read replica.
   */
  responded(hasRecords: boolean, isThrottled: boolean, earlyByMs: number): void {
    const { quotaShare } = this
    this.quotaShare = isThrottled ? Math.max(quotaStep, quotaShare / 2) : Math.min(1, quotaShare + quotaStep)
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
