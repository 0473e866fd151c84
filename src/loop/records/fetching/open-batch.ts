import type { Batch } from '../../../kafkajs/internals'
import type { Slice } from '../../decoding/slices'
import type { BatchSummary } from '../service'

/**
 * A batch that has been taken from the buffer, and whose records are not all handled yet. Its slices are decoded as the
 * handler reaches them, and forgotten afterwards. So messages die young, when the garbage collector needs no time for them.
 */
export class OpenBatch {
  /** The number of messages in the whole batch. */
  readonly size: number
  /** How many of them `eachMessage` has finished. */
  handled = 0
  /** With `eachBatch`, all its messages at once. */
  whole: Batch | null = null
  /** The messages of the current slice, and the index of the first that is not handled yet. */
  private messages: Batch['messages'] = []
  private index = 0
  private skipped = 0
  /** The offsets of `next` and of the message before it, noted before a handler can change them. */
  private nextOffset = ''
  private lastOffset = ''

  private constructor(
    /** The slices after the current one. */
    private readonly slices: Slice[],
    /** The size and offsets of the part of the batch that is not handled yet. */
    public rest: BatchSummary,
    /** Where the unhandled part begins: the offset after the last handled message, or at first the fetch offset. */
    public startOffset: bigint,
  ) {
    this.size = rest.size
  }

  /** Decodes the slices that the batch's summary depends on: those at both ends, and those of an unknown size. */
  static async of(
    slices: Slice[],
    startOffset: bigint,
    { partition, nextOffset, highWatermark }: Pick<BatchSummary, 'partition' | 'nextOffset' | 'highWatermark'>,
  ): Promise<OpenBatch> {
    let size = 0
    let first: string | undefined
    let last: string | undefined
    for (const slice of slices) {
      size += slice.size ?? (await slice.decode()).messages.length
      first ??= (await slice.decode()).messagesWithinOffset[0]?.offset
    }
    for (let i = slices.length - 1; i >= 0 && last === undefined; i--)
      last = (await slices[i]!.decode()).messagesWithinOffset.at(-1)?.offset
    const firstOffset = BigInt(first ?? startOffset)
    const lastOffset = BigInt(last ?? nextOffset - 1n)
    return new OpenBatch(slices, { partition, size, firstOffset, lastOffset, nextOffset, highWatermark }, startOffset)
  }

  /** The first message that is not handled yet; undefined at the end of a slice. */
  get next(): Batch['messages'][number] | undefined {
    return this.index < this.messages.length ? this.messages[this.index] : undefined
  }

  get needsSlice(): boolean {
    return this.index === this.messages.length && this.slices.length > 0
  }

  get isAtEnd(): boolean {
    return this.index === this.messages.length && this.slices.length === 0
  }

  /** The offset after `next`. */
  get afterNext(): bigint {
    return BigInt(this.nextOffset) + 1n
  }

  /** Moves past `next`. `startOffset` is the offset after that message. */
  advance(startOffset: bigint): void {
    this.goTo(this.index + 1)
    this.handled++
    this.startOffset = startOffset
  }

  /** Moves past `next`, unless it ends its slice. That leaves `startOffset` behind until `catchUp()`. */
  skip(): boolean {
    if (this.index + 1 >= this.messages.length) return false
    this.lastOffset = this.nextOffset
    this.goTo(this.index + 1)
    this.skipped++
    return true
  }

  /** Updates `startOffset` and `handled` for the messages that `skip()` has passed. Returns whether there were any. */
  catchUp(): boolean {
    if (this.skipped === 0) return false
    this.startOffset = BigInt(this.lastOffset) + 1n
    this.handled += this.skipped
    this.skipped = 0
    return true
  }

  /** Decodes slices until there is a `next` message, or the batch ends. After an error, each call throws it again. */
  async decodeNext(): Promise<void> {
    while (this.needsSlice) {
      this.messages = (await this.slices[0]!.decode()).messages
      this.goTo(0)
      this.slices.shift()!.forget()
    }
  }

  private goTo(index: number): void {
    this.index = index
    this.nextOffset = this.next?.offset ?? ''
  }
}
