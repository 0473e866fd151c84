import type { RecordId } from './history'

/** More offsets than any test produces. */
const stride = 2 ** 32

/**
 * Numbers all records that a partition has ever had in the order in which they were written, those too that a
 * truncation has removed. That number is a record's place. Until the first truncation it equals the offset.
 */
export class Places {
  /** @param truncations oldest first: when the log was cut at `offset`, and the epoch of the records that followed */
  constructor(private readonly truncations: readonly { at: number; offset: number; epoch: number }[]) {}

  static offsetOf(place: number | undefined): number | undefined {
    return place && place % stride
  }

  of({ offset, epoch = 0 }: RecordId): number {
    return offset + stride * this.truncations.filter(truncation => truncation.epoch <= epoch).length
  }

  /** The place after the record before `offset`, in the log as it is at `time`. */
  at(offset: number, time = Infinity): number {
    return offset + stride * (this.truncations.findLastIndex(each => each.at < time && each.offset < offset) + 1)
  }

  /** The truncation that has removed the record, if any. */
  removerOf(place: number): object | undefined {
    return this.truncations.slice(Math.floor(place / stride)).find(({ offset }) => offset <= place % stride)
  }
}
