import type { Cluster } from '../cluster/cluster'
import type { GroupConfig } from '../cluster/requests'
import { Condition, now } from '../timing'
import type { Coordinator } from './coordinator'
import type { Leader } from './leader'
import type { Partition, Partitions } from './partitions'
import type { Reporter, Round } from './reporter'
import type { Subscription } from './subscription'
import type { Topics } from './topics'

/**
 * The state of a consumer in its group:
 * - `out`: the consumer is not a member;
 * - `joining`: a rebalance is under way. The partitions that the consumer keeps are still consumed;
 * - `consuming`: the group is stable;
 * - `stuck`: the consumer has left the group because a handler makes no progress;
 * - `leaving`: the consumer has been stopped, and commits its last offsets.
 */
export type MemberState = 'out' | 'joining' | 'consuming' | 'stuck' | 'leaving'

/** The objects that are created once for each kafkajs consumer, and are reused by every `consumer.run()` and restart. */
export interface Group {
  readonly cluster: Cluster
  readonly coordinator: Coordinator
  readonly topics: Topics
  readonly partitions: Partitions
  readonly subscription: Subscription
  readonly leader: Leader
  readonly reporter: Reporter
}

/** The assignor's options that concern the membership, with defaults applied. `AssignorOptions` explains them. */
export interface MemberOptions {
  /**
   * Returns the `groupInstanceId` option, or null without one. If the option is a function, calls it, and throws if the id
   * is invalid.
   */
  instanceId(): string | null
  readonly heartbeatIntervalMs: number
  readonly maxPollIntervalMs: number
  /** True if the user has set `maxPollIntervalMs`; false if that field has its default value. */
  readonly isMaxPollIntervalSet: boolean
  readonly drainTimeoutMs: number
  readonly rebalanceDelayMs: number
  readonly onStop: 'default' | 'leave' | 'remain'
}

/** What the member needs from the code that consumes its partitions, which is in `src/records/`. */
export interface PartitionConsumer {
  /**
   * Called after each round with the newly assigned partitions, if any. A partition may be consumed only while it is
   * `active`.
   */
  assigned(partitions: readonly Partition[]): void
  /**
   * Called when partitions have become `active`, `draining` or `gone`, so that the consume loop starts or stops reading
   * them.
   */
  phasesChanged(): void
  /** Whether a handler is running for this partition. `Membership.changed` is notified whenever a handler returns. */
  isBusy(partition: Partition): boolean
  /**
   * Waits until all pending commits of these revoked partitions have ended. With `autoCommit`, it first commits the offsets
   * that their handlers have resolved. Never rejects.
   */
  flush(partitions: readonly Partition[]): Promise<void>
  /** Whether a handler has made no progress for so long that the member has to leave the group (see `maxPollIntervalMs`). */
  isStuck(): boolean
  /**
   * Whether all handlers seem to fail: one is being retried after an error, and no handler has finished a record or called
   * `heartbeat()` since the first such error.
   */
  isFailing(): boolean
}

/**
 * Receives the events of a member. `src/kafkajs/run.ts` implements it, and emits kafkajs' events such as GROUP_JOIN from
 * them.
 */
export interface MemberListener {
  /**
   * Whether the member has to revoke all its partitions in a rebalance, because the application's REBALANCING or GROUP_JOIN
   * listeners may discard buffered records and rely on getting them again, as with stock kafkajs.
   */
  needsEagerRebalance(): boolean
  /**
   * How long the member waits after a rebalance before it joins the next one, in ms. It is 0, except for a member that
   * rebalances eagerly and would handle its uncommitted records again in each rebalance.
   */
  betweenRebalancesMs(): number
  /** Called just before a JoinGroup is sent. `reason` says why the member joins, in words for the log. */
  joining(reason: string): void
  /**
   * Called after each round. `assignedTopics` are all topics in the received assignment, even those that the member does
   * not subscribe to.
   */
  joined(round: Round, assignedTopics: readonly string[]): void
  /**
   * Called just before revoked partitions are released. If the listener starts a commit during this call, the release waits
   * for it.
   */
  releasing(partitions: readonly Partition[]): void
  /** Called when the coordinator has acknowledged a heartbeat. */
  heartbeat(): void
  /** Called with a fatal error, which ends the membership. */
  failed(error: unknown): void
}

/**
 * After this time without an acknowledged heartbeat, `isHeartbeatLate` is true. `isClusterResponding` allows the brokers
 * the same time to respond. The value is stock kafkajs' default `heartbeatInterval`.
 */
const lateMs = 3000
const catchUpMs = 250

/**
 * The state of a member during one `consumer.run()`. `Member`, `Rounds`, `Heartbeats`, `HandOver` and the consume loop
 * share it.
 */
export class Membership {
  state: MemberState = 'out'
  /** When the member entered its current `state`, by `now()`; 0 before it has started. */
  since = 0
  /** The fatal error that has ended this membership; null if there was none. */
  failure: unknown = null
  /** Why a JoinGroup has to be sent; null if no JoinGroup is needed. Cleared when the JoinGroup is sent. */
  rejoinReason: string | null = 'first join'
  /**
   * True from sending a JoinGroup until the round has ended. Heartbeat errors other than UNKNOWN_MEMBER_ID are ignored
   * meanwhile.
   */
  isInRound = false
  lastRound: Round | null = null
  /** When the last round ended with a successful SyncGroup, by `now()`; 0 before the first round. */
  syncedAt = 0
  /**
   * When a successful heartbeat or SyncGroup last showed that the group was stable, by `now()`. The leader's log line
   * estimates from this time how long moved partitions were paused.
   */
  stableAt = 0
  /**
   * When this member revoked all its partitions for an eager rebalance, by `now()`; Infinity if its latest rebalance was
   * cooperative. `HandOver` sets it, and `src/records/handlers.ts` reads it to decide when to interrupt a running
   * `eachBatch`.
   */
  revokedAllAt = Number.POSITIVE_INFINITY
  /** True if the membership was lost since the last round. The report of the next round then counts all partitions as gained. */
  wasLost = false
  /**
   * Notified when the member's state changes, a rejoin is requested, a handler returns or a heartbeat is acknowledged. Code
   * that waits for one of these events waits on this condition.
   */
  readonly changed = new Condition()
  /** The heartbeat loop sleeps on this condition between heartbeats, so `notify()` makes it send the next heartbeat at once. */
  readonly heartbeatDue = new Condition()
  /**
   * When `catchUpHeartbeat` last timed out, by `Date.now()`. `isHeartbeatLate` is false for a while after that, so that
   * handlers do not wait before every record while the coordinator is down.
   */
  private missedAt = 0

  constructor(
    readonly group: Group,
    readonly config: GroupConfig,
    readonly options: MemberOptions,
  ) {}

  /** Whether the member takes part in rebalances: it is `joining` or `consuming`, and has had no fatal error. */
  get isActive(): boolean {
    return (this.state === 'joining' || this.state === 'consuming') && !this.failure
  }

  /**
   * Whether the member has started, and has neither finished stopping nor failed. Unlike `isActive`, it is true while
   * `stuck` or `leaving`.
   */
  get isAlive(): boolean {
    return this.state !== 'out' && !this.failure
  }

  /**
   * False if no heartbeat was acknowledged for a whole session timeout. Other members may own this member's partitions by
   * then.
   */
  get hasSession(): boolean {
    return Date.now() - this.group.coordinator.lastContact <= this.config.sessionTimeout
  }

  /**
   * Whether records may be passed to handlers. False if the session has expired, or if no broker has responded for some
   * seconds. In both cases the partitions will probably move, and their next owner would handle the same records again. If
   * only the coordinator is down, handlers go on until the session expires.
   */
  get mayConsume(): boolean {
    return this.hasSession && now() - this.group.cluster.respondedAt <= this.options.heartbeatIntervalMs + lateMs
  }

  /**
   * Whether no heartbeat was acknowledged for some seconds, because handlers block the event loop or the coordinator is
   * down. The consume loop then calls `catchUpHeartbeat` before it goes on.
   */
  get isHeartbeatLate(): boolean {
    return (
      Date.now() - Math.max(this.group.coordinator.lastContact, this.missedAt) >
      Math.min(lateMs, this.config.sessionTimeout / 3)
    )
  }

  /**
   * Requests a heartbeat now, and waits up to `catchUpMs` for its acknowledgement. The consume loop calls this between
   * handler calls, because handlers that block the event loop would otherwise keep heartbeats from being sent.
   */
  async catchUpHeartbeat(): Promise<void> {
    const deadline = now() + catchUpMs
    while (this.isHeartbeatLate) {
      this.heartbeatDue.notify()
      await this.changed.wait(deadline - now())
      if (now() >= deadline) this.missedAt = Date.now()
    }
  }

  get isLeader(): boolean {
    return this.lastRound?.leaderId === this.group.coordinator.memberId
  }

  /** How many partitions the plan of the last round withheld, which the next round will assign. Always 0 on a follower. */
  get withheld(): number {
    return this.lastRound?.plan?.withheld ?? 0
  }

  /**
   * Requests a JoinGroup, which `Member` then sends, and which makes the group rebalance. If one is already requested, its
   * reason stays.
   */
  rejoin(reason: string): void {
    this.rejoinReason ??= reason
    this.changed.notify()
  }

  enter(state: MemberState): void {
    if (state === this.state) return
    this.state = state
    this.since = now()
    this.group.reporter.stateChanged('member', state)
    this.changed.notify()
  }
}
