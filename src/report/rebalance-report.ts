import type { PartitionsByTopic } from '../planner/partition-lists'
import type { PlanReport, RejectedClaims } from '../planner/types'

/** Who computed the assignment: this member (`leader`), another member (`follower`), or the broker. */
export type Role =
  | 'leader'
  | 'follower'
  /** The broker computed the assignment, because a member of the group uses the new consumer protocol (KIP-848). */
  | 'broker-assigned'

/**
 * A consumer's part in a hand-over:
 * - `waiting`: the consumer is new, and waits for a member with another version to stop;
 * - `warming-up`: its `onWarmUp` is running;
 * - `leaving`: your application has called `handOver()`.
 */
export type HandOverState = 'waiting' | 'warming-up' | 'leaving'

/**
 * What a new member was waiting for when a hand-over timed out: for a member with another version to stop
 * (`predecessor`), or for `onWarmUp` to finish (`warm-up`).
 */
export type HandOverWait = 'predecessor' | 'warm-up'

/**
 * One rebalance as one member saw it. `onRebalance` receives this report, and log lines and metrics are made from it.
 *
 * A cooperative rebalance can take several *rounds*, each with one JoinGroup and one SyncGroup request: partitions are
 * revoked after one round, and assigned to their new owner in the next. There is one report for each round.
 */
export interface RebalanceReport {
  readonly groupId: string
  readonly memberId: string
  readonly generation: number
  /** The strategy that the broker chose for the group. It is `RoundRobinAssigner` if the members share no other. */
  readonly strategy: string
  readonly protocol: 'eager' | 'cooperative'
  readonly role: Role
  /** Human-readable reason why the member joined or rejoined. */
  readonly reason: string
  /** Milliseconds from this round's JoinGroup request to its SyncGroup response, excluding callbacks. */
  readonly durationMs: number
  readonly phasesMs: {
    /** Milliseconds spent waiting for the JoinGroup response, which comes when all members have joined. */
    readonly join: number
    /** Milliseconds spent computing the group's assignment. It is 0 unless this member is the leader. */
    readonly plan: number
    /** Milliseconds spent waiting for the SyncGroup response, which comes when the leader has sent the assignment. */
    readonly sync: number
    /** Milliseconds spent in the callbacks `onPartitionsRevoked` and `onPartitionsLost` since the previous report. */
    readonly revoke: number
    /** Milliseconds spent in the callback `onPartitionsAssigned` since the previous report. */
    readonly assign: number
  }
  /** This member's partitions after the round. */
  readonly assigned: PartitionsByTopic
  /** The partitions that are new to this member. If `lostMembership` is true, all its partitions count as new. */
  readonly gained: PartitionsByTopic
  /** The partitions this member no longer has. If `lostMembership` is true, these are all its previous partitions. */
  readonly revoked: PartitionsByTopic
  /** Whether the member dropped out of the group since the last round, losing partitions with no chance to commit. */
  readonly lostMembership: boolean
  /**
   * The number of partition moves that this member counts for the metrics: the partitions that it has gained from other
   * members. The leader adds `plan.ownerChangesCountedByLeader`. Add the values of all members and all reports to get
   * the moves of the group.
   */
  readonly countedMoves: number
  /** Details of the assignment of the whole group. Null unless this member is the leader. */
  readonly plan: GroupPlanReport | null
  /**
   * What has moved, and why. Set only on the leader, and only if this round has moved partitions or ended a rebalance.
   * Otherwise null.
   */
  readonly finished: FinishedRebalance | null
}

/** The partition moves of one round as the leader saw them, and their causes since the rebalance began. */
export interface FinishedRebalance {
  /** How many rounds of the rebalance this member has led. */
  readonly rounds: number
  /** The cause as text, like `topics grew: orders`. Members that joined or left are in `joined` and `left` instead. */
  readonly reason: string
  /** Ids of the members that joined. `left` has the ids of those that left. */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** Ids of the members that gave partitions to a successor after they had called `handOver()`. */
  readonly handedOver: readonly string[]
  /** The number of partitions that got a new owner in this round. A partition's first assignment does not count. */
  readonly moved: number
  /** The number of partitions that have stayed with their owner. */
  readonly kept: number
  /**
   * The lowest `moved` with which any assignment could have balanced the group equally well. It shows what `range` and
   * `roundrobin` move needlessly. The sticky strategies take it from their own plan, so it is no check of those.
   */
  readonly minimumMoves: number
  /** With `weights: 'measured'`, the partitions for whose load the weights have changed, the one that was off most first. */
  readonly loadChanged: readonly string[]
  /** By the `weights`, the heaviest member's load as a multiple of the mean, once the rebalance has ended. */
  readonly loadRatio?: number
  /**
   * Milliseconds from the leader's JoinGroup request to the end of this round. If an earlier round revoked the moved
   * partitions, the time counts from the JoinGroup request of that round.
   *
   * Null if the leader cannot know when the rebalance began: if the leader rebalances eagerly, as it does with
   * a plain assigner, or if it was not in the group before.
   */
  readonly durationMs: number | null
  /**
   * Milliseconds from the revocation of the moved partitions to their assignment. Their records also wait for the new
   * owner's `onPartitionsAssigned`, which is not included.
   *
   * Null if nothing moved, or if the leader cannot know when the previous owner stopped reading. That is so if a member
   * has left the group, if the leader has just joined, and with a plain assigner.
   */
  readonly pausedMs: number | null
  /**
   * The partitions that members reported as their own, but that the leader did not accept as theirs, for example
   * because two members reported the same partition. Covers all rounds of the rebalance.
   */
  readonly rejectedClaims: readonly RejectedClaims[]
  /** True if the assignment could not be computed, so that the leader has assigned the partitions round robin. */
  readonly planFailed: boolean
}

/** How an assignment changes the owners of partitions. */
export interface OwnerChanges {
  /** The number of partitions whose owner differs from their previous owner. */
  readonly ownerChanges: number
  /**
   * How many of the `ownerChanges` the leader adds to its `countedMoves`, because their new owner cannot recognise
   * them. These partitions go to a new member, or back to a member that has not noticed that others have owned them.
   */
  readonly ownerChangesCountedByLeader: number
  /** The number of partitions that are assigned for the first time since the group was empty. */
  readonly firstAssigned: number
}

/**
 * The leader's report on the assignment of the whole group, and on what has changed since its previous assignment.
 *
 * For the number of moves, read `FinishedRebalance.moved`. `PlanReport.moved` is left out here, because it includes
 * partitions that never had an owner.
 */
export interface GroupPlanReport extends Omit<PlanReport, 'moved'>, OwnerChanges {
  /** Milliseconds from decoding subscriptions to encoding assignments, including the topic metadata request. */
  readonly planMs: number
  /** True if the assignment could not be computed, so that the leader has assigned the partitions round robin. */
  readonly planFailed: boolean
  /** See `FinishedRebalance.loadChanged`. */
  readonly loadChanged: readonly string[]
  /** With `weights: 'measured'`, the members that have started the round because of their load. */
  readonly overloaded: readonly string[]
  /** The members whose subscription bytes were malformed, wholly or in part. */
  readonly unreadableMembers: readonly UnreadableMember[]
  /**
   * The members that joined since this leader's previous assignment. `left` has those that left. In a leader's first
   * assignment, all lists of changed members and topics are empty, except that `left` may name the former leader.
   */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** Members whose subscription changed since the previous assignment. */
  readonly resubscribed: readonly string[]
  /** Topics that the previous assignment did not cover, because they are new or have got their first subscriber. */
  readonly topicsAppeared: readonly string[]
  /** Topics that gained partitions since the previous assignment. */
  readonly topicsGrown: readonly string[]
  /** Topics of the previous assignment that were deleted or have no subscriber any more. */
  readonly topicsVanished: readonly string[]
}

/** A member whose subscription bytes in JoinGroup were malformed, wholly or in part. */
export interface UnreadableMember {
  readonly memberId: string
  readonly reason: string
  /**
   * True if the member's topic list could be decoded. The member then gets partitions, but counts as having owned none.
   */
  readonly topicsKnown: boolean
}

/** The labels of every metric. The member id is left out, because each consumer start would create new time series. */
export interface ConsumerLabels {
  readonly group_id: string
  readonly client_id: string
}

/**
 * The type of the assignors' `metrics` option. `prometheusMetrics` from `./metrics` implements it for prom-client.
 *
 * The parameter `consumer` is an opaque object that distinguishes consumers with the same labels. Use it only as a key
 * of a WeakMap, so that a stopped consumer can be garbage-collected.
 */
export interface RebalanceMetrics {
  /**
   * Called when the consumer starts or restarts, but not with a plain assigner. Call `status` whenever you collect
   * metrics. It returns these fields of `assignor.status()`, or null once the application has stopped the consumer.
   * Drop the function then, so that the consumer can be garbage-collected.
   */
  started?(
    consumer: object,
    labels: ConsumerLabels,
    status: () => {
      state: string
      stalledMs: number
      credentialsRefused?: boolean
      busyShare?: number
      paused?: PartitionsByTopic
      waitMs?: Record<string, Record<number, number | null>>
      lag?: Record<string, Record<number, number | null>>
      fallingBehind?: PartitionsByTopic
    } | null,
  ): void
  rebalanced(consumer: object, labels: ConsumerLabels, report: RebalanceReport): void
  /** Called when the consumer has no partitions any more, because it lost its membership, left the group or stopped. */
  ended(consumer: object, labels: ConsumerLabels): void
  callbackFailed(labels: ConsumerLabels, callback: string): void
  /** Called when the consumer logs the warning `rebalance-storm`, which means that the group rebalances too often. */
  stormed(labels: ConsumerLabels): void
  /**
   * Called when partitions have moved between running members, with the ms from their revocation to their assignment.
   * Only one member of the group reports each such pause.
   */
  paused?(labels: ConsumerLabels, ms: number): void
  /** Called when a hand-over has timed out while this member waited for an old member to stop, or for `onWarmUp`. */
  handOverTimedOut?(labels: ConsumerLabels, waitingFor: HandOverWait): void
  /** Called when a starting consumer has removed `count` members from the group whose processes have died. */
  deadMembersRemoved?(labels: ConsumerLabels, count: number): void
}
