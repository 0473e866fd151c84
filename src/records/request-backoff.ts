import { Backoff } from '../cluster/failures'

/** Counts one partition's consecutive failed offset lookups and fetches, and holds the next one back. */
export class RequestBackoff extends Backoff {
  #retryAt = 0

  /** The earliest time of the partition's next request, by `now()`; 0 if none has failed since `end()`. */
  get retryAt(): number {
    return this.#retryAt
  }

  /** `Retries` chooses the time, so that partitions are retried together. */
  waitUntil(time: number): void {
    this.#retryAt = time
  }

  /** Lets the next request go at once: a Fetch has succeeded, or there is a new leader or a new position to try. */
  end(): void {
    this.#retryAt = 0
  }
}
