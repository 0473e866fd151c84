import { Backoff, backoffMs } from '../../cluster/failures'
import { now } from '../../support/timing'

/** Up to this many refusals (see `refusals`) occur in normal rebalances, so the member joins again at once. */
const usualRefusals = 3

/** Decides when a member may join again after an attempt has failed, or the coordinator has refused it. */
export class JoinBackoff extends Backoff {
  /**
   * How many attempts to join the coordinator has refused, with REBALANCE_IN_PROGRESS or a lost membership, since it
   * last acknowledged a heartbeat outside a round.
   */
  private refusals = 0

  /** Counts a failed attempt, and returns how many have failed in a row. Throws `error` if no retry is allowed. */
  attemptFailed(error: unknown): number {
    this.retryAt = now() + this.failed(error)
    return this.failures
  }

  /**
   * Counts a refusal. The back-off is added to the previous `retryAt`, and so does not count from the end of the
   * refused attempt, because the other members may be waiting for the next JoinGroup.
   */
  refused(): void {
    const excess = ++this.refusals - usualRefusals
    this.retryAt = Math.max(now(), this.retryAt + (excess > 0 ? backoffMs(excess) : 0))
  }

  /** Called when the coordinator has acknowledged a heartbeat outside a round. */
  confirmed(): void {
    this.refusals = 0
  }
}
