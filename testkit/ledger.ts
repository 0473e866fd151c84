/**
 * Records who handled each record and when, on the clock `now`. Its checks need only the members' reports, so tests
 * and benchmarks can use them while a group runs. chaos/checker.ts compares the calls with the brokers' log instead.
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

/** One call of a handler; `end` is missing while it runs. */
export interface Handling extends RecordAt {
  member: string
  start: number
  end?: number
}

export const partitionKey = ({ topic, partition }: { topic: string; partition: number }): string =>
  `${topic}-${partition}`

/** Partition ids by topic. */
export type Assignment = Record<string, number[]>

export const partitionKeys = (assignment: Record<string, readonly number[]>): string[] =>
  Object.keys(assignment)
    .flatMap(topic => assignment[topic]!.map(partition => partitionKey({ topic, partition })))
    .sort()

export const recordKey = (record: RecordAt): string => `${partitionKey(record)}@${record.offset}`

export class Ledger {
  readonly handlings: Handling[] = []
  /** The calls that have ended, by `recordKey`. */
  readonly finished = new Map<string, Handling[]>()
  private readonly joins = new Map<string, number[]>()
  private readonly deaths = new Map<string, number>()
  private readonly resumes: { member: string; at: number }[] = []
  private readonly commits: { at: number; key: string; offset: number }[] = []

  /** @param acked the records that the broker has acknowledged, and when, by `recordKey`. Groups can share them. */
  constructor(readonly acked = new Map<string, RecordAt & { at: number }>()) {}

  acknowledged(record: RecordAt, at = now()): void {
    this.acked.set(recordKey(record), { ...record, at })
  }

  /** Notes the start of a call, and returns the call for `ended`. */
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

  /** Notes a member's death. A killed member is reported at the kill and again at its exit; only the first time is kept. */
  died(member: string, at: number): void {
    if (!this.deaths.has(member)) this.deaths.set(member, at)
  }

  /** Notes that a frozen process continues. */
  resumed(member: string, at: number): void {
    this.resumes.push({ member, at })
  }

  /** How many records the broker has acknowledged. */
  get produced(): number {
    return this.acked.size
  }

  /** Acknowledged records that no handler has finished yet. */
  missing(): string[] {
    return [...this.acked.keys()].filter(key => !this.finished.has(key))
  }

  /** Waits until every acknowledged record has been handled; fails with those that are not. */
  async nothingLost(timeoutMs = 180_000): Promise<void> {
    await until('that every produced record is handled', () => this.missing().length === 0, {
      timeoutMs,
      explain: () => `Not handled: ${this.missing().slice(0, 20)}`,
    })
  }

  /** Records handled more than once, each with all its handlings in the order of their starts. */
  duplicates(): Handling[][] {
    const again = [...this.finished.values()].filter(handlings => handlings.length > 1)
    return again.map(handlings => [...handlings].sort((a, b) => a.start - b.start))
  }

  /** Duplicates that at-least-once delivery does not excuse: the record was committed before the member joined. */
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
   * Pairs of handler calls that ran at once on one partition. A call during which its process was frozen does not
   * count, because no client can prevent it from continuing.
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
