/**
 * The ledger is a test's account of which records were produced, and which member handled each record at what time. Times are
 * milliseconds of `now()` in wait.ts. The ledger's checks need no request to a broker, so they can be used while a group
 * runs. chaos/checker.ts has stricter checks, which read __consumer_offsets afterwards.
 */
import { now, until } from './wait'

export interface CommitEvent {
  at: number
  generation: number
  topics: { topic: string; partitions: { partition: string | number; offset: string }[] }[]
}

export interface RecordAt {
  topic: string
  partition: number
  offset: number
}

/** One call of a member's record handler. `start` and `end` are times in ms; `end` is missing until the call has returned. */
export interface Handling extends RecordAt {
  member: string
  start: number
  end?: number
}

export const partitionKey = ({ topic, partition }: { topic: string; partition: number }): string =>
  `${topic}-${partition}`

/** Maps each topic to partition ids, such as `{ orders: [0, 3] }`. */
export type Assignment = Record<string, number[]>

export const partitionKeys = (assignment: Record<string, readonly number[]>): string[] =>
  Object.keys(assignment)
    .flatMap(topic => assignment[topic]!.map(partition => partitionKey({ topic, partition })))
    .sort()

export const recordKey = (record: RecordAt): string => `${partitionKey(record)}@${record.offset}`

export class Ledger {
  readonly handlings: Handling[] = []
  /** The handler calls that have returned, grouped by record. The keys come from `recordKey`, such as "orders-3@17". */
  readonly finished = new Map<string, Handling[]>()
  private readonly joins = new Map<string, number[]>()
  private readonly deaths = new Map<string, number>()
  private readonly resumes: { member: string; at: number }[] = []
  private readonly commits: { at: number; key: string; offset: number }[] = []

  /** @param acked the records that the broker has acknowledged, by `recordKey`. Ledgers of several groups can share it. */
  constructor(readonly acked = new Map<string, RecordAt & { at: number }>()) {}

  acknowledged(record: RecordAt, at = now()): void {
    this.acked.set(recordKey(record), { ...record, at })
  }

  /** Notes that a member's handler has started on a record. Pass the returned call to `ended()` when the handler returns. */
  started(member: string, { topic, partition, offset }: RecordAt, start: number): Handling {
    const call = { member, topic, partition, offset, start }
    this.handlings.push(call)
    return call
  }

  ended(call: Handling, end: number): void {
    call.end = end
    this.finished.set(recordKey(call), [...(this.finished.get(recordKey(call)) ?? []), call])
  }

  joined(member: string, at: number): void {
    this.joins.set(member, [...(this.joins.get(member) ?? []), at])
  }

  committed({ at, topics }: CommitEvent): void {
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions)
        this.commits.push({ at, key: partitionKey({ topic, partition: Number(partition) }), offset: Number(offset) })
  }

  /** Notes when a member's process ended. A killed member is reported at the kill and at its exit; the first time is kept. */
  died(member: string, at: number): void {
    if (!this.deaths.has(member)) this.deaths.set(member, at)
  }

  /** Notes when a member's process was continued with SIGCONT, so that `overlaps()` can ignore the call that SIGSTOP had frozen. */
  resumed(member: string, at: number): void {
    this.resumes.push({ member, at })
  }

  /** How many records have been produced, counting only those that the broker has acknowledged. */
  get produced(): number {
    return this.acked.size
  }

  /** Returns the keys ("orders-3@17") of the produced records that no handler has finished yet. */
  missing(): string[] {
    return [...this.acked.keys()].filter(key => !this.finished.has(key))
  }

  /** Waits until every produced record has been handled. After the timeout it throws an error that lists unhandled records. */
  async nothingLost(timeoutMs = 180_000): Promise<void> {
    await until('that every produced record is handled', () => this.missing().length === 0, {
      timeoutMs,
      explain: () => `Not handled: ${this.missing().slice(0, 20)}`,
    })
  }

  /** Returns one list for each record that was handled more than once: the record's handler calls, earliest first. */
  duplicates(): Handling[][] {
    const again = [...this.finished.values()].filter(handlings => handlings.length > 1)
    return again.map(handlings => [...handlings].sort((a, b) => a.start - b.start))
  }

  /** Returns the records that a member handled again, although they had been committed before that member last joined. */
  needlessDuplicates(): { record: string; by: string }[] {
    return this.duplicates().flatMap(([, ...later]) =>
      later.flatMap(handling => {
        const joined = (this.joins.get(handling.member) ?? []).filter(at => at <= handling.start).at(-1) ?? 0
        const key = partitionKey(handling)
        const covered = this.commits.some(
          commit => commit.key === key && commit.offset > handling.offset && commit.at < joined,
        )
        return covered ? [{ record: recordKey(handling), by: handling.member }] : []
      }),
    )
  }

  /**
   * Returns the pairs of handler calls that ran at the same time on one partition. A call whose process was frozen with
   * SIGSTOP is ignored: its partition may have moved meanwhile, and no client can stop the call from continuing afterwards.
   */
  overlaps(): { first: Handling; second: Handling }[] {
    const overlaps = []
    const endsLast = new Map<string, Handling>()
    for (const second of this.handlings.filter(call => !this.wasFrozen(call)).sort((a, b) => a.start - b.start)) {
      const first = endsLast.get(partitionKey(second))
      if (first && this.endOf(first) > second.start) overlaps.push({ first, second })
      if (!first || this.endOf(second) > this.endOf(first)) endsLast.set(partitionKey(second), second)
    }
    return overlaps
  }

  private wasFrozen(handling: Handling): boolean {
    return this.resumes.some(
      ({ member, at }) => member === handling.member && handling.start < at && this.endOf(handling) > at,
    )
  }

  private endOf({ end, member }: Handling): number {
    return end ?? this.deaths.get(member) ?? Number.POSITIVE_INFINITY
  }
}
