import type { Round } from '../../report/reporter'
import type { MemberLoad } from '../load/load-reports'
import type { Partition } from './partitions'

/** What the member needs from the code that consumes its partitions, which is in `src/loop/records/`. */
export interface PartitionConsumer {
  /** Called after each round with the new partitions, if any. They may be consumed once their `phase` is `active`. */
  assigned(partitions: readonly Partition[]): void
  /** Called when the `phase` of some partitions has changed, so that the consume loop starts or stops reading them. */
  phasesChanged(): void
  /** Whether a handler is running for this partition. `Membership.changed` is notified whenever a handler returns. */
  isBusy(partition: Partition): boolean
  /**
   * Until when, by `now()`, the partition should not move, because the offset at which the group starts to read it is
   * not settled. `Membership.changed` is notified when that time has become earlier.
   */
  staysUntil(partition: Partition): number
  /**
   * Waits until all pending commits of these revoked partitions have ended. With `autoCommit`, it first commits the
   * offsets that their handlers have resolved. Never rejects.
   */
  flush(partitions: readonly Partition[]): Promise<void>
  /**
   * Counts an error of `onPartitionsAssigned` like an error of the partition's handler. Resolves when the next attempt
   * is due, or when the partition is gone. If the retries are used up, the consumer crashes.
   */
  backOff(partition: Partition, error: unknown): Promise<void>
  /** Whether a handler has made no progress for so long that the member must leave (see `maxPollIntervalMs`). */
  isStuck(): boolean
  /** Whether the handler has thrown twice in a row for some partition, and has not succeeded with it since. */
  keepsFailing(): boolean
  loads(): MemberLoad
}

/** Receives the events of a member. `src/loop/run/run.ts` turns them into kafkajs' events, such as GROUP_JOIN. */
export interface MemberListener {
  /** Called just before a JoinGroup is sent. `reason` says why the member joins, in words for the log. */
  joining(reason: string): void
  /** Called after each round. `assignedTopics` includes topics the member was assigned but did not subscribe to. */
  joined(round: Round, assignedTopics: readonly string[]): void
  /** Called just before revoked partitions are given up. The member waits for a commit that the listener starts. */
  releasing(): Promise<void>
  /** Called when the coordinator has acknowledged a heartbeat, even with the response REBALANCE_IN_PROGRESS. */
  heartbeat(): void
  failed(error: unknown): void
}
