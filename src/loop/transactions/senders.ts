// The package sees a transaction's offsets, but neither its records nor the code that sends them. This file infers both.
import type { Round } from '../../report/reporter'
import type { Commits } from '../records/commits/commits'
import { min, noOffset } from '../records/commits/committed-offset'
import type { RunState, Turn } from '../records/state'
import type { SentOffsets } from './unrepeatable'

/** A running consumer, as the fence sees it. */
export interface Consumer {
  readonly run: RunState
  readonly commits: Pick<Commits, 'committedOffset' | 'refreshed'>
  readonly hasOnPartitionsLost: boolean
  /** The consumer's last round before the latest drop-out during which a transaction was refused. */
  refusedAfter?: Round | null
}

/** Whose records a transaction has. `call` is missing if no handler call has them, as when a timer flushes a buffer. */
export interface Sender {
  readonly consumer: Consumer
  readonly call?: Turn | undefined
}

/** Finds the sender among the consumers of one group. A transaction without a sender goes out as with kafkajs. */
export function senderOf(consumers: readonly Consumer[], offsets: SentOffsets, topics: string[]): Sender | undefined {
  const callers = consumers.flatMap(consumer => {
    const calls = [...consumer.run.turns.values()].filter(call => hasOffsetOf(consumer, call, offsets))
    return calls.length > 0 ? { consumer, call: calls.find(({ isLate }) => isLate) ?? calls[0] } : []
  })
  // If two consumers of the process have calls with these records, the partition's owner has to get through.
  if (callers.length > 0) return callers.find(({ call }) => !call!.isLate) ?? callers[0]
  const readers = consumers.filter(each => fencesBuffer(each) && topics.every(t => each.run.service.topics.includes(t)))
  const consumer =
    readers.find(({ run }) => [...offsets.keys()].some(name => run.partitions.has(name))) ??
    readers.find(({ run }) => run.membership.wasLost)
  return consumer && { consumer }
}

/**
 * The offset at which the call began covers only earlier records, as when a timer flushes them. It counts if there is at
 * most one such record, because some services forget to add 1 to the offset of their own.
 */
function hasOffsetOf(consumer: Consumer, call: Turn, offsets: SentOffsets): boolean {
  const [from, offset] = [call.state.committed.lastCallFrom, offsets.get(call.state.name)]
  if (from === null || offset === undefined) return false
  return offset > from || (offset === from && from - (committedOf(consumer, call).offsetOrInitial ?? noOffset) <= 1n)
}

/** Whether another transaction has sent the call's offset already, such as another worker's, or an earlier one of its own. */
export function isCoveredAlready({ consumer, call }: Sender, offsets: SentOffsets): boolean {
  return call !== undefined && offsets.get(call.state.name)! <= (committedOf(consumer, call).offset ?? noOffset)
}

/** An offset that was sent since the partition was lost belongs to its next owner, which may be in this process. */
const committedOf = ({ commits }: Consumer, { state, isLate }: Turn) =>
  isLate ? state.committed : commits.refreshed(state)

/**
 * Whether the consumer's transactions outside a handler call are fenced. With `onPartitionsLost`, a service can empty
 * its buffer. Without it, a timer's flush can still be refused, if it has an offset of a late call. The service may have
 * dropped those records, so the call's remaining ones must not be committed before the partition has a new owner.
 */
function fencesBuffer({ run: { membership }, hasOnPartitionsLost, refusedAfter }: Consumer): boolean {
  return membership.lastRound !== null && (hasOnPartitionsLost || refusedAfter === membership.lastRound)
}

/**
 * Whether the transaction may have records of a partition that this consumer owns, which it would not deliver again.
 *
 * @param earlier the offsets of the transaction's earlier `sendOffsets()`, which already count as committed
 * @param sender the handler call that sends it, if any
 */
export function mayHaveOwnedRecords(
  { run, commits }: Consumer,
  offsets: SentOffsets,
  earlier: SentOffsets,
  sender?: Turn,
): boolean {
  if (run.membership.failure) return false
  return [...run.partitions.values()].some(state => {
    const { deliveredTo, deliveredBefore, lastCallFrom } = state.committed
    if (deliveredTo === null) return false
    if (earlier.has(state.name)) return true
    // A running call has a transaction of its own for its records, unless this one names its partition or is for all.
    const isOthers = run.turns.has(state.name) && !offsets.has(state.name) && !sender?.commitsForAll
    return (isOthers ? min(deliveredBefore ?? noOffset, lastCallFrom!) : deliveredTo) > commits.committedOffset(state)
  })
}
