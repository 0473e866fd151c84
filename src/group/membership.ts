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
 * Where a consumer stands in its group:
 * - `out`: not a member;
 * - `joining`: a rebalance is under way. The partitions that it keeps are still consumed;
 * - `consuming`: the group is stable;
 * - `stuck`: has left the group because a handler makes no progress;
 * - `leaving`: has been stopped, and commits its last offsets.
 */
export type MemberState = 'out' | 'joining' | 'consuming' | 'stuck' | 'leaving'

/** The parts of a consumer that outlive one `run()`. */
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
  /** Throws if the service's function gives no valid id. */
  instanceId(): string | null
  readonly heartbeatIntervalMs: number
  readonly maxPollIntervalMs: number
  /** False if `maxPollIntervalMs` is the default. */
  readonly isMaxPollIntervalSet: boolean
  readonly drainTimeoutMs: number
  readonly rebalanceDelayMs: number
  readonly onStop: 'default' | 'leave' | 'remain'
}

/** What the member needs from the code that consumes its partitions, which is in `src/records/`. */
export interface PartitionConsumer {
  /** Called after each round, with the new partitions if any. They may be consumed while their phase is `active`. */
  assigned(partitions: readonly Partition[]): void
  /** Partitions have entered another phase: they are active now, revoked, or gone. */
  phasesChanged(): void
  /** Whether a handler runs for this partition. `Membership.changed` is notified when one returns. */
  isBusy(partition: Partition): boolean
  /** With `autoCommit`, commits the resolved offsets of these revoked partitions. Waits for all their commits, and never rejects. */
  flush(partitions: readonly Partition[]): Promise<void>
  /** Whether a handler has made no progress for too long. */
  isStuck(): boolean
  /** Whether a handler is being retried, and none has finished a record or called `heartbeat()` since its first error. */
  isFailing(): boolean
}

/** Is told what happens to the member, so that `src/kafkajs/` can emit kafkajs' events. */
export interface MemberListener {
  /** Whether the application's listeners of kafkajs' events rely on all partitions being revoked in a rebalance. */
  needsEagerRebalance(): boolean
  /** The least time from one rebalance to the next, in ms. It is 0 unless each rebalance repeats uncommitted records. */
  betweenRebalancesMs(): number
  /** A JoinGroup is about to be sent. */
  joining(reason: string): void
  /** A round has ended. `assignedTopics` may include topics that this member does not subscribe to. */
  joined(round: Round, assignedTopics: readonly string[]): void
  /** Revoked partitions are about to be released. The release waits for commits that are made in this call. */
  releasing(partitions: readonly Partition[]): void
  /** The coordinator has acknowledged a heartbeat. */
  heartbeat(): void
  /** Called with a fatal error, which ends the membership. */
  failed(error: unknown): void
}

/** A heartbeat, or any response, counts as late after this time, which is stock kafkajs' default `heartbeatInterval`. */
const lateMs = 3000
const catchUpMs = 250

/** The state of a member during one `run()`, shared by its rounds, heartbeats and hand-overs. */
export class Membership {
  state: MemberState = 'out'
  /** When the member entered that state; 0 before the start. */
  since = 0
  /** The error that has ended this membership. */
  failure: unknown = null
  /** Why a JoinGroup has to be sent; null if no JoinGroup is needed. Cleared when the JoinGroup is sent. */
  rejoinReason: string | null = 'first join'
  /** A JoinGroup or SyncGroup is in flight. Heartbeat errors other than UNKNOWN_MEMBER_ID are ignored meanwhile. */
  isInRound = false
  lastRound: Round | null = null
  /** When the last round ended. */
  syncedAt = 0
  /** When a heartbeat or a round last showed that the group is stable. */
  stableAt = 0
  /** When an eager rebalance has revoked all partitions; infinite if the last round was cooperative. `HandOver` sets it. */
  revokedAllAt = Number.POSITIVE_INFINITY
  /** The membership was lost after the last round. */
  wasLost = false
  /** Notified whenever something happens that the member may wait for. */
  readonly changed = new Condition()
  /** Notified to send the next heartbeat now. */
  readonly heartbeatDue = new Condition()
  /** When `catchUpHeartbeat` last timed out, by `Date.now()`. */
  private missedAt = 0

  constructor(
    readonly group: Group,
    readonly config: GroupConfig,
    readonly options: MemberOptions,
  ) {}

  /** Whether the member takes part in rebalances. */
  get isActive(): boolean {
    return (this.state === 'joining' || this.state === 'consuming') && !this.failure
  }

  /** Whether the member's loops go on. They do while it is stuck or leaving. */
  get isAlive(): boolean {
    return this.state !== 'out' && !this.failure
  }

  /** False once the session may have timed out at the coordinator: other members may own the partitions then. */
  get hasSession(): boolean {
    return Date.now() - this.group.coordinator.lastContact <= this.config.sessionTimeout
  }

  /**
   * Whether handlers may get records. False without a session, or once all brokers have been silent for seconds: the member
   * is probably cut off, and the next owner would repeat its work. While only the coordinator is down, handlers go on.
   */
  get mayConsume(): boolean {
    return this.hasSession && now() - this.group.cluster.respondedAt <= this.options.heartbeatIntervalMs + lateMs
  }

  /** Whether no heartbeat was acknowledged for seconds, because a handler blocked the event loop or the coordinator is down. */
  get isHeartbeatLate(): boolean {
    return (
      Date.now() - Math.max(this.group.coordinator.lastContact, this.missedAt) >
      Math.min(lateMs, this.config.sessionTimeout / 3)
    )
  }

  /** Waits up to `catchUpMs` for a late heartbeat to be acknowledged, before the next handler blocks the event loop again. */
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

  /** On the leader: how many partitions the last round has left for the next one. */
  get withheld(): number {
    return this.lastRound?.plan?.withheld ?? 0
  }

  /** Makes the group rebalance. */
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
