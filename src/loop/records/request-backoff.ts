import { Backoff } from '../../cluster/failures'

/** Counts one partition's consecutive failed offset lookups and Fetch requests, and delays its next request. */
export class RequestBackoff extends Backoff {
  #retryAt = 0

  /** The earliest time of the partition's next request, by `now()`; 0 if none has failed since `end()`. */
  get retryAt(): number {
    return this.#retryAt
  }

  /** Delays the next request until `time`. `Retries` gives partitions the same time, so that they share one request. */
  waitUntil(time: number): void {
    this.#retryAt = time
  }

  /** Ends the delay, because a Fetch has succeeded, or because there is a new leader or a new position to try. */
  end(): void {
    this.#retryAt = 0
  }
}
