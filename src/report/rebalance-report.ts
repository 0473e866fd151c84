import type { PartitionsByTopic } from '../partition-lists'
import type { PlanReport, RejectedClaims } from '../planner/types'

/** This member's role in a round: the assignment came from it (`leader`), another member (`follower`) or the broker. */
export type Role =
  | 'leader'
  | 'follower'
  /** The broker computed the assignment, because a member of the group uses the new consumer protocol (KIP-848). */
  | 'broker-assigned'

/**
 * A member's part in a hand-over: it is new and waits for a member of another version to stop, its `onWarmUp` is
 * running, or `handOver()` has been called.
 */
export type HandOverState = 'waiting' | 'warming-up' | 'leaving'

/** What the next owner of partitions was waiting for when its time ran out. */
export type HandOverWait = 'predecessor' | 'warm-up'

/** One round of a rebalance as one member saw it. Log lines, metrics and `onRebalance` all use this value. */
export interface RebalanceReport {
  readonly groupId: string
  readonly memberId: string
  readonly generation: number
  /** The strategy that the broker chose for the group: `RoundRobinAssigner` while a stock kafkajs member is in it. */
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
    /** Milliseconds spent computing the plan. It is 0 unless this member is the leader. */
    readonly plan: number
    /** Milliseconds spent waiting for the SyncGroup response, which comes when the leader has sent the plan. */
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
   * This member's part of the group's moves: the partitions it has gained, and on the leader those of new members.
   * Summed over all members and rounds, each move of the group occurs once.
   */
  readonly countedMoves: number
  /** The report on the plan for the whole group. It is null unless this member is the leader. */
  readonly plan: GroupPlanReport | null
  /** What has moved, and why. Null unless this member leads, and the round moves partitions or ends a rebalance. */
  readonly finished: FinishedRebalance | null
}

/** The moves of one round as the leader saw them, with the causes that it has seen since the rebalance began. */
export interface FinishedRebalance {
  /** How many rounds of the rebalance this member has led. */
  readonly rounds: number
  /** The cause as text, like `topics grew: orders`. Members that joined or left are in `joined` and `left` instead. */
  readonly reason: string
  /** Ids of the members that joined, and of those that left. */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** Ids of the members that gave partitions to a successor, after they had called `handOver()`. */
  readonly handedOver: readonly string[]
  /** The number of partitions that got a new owner in this round. A partition's first assignment does not count. */
  readonly moved: number
  readonly kept: number
  /** The lowest `moved` with which any plan could have balanced the group equally well. */
  readonly minimumMoves: number
  /** The ms from this leader's JoinGroup for the round that revoked the partitions, or else for this one, until now. */
  readonly durationMs: number
  /**
   * The ms from the revocation of the moved partitions to their assignment. Their records also wait for the new owner's
   * `onPartitionsAssigned`. Null if nothing moved, if the leader has just joined, or if a member has left: the leader
   * cannot know when that one stopped reading.
   */
  readonly pausedMs: number | null
  /** The partitions that members reported as theirs, but that the leader did not accept as theirs, over all rounds. */
  readonly rejectedClaims: readonly RejectedClaims[]
  readonly planFailed: boolean
}

/** How a plan changes the owners of partitions. */
export interface OwnerChanges {
  /** The partitions that are assigned to another member than the last time. */
  readonly ownerChanges: number
  /** The part of `ownerChanges` that goes to members in their first round. */
  readonly ownerChangesToNewcomers: number
  /** The partitions that are assigned for the first time since the group was empty. */
  readonly firstAssigned: number
}

/**
 * The planner's report, plus the changes that the leader saw since its previous plan. The planner's `moved` is left
 * out, because it includes partitions that never had an owner. `FinishedRebalance.moved` has the moves.
 */
export interface GroupPlanReport extends Omit<PlanReport, 'moved'>, OwnerChanges {
  /** Milliseconds from decoding subscriptions to encoding assignments, including the topic metadata request. */
  readonly planMs: number
  /** True if planning failed and a plain round robin over the subscriptions was sent instead. */
  readonly planFailed: boolean
  /** The members whose subscription bytes were malformed, wholly or in part. */
  readonly unreadableMembers: readonly UnreadableMember[]
  /**
   * The members that joined since this leader's previous plan. `left` has those that left. In a leader's first plan,
   * all lists of changed members and topics are empty, except that `left` may name the former leader.
   */
  readonly joined: readonly string[]
  readonly left: readonly string[]
  /** Members whose subscription changed since the previous plan. */
  readonly resubscribed: readonly string[]
  /** Topics that this plan covers and the previous plan did not, because they are new or got their first subscriber. */
  readonly topicsAppeared: readonly string[]
  /** Topics that gained partitions since the previous plan. */
  readonly topicsGrown: readonly string[]
  /** Topics of the previous plan that were deleted or have no subscriber any more. */
  readonly topicsVanished: readonly string[]
}

/** A member whose subscription bytes in JoinGroup were malformed, wholly or in part. */
export interface UnreadableMember {
  readonly memberId: string
  readonly reason: string
  /** True if the member's topic list could be decoded. It then gets partitions, but counts as having owned none. */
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
  rebalanced(consumer: object, labels: ConsumerLabels, report: RebalanceReport): void
  /** Called when the consumer has no partitions any more, because it lost its membership, left the group or stopped. */
  ended(consumer: object, labels: ConsumerLabels): void
  callbackFailed(labels: ConsumerLabels, callback: string): void
  /** Called when the consumer logs the warning `rebalance-storm`, which means that the group rebalances too often. */
  stormed(labels: ConsumerLabels): void
  /** Called on one member for each move between running members, with the ms from revocation to assignment. */
  paused?(labels: ConsumerLabels, ms: number): void
  /** Called when this member has waited in vain for an old one to stop, or for `onWarmUp`. */
  handOverTimedOut?(labels: ConsumerLabels, waitingFor: HandOverWait): void
  /** Called when a starting consumer has removed `count` members from the group whose processes have died. */
  deadMembersRemoved?(labels: ConsumerLabels, count: number): void
}
