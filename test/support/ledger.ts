/**
 * The ledger is a test's account of which records were produced, and which member handled each one when. Times are
 * milliseconds of `now()` in wait.ts. checker.ts judges it by what the members report, without a request to a broker.
 */
import { check, type Violation } from './checker'
import { type Handling, type LogEntry, partitionKey, type RecordAt, recordKey } from './history'
import { until } from './wait'

export { type Handling, partitionKey, type RecordAt, recordKey }

/** The error allowed when times of different processes are compared. */
export const toleranceMs = 100

/** Maps each topic to partition ids, such as `{ orders: [0, 3] }`. */
export type Assignment = Record<string, number[]>

export const partitionKeys = (assignment: Record<string, readonly number[]>): string[] =>
  Object.keys(assignment)
    .flatMap(topic => assignment[topic]!.map(partition => partitionKey({ topic, partition })))
    .sort()

export class Ledger {
  readonly handlings: Handling[] = []
  /** The handler calls that have returned, grouped by record. The keys come from `recordKey`, such as "orders-3@17". */
  readonly finished = new Map<string, Handling[]>()
  private readonly log: LogEntry[] = []
  private generation = 0

  /** @param acked the records that the broker acknowledged, by `recordKey`. Ledgers of several groups can share it. */
  constructor(readonly acked = new Map<string, RecordAt & { at: number }>()) {}

  /** Notes that a member's handler starts on a record. Pass the returned call to `ended()` when it returns. */
  started(member: string, { topic, partition, offset }: RecordAt, start: number): Handling {
    const call = { member, topic, partition, offset, start }
    this.handlings.push(call)
    return call
  }

  ended(call: Handling, end: number): void {
    call.end = end
    this.finished.set(recordKey(call), [...(this.finished.get(recordKey(call)) ?? []), call])
  }

  joined(member: string, assignment: Assignment, at: number): void {
    this.log.push({ type: 'assigned', member, partitions: partitionKeys(assignment), at })
  }

  committed(member: string, generation: number, offsets: RecordAt[], at: number): void {
    // A member that was frozen reports its last commit long after it was stored.
    if (generation < this.generation) return
    this.generation = generation
    for (const offset of offsets) this.log.push({ type: 'commit', member, ...offset, at })
  }

  /** Notes that a member was killed or frozen, has crashed, or has found out that it has lost its partitions. */
  expelled(member: string): void {
    // When the session has ended is not known, only that it was after the member's latest join.
    const joined = this.log.findLast(entry => entry.type === 'assigned' && entry.member === member)
    if (joined) this.log.push({ type: 'expelled', member, at: joined.at })
  }

  /** How many records have been produced, counting only those that the broker has acknowledged. */
  get produced(): number {
    return this.acked.size
  }

  /** Returns the keys ("orders-3@17") of the produced records that no handler has finished yet. */
  missing(): string[] {
    return [...this.acked.keys()].filter(key => !this.finished.has(key))
  }

  /** Waits until every produced record has been handled. On timeout it throws an error that lists unhandled records. */
  async nothingLost(timeoutMs = 180_000): Promise<void> {
    await until('that every produced record is handled', () => this.missing().length === 0, {
      timeoutMs,
      explain: () => `Not handled: ${this.missing().slice(0, 20)}`,
    })
  }

  /** Returns one list for each record that was handled more than once: the record's handler calls. */
  duplicates(): Handling[][] {
    return [...this.finished.values()].filter(handlings => handlings.length > 1)
  }

  /** Returns what checker.ts finds. See `History` for the parameter. */
  violations(mayLeaveUncommitted = (_member: string) => false): Violation[] {
    const { acked, handlings, log } = this
    return check({ acknowledged: [...acked.values()], handlings, log, mayLeaveUncommitted, toleranceMs })
  }
}
