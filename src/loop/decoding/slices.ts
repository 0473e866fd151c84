import type { FetchedPartition } from '../../cluster/requests'
import type { Batch, DecodedMessage } from '../../kafkajs/internals'
import { abortedBatches } from './aborted'
import { batchAt, endOfBatch, flags, isLegacy, viewOf } from './batch-format'
import { int64At } from './int64'

/** Whole record batches from one Fetch response, which are decoded at most once. */
export class Slice {
  private decoded: Promise<Batch> | undefined

  /** @param size how many `messages` it has; null if only decoding can tell */
  constructor(
    readonly size: number | null,
    private readonly read: () => Promise<Batch>,
  ) {}

  /** Decompresses with the codecs that are registered in kafkajs. Rejects if any of the record batches is damaged. */
  decode(): Promise<Batch> {
    return (this.decoded ??= this.read())
  }

  /** The garbage collector finds out late that an old object is dead, and until then preserves all that it refers to. */
  forget(): void {
    this.decoded = undefined
  }
}

/** What the headers of a slice's record batches tell. */
interface Headers {
  size: number | null
  hasControlRecords?: boolean
  /** The first offsets of the aborted batches. */
  aborted?: Set<string>
}

/**
 * Cuts a partition's fetched records into slices of whole record batches, by their headers alone. Each slice but the
 * last has at least `minRecords` records.
 */
export function sliceRecords(
  { records, abortedTransactions }: Pick<FetchedPartition, 'records' | 'abortedTransactions'>,
  fetchOffset: bigint,
  minRecords: number,
  decode: (batches: Buffer) => Promise<DecodedMessage[]>,
): Slice[] {
  const sliceOf = (batches: Buffer, { size, hasControlRecords, aborted }: Headers): Slice =>
    new Slice(size, async () => {
      const rawMessages = await decode(batches)
      const messagesWithinOffset = size === null ? from(fetchOffset, rawMessages) : rawMessages
      const isShown = ({ isControlRecord, batchContext }: DecodedMessage) =>
        !isControlRecord && !aborted?.has(batchContext!.firstOffset)
      const messages = hasControlRecords || aborted ? messagesWithinOffset.filter(isShown) : messagesWithinOffset
      return { rawMessages, messagesWithinOffset, messages }
    })
  if (isLegacy(records)) return [sliceOf(records, { size: null })]

  const view = viewOf(records)
  const isAborted = abortedBatches(view, abortedTransactions)
  const slices: Slice[] = []
  // A broker returns whole batches, so the first ones may have records before the fetch offset.
  let isBefore = true
  for (let at = 0; at < records.length; ) {
    const start = at
    const headers: Headers = { size: 0 }
    for (let total = 0; total < minRecords && at < records.length; ) {
      const end = endOfBatch(view, at)
      // This batch is damaged, and the decoder will say so.
      if (end < at + batchAt.records) return [...slices, sliceOf(records.subarray(start), { size: null })]
      const count = view.getInt32(at + batchAt.count)
      isBefore &&= int64At(view, at) < fetchOffset
      if (isBefore) headers.size = null
      if (isAborted(at)) (headers.aborted ??= new Set()).add(String(int64At(view, at)))
      else if (view.getInt16(at + batchAt.attributes) & flags.control) headers.hasControlRecords = true
      else if (headers.size !== null) headers.size += count
      total += count
      at = end
    }
    slices.push(sliceOf(records.subarray(start, at), headers))
  }
  return slices
}

function from(offset: bigint, messages: DecodedMessage[]): DecodedMessage[] {
  const first = messages.findIndex(message => BigInt(message.offset) >= offset)
  return first < 0 ? [] : messages.slice(first)
}
