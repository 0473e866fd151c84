import type { PartitionLoad } from '../../protocol'
import { now } from '../../support/timing'

/** Figures are smoothed over this time. No member starts a round sooner after the last. */
export const measuringMs = 300_000
/** A partition's figures are reported a little sooner, so that all members have theirs when one starts a round. */
const reportAfterMs = 0.9 * measuringMs

/** A single slow turn counts as at most this multiple of its records' usual time, or as `minSlowMs` if that is more. */
const maxSlowdown = 5
const minSlowMs = 5000
const limitOf = (offsets: number, usualMs: number) => Math.max(minSlowMs, maxSlowdown * Math.max(1, offsets) * usualMs)

const decayOver = (ms: number) => Math.exp(-ms / measuringMs)

/**
 * Measures the handler time that arrives in one partition: the time for a record, times the records by which the log
 * grows. The handler's own time would not do, because a member that is full cannot handle all that arrives.
 */
export class Meter {
  private since = 0
  private seenAt = 0
  private end = -1n
  private perMs = 0
  private handledAt = 0
  private offsets = 0
  private handlerMs = 0
  private turns = 0
  private slowAt = Number.NEGATIVE_INFINITY

  /** Called with the end of the log whenever a broker tells it. */
  logSeen(end: bigint): void {
    const time = now()
    if (this.end < 0n || end < this.end) this.end = end
    this.since ||= this.seenAt = time
    const ms = time - this.seenAt
    if (ms === 0) return
    this.perMs += (Number(end - this.end) / ms - this.perMs) * (1 - decayOver(ms))
    this.end = end
    this.seenAt = time
  }

  /** Notes a turn. It counts offsets and not records, because the log also grows by markers and aborted records. */
  handled(offsets: number, ms: number): void {
    // The first turn often loads state, and no usual time was known to cap it. So it is capped by the second's speed.
    if (offsets > 0 && ++this.turns === 2)
      this.handlerMs = Math.min(this.handlerMs, limitOf(this.offsets, ms / offsets))
    const countedMs = this.countedMs(offsets, ms)
    const decay = decayOver(now() - this.handledAt)
    this.offsets = this.offsets * decay + Math.max(0, offsets)
    this.handlerMs = this.handlerMs * decay + countedMs
    this.handledAt = now()
  }

  /**
   * Caps the time of a slow turn, because one hang says nothing about the load. Slow turns that recur count in full.
   */
  private countedMs(offsets: number, ms: number): number {
    const limitMs = limitOf(offsets, this.handlerMs / this.offsets)
    if (this.offsets < 1 || ms <= limitMs) return ms
    const recurs = now() - ms - this.slowAt < measuringMs
    this.slowAt = now()
    return recurs ? ms : limitMs
  }

  /**
   * The partition's load; null until it has been watched for long enough.
   *
   * @param isBehind whether records wait. The partition may then not be fetched, so its log may have grown unseen.
   */
  read(isBehind: boolean): Pick<PartitionLoad, 'share' | 'grain'> | null {
    const until = isBehind ? this.seenAt : now()
    if (!this.since || now() - this.since < reportAfterMs || until - this.since < measuringMs / 2) return null
    // The time that a record takes is unknown if none was handled lately.
    if (this.offsets < 0.01) return this.perMs > 0 ? null : { share: 0, grain: 0 }
    const recordMs = this.handlerMs / this.offsets
    const unseen = decayOver(until - this.since)
    return {
      // The share is capped at 1, because a partition cannot use more than one worker.
      share: Math.min(1, (recordMs * this.perMs * decayOver(until - this.seenAt)) / (1 - unseen)),
      grain: Math.min(1, (recordMs / (2 * measuringMs)) * ((1 + unseen) / (1 - unseen))),
    }
  }
}
