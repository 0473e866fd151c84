import { now } from '../../support/timing'
import type { Partition } from '../group/partitions'
import type { Obstacle, Retry } from '../records/handling/obstacles'

/**
 * Measures the stall of a partition whose handler or `onPartitionsAssigned` keeps throwing.
 *
 * Only a retry can show whether the cause of the error is gone, and in a backlog that retry can take minutes to come or
 * to end. So the stall stands still while the retry makes progress, or waits for handlers that do, and it catches up if
 * the retry fails too. The stall never gets shorter, because an alert would flap. So an alert lasts until the
 * partition's turn in a backlog, or until a replay has passed the failing record.
 */
export class FailingPartition {
  /** The length that the stall had reached at the last update. */
  private reachedMs = 0
  /** The time from which the stall grows beyond `reachedMs`, by `now()`. */
  private growsFrom: number

  /**
   * @param position the `Retry.position` at which the partition fails
   * @param since when the stall began, by `now()`
   * @param cause the latest obstacle that had an error. It is kept here, because a restart forgets the error.
   */
  constructor(
    private readonly position: bigint,
    private readonly since: number,
    public partition: Partition,
    public cause: Obstacle,
  ) {
    this.growsFrom = since
  }

  get ms(): number {
    return Math.max(this.reachedMs, now() - this.growsFrom)
  }

  /** Whether the failing record is passed. Handling the records before it again, as after a restart, is not enough. */
  isPassedBy({ position }: Retry): boolean {
    return position > this.position
  }

  update(partition: Partition, { failedAt, workedAt }: Retry, obstacle: Obstacle | undefined): void {
    this.partition = partition
    if (obstacle?.error !== undefined) this.cause = obstacle
    if (failedAt !== null) this.catchUp(failedAt)
    if (workedAt === null) this.grow()
    else this.standStill(workedAt)
  }

  /** Lets the stall grow from its present length. */
  grow(): void {
    this.growsFrom = now() - this.ms
  }

  /** Keeps the stall at its present length, until the handlers have been silent for longer than that. */
  private standStill(workedAt: number): void {
    this.reachedMs = this.ms
    this.growsFrom = Math.max(this.growsFrom, workedAt)
  }

  /** Counts all the time up to the latest error, including the time in which the stall stood still. */
  private catchUp(failedAt: number): void {
    this.reachedMs = Math.max(this.reachedMs, failedAt - this.since)
  }
}
