import type { PlanReport, RejectedClaims } from '../planner/types'
import type { PartitionsByTopic } from './topics'

/** The protocol name of kafkajs' own assigner. A group uses it as long as one member runs stock kafkajs. */
export const stockName = 'RoundRobinAssigner'

/** Who computed the assignment, from this member's point of view. */
export type Role =
  | 'leader'
  | 'follower'
  /** The broker assigned, because a member of the new consumer protocol (KIP-848) is in the group. */
  | 'broker-assigned'

/** One round of a rebalance as one member saw it. Log lines, metrics and `onRebalance` all use this value. */
export interface RebalanceReport {
  readonly groupId: string
  readonly memberId: string
  readonly generation: number
  /** The protocol name that the broker chose. It may belong to another assigner. */
  readonly strategy: string
  readonly protocol: 'eager' | 'cooperative'
  readonly role: Role
  /** Human-readable reason why the member joined or rejoined. */
  readonly reason: string
  /** Milliseconds from this round's JoinGroup request to its SyncGroup response, excluding callbacks. */
  readonly durationMs: number
  readonly phasesMs: {
    /** Time waiting for the JoinGroup response, which comes when all members have joined. */
    readonly join: number
    /** Time computing the plan; 0 unless this member is the leader. */
    readonly plan: number
    /** Time waiting for the SyncGroup response, which comes when the leader has sent the plan. */
    readonly sync: number
    /** Time in `onPartitionsRevoked` or `onPartitionsLost`. */
    readonly revoke: number
    /** Time in `onPartitionsAssigned`. */
    readonly assign: number
  }
  /** This member's partitions after the round. */
  readonly assigned: PartitionsByTopic
  /** Partitions that are new to this member. After a lost membership, all assigned partitions. */
  readonly gained: PartitionsByTopic
  /** Partitions that this member no longer has. After a lost membership, all its previous partitions. */
  readonly gaveUp: PartitionsByTopic
  /** True if the member lost its previous partitions without a chance to commit. */
  readonly lostMembership: boolean
  /** The report on the whole group's plan. Null except on the leader. */
  readonly plan: GroupPlanReport | null
  /** Totals over all rounds of the rebalance. Null except on the leader in the last round. */
  readonly finished: FinishedRebalance | null
}

/** What a rebalance did to the group, over all of its rounds: a cooperative one may take several. */
export interface FinishedRebalance {
  readonly rounds: number
  /** Human-readable cause of the rebalance, other than members joining or leaving. */
  readonly reason: string
  /** Ids of the members that joined, and of those that left. */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** The number of partitions that changed owner. A partition's first assignment does not count. */
  readonly moved: number
  readonly kept: number
  /** The fewest moves that could have reached the same balance. */
  readonly minimumMoves: number
  /**
   * Upper bound in ms on how long the moved partitions were not consumed, assuming that departed members shut down
   * cleanly. Null if nothing moved or this leader cannot tell.
   */
  readonly noReaderMs: number | null
  /** Like `noReaderMs`, but assuming that a member was killed and timed out. The leader cannot tell which case applies. */
  readonly noReaderMsIfKilled: number | null
  /** Rejected claims of all rounds. A later round may no longer see a claim that an earlier one rejected. */
  readonly rejectedClaims: readonly RejectedClaims[]
  readonly fallback: boolean
}

/** The planner's report, plus the changes that the leader saw since its previous plan. */
export interface GroupPlanReport extends PlanReport {
  /** Milliseconds from decoding subscriptions to encoding assignments, including the topic metadata request. */
  readonly planMs: number
  /** True if planning failed and a plain round robin over the subscriptions was sent instead. */
  readonly fallback: boolean
  /** Members whose metadata could not be read, in full or in part. */
  readonly unreadableMembers: readonly UnreadableMember[]
  /**
   * Members that were not in this leader's previous plan. This list and the next five are empty in a leader's first
   * plan, except that `left` may name the former leader.
   */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** Members whose subscription changed since the previous plan. */
  readonly resubscribed: readonly string[]
  /** Existing, subscribed topics that were not in the previous plan. */
  readonly topicsAppeared: readonly string[]
  /** Topics that gained partitions since the previous plan. */
  readonly topicsGrown: readonly string[]
  /** Topics of the previous plan that were deleted or have no subscriber any more. */
  readonly topicsVanished: readonly string[]
  /** Partitions of topics that appeared or grew; 0 at the first plan. */
  readonly newPartitions: number
}

/** A member whose metadata could not be read, in full or in part. */
export interface UnreadableMember {
  readonly memberId: string
  readonly reason: string
  /** True if the member's topics could be decoded. It then gets partitions, but its claims are ignored. */
  readonly topicsKnown: boolean
}

/** The labels on every metric. Member ids are left out: they change with each start, so cardinality is unbounded. */
export interface ConsumerLabels {
  readonly group_id: string
  readonly client_id: string
}

/**
 * The interface of the assignors' `metrics` option. `prometheusMetrics` in the `./metrics` entry point implements it
 * for prom-client.
 *
 * `consumer` is an opaque key that distinguishes consumers with the same labels. Store it only in a WeakMap.
 */
export interface RebalanceMetrics {
  rebalanced(consumer: object, labels: ConsumerLabels, report: RebalanceReport): void
  /** The consumer lost its membership, left the group or ended: it has no partitions any more. */
  ended(consumer: object, labels: ConsumerLabels): void
  callbackFailed(labels: ConsumerLabels, callback: string): void
  /** The consumer has logged a warning about a rebalance storm. */
  stormed(labels: ConsumerLabels): void
}
