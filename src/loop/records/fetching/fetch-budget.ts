import type { Service } from '../service'
import type { FetchBuffer } from './fetch-buffer'

/** A partition is prefetched until this part of a batch is in its buffer. No backlog is fetched with less room. */
const nearlyFull = 0.8
/** The part of `maxBytes` that backlogs leave free, if the broker has partitions that go first. */
const spared = 1 / 16

/** What decides whether a partition is fetched. */
export interface Candidate {
  readonly buffer: Pick<FetchBuffer, 'bytes' | 'waitingBytes' | 'isEmpty' | 'hasBacklog' | 'mayHaveBacklog' | 'keepsUp'>
  /** Whether its handler will probably leave some of the records, so that fetching ahead would be in vain. */
  readonly resolvesInPart: boolean
  readonly needsWholeBatch: boolean
  readonly isRepeated: boolean
  /** A `wanted` one is fetched if there is room, and a `starting` one will be once its offset has been looked up. */
  readonly standing: 'wanted' | 'starting' | 'starting at earliest' | 'held'
  /** Whether the Fetch that is under way asks for its next records. */
  readonly isInFlight: boolean
  /** Whether it goes before the backlogs, although it may have one too. */
  readonly isUrgent: boolean
}

/** The partitions of one broker, and the figures that decide how much more may be fetched from that broker. */
export interface Load<State> {
  readonly limits: Pick<Service, 'fetch' | 'maxBytesPerPartition' | 'concurrency'>
  /** All but the quiet ones. */
  readonly partitions: readonly State[]
  readonly hasQuiet: boolean
  /** The Fetch that is under way, if any: the most that it can return, and how many backlogs it asks for. */
  readonly inFlight: { readonly maxBytes: number; readonly backlogs: number }
  /** The size of the broker's record batches, as far as it is known. */
  readonly recordBatchBytes: number
  readonly idleWorkers: number
}

export interface Budget<State> {
  readonly wanted: readonly State[]
  readonly fetchable: readonly State[]
  /** Whether there is room for the records of quiet partitions. There is if any partition is `fetchable`. */
  readonly takesQuiet: boolean
  /** Whether the buffers have no room for prefetching a backlog. */
  readonly isFull: boolean
  readonly maxBytes: number
  /** The limit for each partition that may have a backlog. */
  readonly batchBytes: number
}

/**
 * Decides what the next Fetch may ask for. A broker's buffers and the Fetch requests under way have at most twice
 * `maxBytes` together. Only a record batch that is larger than the room can exceed that, as a broker always returns one.
 */
export function fetchBudget<State extends Candidate>(load: Load<State>): Budget<State> {
  const { limits, partitions: states, hasQuiet, inFlight, recordBatchBytes, idleWorkers } = load
  const { fetch, maxBytesPerPartition, concurrency } = limits
  const wanted = states.filter(({ standing }) => standing === 'wanted')
  const limit = Math.max(1, fetch.maxBytes)
  const bytesOf = (some: readonly State[]) => some.reduce((sum, { buffer }) => sum + buffer.bytes, 0)
  const buffered = bytesOf(states)
  const goesFirst = (state: State) => !state.buffer.mayHaveBacklog || state.isUrgent
  const first = states.filter(state => state.buffer.keepsUp || goesFirst(state))

  // With many workers, smaller batches feed them all. A share is rounded up to whole record batches, or the workers would
  // get less than `maxBytes` together. A broker even passes over a partition whose limit is below its next one.
  const fedAtOnce = Math.min(concurrency, states.filter(({ buffer }) => buffer.mayHaveBacklog).length)
  const share = Math.ceil(limit / fedAtOnce / (recordBatchBytes || 1)) * (recordBatchBytes || 1)
  const isShared = fedAtOnce > 1 && !states.some(({ needsWholeBatch }) => needsWholeBatch)
  const batchBytes = isShared ? Math.min(maxBytesPerPartition, share) : maxBytesPerPartition
  const unit = Math.max(Math.min(batchBytes, limit), recordBatchBytes, 1)
  const expected =
    inFlight.backlogs && Math.max(Math.min(inFlight.maxBytes, inFlight.backlogs * unit), recordBatchBytes)
  const reserved = Math.max(inFlight.maxBytes, expected)
  const room = Math.min(limit, 2 * limit - buffered - reserved)
  const leftFree = Math.max(reserved, hasQuiet || first.length > 0 ? Math.floor(spared * limit) : 0)
  const backlogRoom = Math.min(limit, 2 * limit - buffered - leftFree)
  const fitsBacklog = backlogRoom >= Math.max(nearlyFull * Math.min(unit, limit), Math.min(recordBatchBytes, limit))
  const isFull = buffered + expected >= limit || !fitsBacklog
  const budget = (fetchable: readonly State[], maxBytes: number): Budget<State> => ({
    wanted,
    fetchable: maxBytes > 0 ? fetchable : [],
    takesQuiet: maxBytes > 0,
    isFull,
    maxBytes: Math.min(maxBytes, fetch.maxBytes),
    batchBytes,
  })

  const withRoom = wanted.filter(
    ({ buffer, resolvesInPart }) =>
      buffer.isEmpty || (!resolvesInPart && buffer.waitingBytes < nearlyFull * batchBytes),
  )
  const empty = wanted.filter(({ buffer }) => buffer.isEmpty)
  // Partitions that go first must not keep the buffers full for ever, while a backlog has nothing in them.
  const firstRoom = bytesOf(first) >= limit / 2 && !empty.every(goesFirst) ? 0 : room
  // These get a Fetch without the backlogs, which could fill the response again.
  const overdue = firstRoom > 0 ? withRoom.filter(state => goesFirst(state) && state.buffer.mayHaveBacklog).length : 0
  if (fitsBacklog && overdue === 0) {
    // Room for a part of a batch would only make a small one.
    const wholeBatches = backlogRoom < limit && backlogRoom > unit ? backlogRoom - (backlogRoom % unit) : backlogRoom
    if (!isFull) return budget(withRoom, wholeBatches)
    // The records are in so few partitions that some workers have nothing to do. Each of them gets a batch.
    const unfed = Math.min(idleWorkers, concurrency - states.filter(({ buffer }) => !buffer.isEmpty).length)
    if (unfed > 0) return budget(empty, Math.min(wholeBatches, unfed * unit))
  }
  return budget(withRoom.filter(goesFirst), Math.min(firstRoom, Math.max(1, overdue) * unit))
}
