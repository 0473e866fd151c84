import type { Batch } from '../../../kafkajs/internals'

/**
 * Follows the `resolveOffset()` calls of one `eachBatch`. A handler that goes forward has finished all records before
 * the one that it resolves. One that goes back is a pool, as under `Promise.all()`, and has finished only those that it
 * has resolved one by one.
 */
export class ResolvedRecords {
  private count = 0
  private highest = -1n
  private hasGoneBack = false

  constructor(private readonly messages: Batch['messages']) {}

  add(offset: bigint): void {
    this.count++
    if (offset > this.highest) this.highest = offset
    else this.hasGoneBack ||= offset < this.highest
  }

  /** Whether a pool is still working on records before one that it has resolved. */
  get hasGaps(): boolean {
    return this.hasGoneBack && String(this.highest) !== this.messages[this.count - 1]?.offset
  }

  /** Whether a pool has finished its batch, although the last record was not the last that it has resolved. */
  get isWholeBatch(): boolean {
    return this.hasGoneBack && this.count === this.messages.length && !this.hasGaps
  }
}
