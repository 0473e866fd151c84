import { Backoff, backoffMs } from '../cluster/failures'
import { now } from '../timing'

/** Up to this many refusals are part of normal rebalances, and the member joins again at once. */
const usualRefusals = 3

/** Decides when a member may join again after an attempt has failed, or the coordinator has refused it. */
export class JoinBackoff {
  /** The end of the back-off, by `now()`. */
  retryAt = 0
  private readonly backoff = new Backoff()
  /** How many attempts have ended in a rebalance or a lost membership since a heartbeat between rounds got through. */
  private refusals = 0

  /** Counts a failed attempt, and returns how many have failed in a row. Throws `error` if no retry is allowed. */
  failed(error: unknown): number {
    this.retryAt = now() + this.backoff.failed(error)
    return this.backoff.failures
  }

  /** Others may be waiting for the next join. So this counts from the start of the last attempt, not from its end. */
  refused(): void {
    const excess = ++this.refusals - usualRefusals
    this.retryAt = Math.max(now(), this.retryAt + (excess > 0 ? backoffMs(excess) : 0))
  }

  /** Called after a successful round. */
  joined(): void {
    this.backoff.succeeded()
  }

  /** Called when a heartbeat between rounds has got through. */
  confirmed(): void {
    this.refusals = 0
  }
}
