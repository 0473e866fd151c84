import { kindOf } from '../cluster/failures'
import { type PartitionsByTopic, partitionsByTopic } from '../planner/partition-lists'
import type { HandOverState } from './rebalance-report'

/**
 * The state of a consumer in its group:
 * - `stopped`: the consumer has not been started, has stopped or has crashed;
 * - `joining`: a rebalance is under way. The partitions that the consumer keeps are still consumed;
 * - `consuming`: the group is stable;
 * - `stuck`: the consumer has left the group because a handler makes no progress;
 * - `leaving`: the consumer has been stopped, and commits its last offsets.
 */
export type MemberState = 'stopped' | 'joining' | 'consuming' | 'stuck' | 'leaving'

/** The result of `status()`. See docs/api.md. */
export interface ConsumerStatus {
  /**
   * Whose consume loop runs the consumer: this package's, or kafkajs' own, as with a plain assigner or after a fallback.
   * A fallback can come as late as `run()`. Null if no consumer uses the assignor yet.
   */
  readonly loop: 'package' | 'kafkajs' | null
  readonly state: MemberState
  /** When the consumer entered `state`; null if it was never started. */
  readonly since: Date | null
  /** The consumer's part in a hand-over; null if it has none. A hand-over changes neither `ready` nor `healthy`. */
  readonly handOver: HandOverState | null
  /** The number of partitions assigned to the consumer. */
  readonly partitions: number
  /** The ids of those partitions by topic, in ascending order. */
  readonly assigned: PartitionsByTopic
  /** Those that the application has paused. With a plain assigner there are none. */
  readonly paused: PartitionsByTopic
  /**
   * By topic and partition id, for how many ms the oldest unhandled record has been known to exist, whatever keeps it
   * from being handled. It is a lower bound, which begins anew when the partition moves or the consumer restarts. It is 0
   * if no record waits, and null if that is unknown, as for `lag`. With a plain assigner there are no entries.
   */
  readonly waitMs: Record<string, Record<number, number | null>>
  /**
   * By topic and partition id, the offsets from the consumer's position to the end of what it may read. Commits do not
   * matter. The lag is null if that end is over a minute old, or if the consumer has been out of touch with its group for
   * so long that others may own the partition. With a plain assigner there are no entries.
   *
   * Fetch responses tell the end. For a partition that is paused or has a full buffer, the consumer sends a ListOffsets
   * about every 10 s instead. If it fetches from a follower, the lag leaves out what that replica has yet to copy.
   */
  readonly lag: Record<string, Record<number, number | null>>
  /**
   * The partitions whose lag has grown, if the consumer's whole lag has grown for five minutes, by over 5 % of what it
   * has handled meanwhile. A partition counts only if, in each of these minutes, it has finished records, or has waited
   * for its turn while others have. With a plain assigner there are none.
   */
  readonly fallingBehind: PartitionsByTopic
  /** When a handler last finished a record; null if no record has been finished since `run()` was called. */
  readonly lastHandledAt: Date | null
  /**
   * For how many ms the consumer has been unable to take part in its group, to read one of its partitions, or to
   * commit: the longest such stall, counted across crashes and restarts. It is 0 for a stall of less than 10 s, for an
   * idle or paused partition, and once the application has stopped the consumer. With a plain assigner it is always 0.
   * For a partition whose handler has failed, the value stands still while the retry makes progress or waits its turn.
   */
  readonly stalledMs: number
  /**
   * True while brokers refuse the credentials for new connections. The consumer may still read on its open ones, until
   * a broker restarts, or makes them sign in again (`connections.max.reauth.ms`). With a plain assigner it is always false.
   */
  readonly credentialsRefused: boolean
  /**
   * For which share of about the last minute the consumer's workers were busy, from 0 to 1. It has one worker for each
   * partition, up to `partitionsConsumedConcurrently`. With a plain assigner it is always 0.
   */
  readonly busyShare: number
  /** For a readiness probe: true once the consumer has joined its group, including during later rebalances. */
  readonly ready: boolean
  /**
   * For a liveness probe. False if the consumer:
   * - has crashed and is not restarted;
   * - is denied access by the broker;
   * - is stuck in a handler or in `onPartitionsAssigned` (with a plain assigner, a stuck handler goes unnoticed);
   * - is assigned only some of the partitions that `coPartitioned` keeps together.
   */
  readonly healthy: boolean
  /** Describes the consumer's problem or stall, or why it has no partitions. Otherwise it is the value of `state`. */
  readonly reason: string
}

/** What `handOver()` resolves with. */
export interface HandOverResult {
  /**
   * Why it has returned:
   * - `complete`: no partition is left to hand over, or there was none and the consumer has left its group;
   * - `timeout`: `timeoutMs` has passed;
   * - `stopped`: the consumer has stopped or crashed, or has lost its membership;
   * - `failing`: the handler or `onPartitionsAssigned` keeps throwing, so the partitions are better off elsewhere;
   * - `disabled`: `takeOverTimeoutMs` or `timeoutMs` is 0;
   * - `no-version`: the member has no `version`, so no new member waits for it;
   * - `static-member`, `eager`, `unsupported-leader`: waiting is useless, because the member has a `groupInstanceId`,
   *   the group does not rebalance cooperatively, or its leader is another client;
   * - `unsupported-member`: no new member waits to take over, and the group has one that runs kafkajs' loop, as while
   *   the emergency switch is rolled out.
   */
  readonly outcome:
    | 'complete'
    | 'timeout'
    | 'stopped'
    | 'failing'
    | 'disabled'
    | 'no-version'
    | 'static-member'
    | 'eager'
    | 'unsupported-leader'
    | 'unsupported-member'
  /** The partitions that other members have taken. */
  readonly handedOver: PartitionsByTopic
  /** The partitions that were not handed over. They move when the consumer leaves its group. */
  readonly remaining: PartitionsByTopic
}

export const notStarted: ConsumerStatus = {
  loop: null,
  state: 'stopped',
  since: null,
  handOver: null,
  partitions: 0,
  assigned: Object.freeze(partitionsByTopic([])),
  paused: Object.freeze(partitionsByTopic([])),
  waitMs: Object.freeze(Object.create(null)),
  lag: Object.freeze(Object.create(null)),
  fallingBehind: Object.freeze(partitionsByTopic([])),
  lastHandledAt: null,
  stalledMs: 0,
  credentialsRefused: false,
  busyShare: 0,
  ready: false,
  healthy: true,
  reason: 'stopped',
}

/** Whether a crash makes a consumer unhealthy until it has joined again: no restart follows, or access is denied. */
export const needsAttention = (error: unknown, willRestart: boolean): boolean =>
  !willRestart || [error, (error as Error).cause].some(each => kindOf(each) === 'denied')

/** Describes a hang if the function named `of` has made no progress for over `limitMs`; otherwise returns null. */
export const describeHang = ({ of, ms }: { of: string; ms: number }, limitMs: number): string | null =>
  ms > limitMs ? `${of} has made no progress for ${Math.round(ms / 1000)} s` : null

/** The `reason` of a consumer that has no problem. */
export const describeState = (state: MemberState, lastRound: { readonly whyIdle?: string | null } | null): string =>
  (state === 'consuming' && lastRound?.whyIdle) || state
