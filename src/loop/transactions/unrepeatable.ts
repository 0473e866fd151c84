/** A transaction's offsets, by the partition's name. */
export type SentOffsets = ReadonlyMap<string, bigint>

type Cause = 'no-commit' | 'committed' | 'replay'

/**
 * The records that a consumer has handled, and that a partition's next owner would not get. A refused transaction would
 * lose them. This outlasts the partition and the run, because a transaction can.
 */
export class Unrepeatable {
  /** By partition, the offset that a transaction has to commit before all later records would come again. */
  private readonly marks = new Map<string, Readonly<{ cause: Cause; end: bigint }>>()
  /**
   * Whether records were committed outside a transaction since the last one. The next may have them without naming their
   * partition, because they need no offset any more.
   */
  private hasCommittedSince = false

  /** The partition has no commit, so its next owner would start at its end. */
  startsAtEnd(name: string): void {
    this.mark(name, 'no-commit', 0n)
  }

  /** A commit outside a transaction covers the records before `end`, which no transaction has covered. */
  committed(name: string, end: bigint): void {
    this.mark(name, 'committed', end)
    this.hasCommittedSince = true
  }

  /** The service has gone back to `position`, before the group's offset. */
  replays(name: string, position: bigint): void {
    this.mark(name, 'replay', position)
  }

  transactionCommitted(offsets: SentOffsets): void {
    this.hasCommittedSince = false
    for (const [name, offset] of offsets) if (offset >= (this.marks.get(name)?.end ?? 0n)) this.marks.delete(name)
  }

  /** Why a transaction with these offsets may have a record that would not come again; undefined if it has none. */
  causeIn(offsets: SentOffsets): Cause | undefined {
    for (const name of offsets.keys()) if (this.marks.has(name)) return this.marks.get(name)!.cause
    return this.hasCommittedSince ? 'committed' : undefined
  }

  private mark(name: string, cause: Cause, end: bigint): void {
    if (end >= (this.marks.get(name)?.end ?? 0n)) this.marks.set(name, { cause, end })
  }
}
