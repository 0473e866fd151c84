import type { GroupConfig } from '../../cluster/requests'
import type { MemberOptions } from '../../options/defaults'
import type { HandOverState } from '../../report/rebalance-report'
import type { Round } from '../../report/reporter'
import type { MemberState } from '../../report/status'
import { Condition, now } from '../../support/timing'
import type { Group } from './group'
import { leaseOf } from './lease'

/** How long a response may be missing before it counts as late. This is kafkajs' default `heartbeatInterval`. */
export const lateMs = 3000
export const catchUpMs = 250
/** For how long the member remembers that the event loop was blocked, and expects such a block to happen again. */
export const blockCountsMs = 3_600_000

/**
 * A round is one JoinGroup and the SyncGroup that follows it. A cooperative rebalance that moves partitions between
 * members takes two rounds. The leader's SyncGroup carries the plan, which is the assignment of all members.
 */
type RoundStep = 'none' | 'joining' | 'sending-plan'

/**
 * The state of a member during one `consumer.run()`. Only the classes of this folder write it, through a method
 * if more than one field changes or somebody must hear of it. Times are values of `now()`.
 */
export class Membership {
  state: MemberState = 'stopped'
  /** When the member entered its `state`; 0 before it has started. */
  since = 0
  handOver: HandOverState | null = null
  /** The session timeout of the latest JoinGroup in ms. It is the configured one, unless the member is handing over. */
  sessionMs: number
  /** The shortest session timeout sent since the last round. The coordinator may be applying any of those sent. */
  #shortestSessionMs: number
  /**
   * Recent times for which the event loop was blocked. A block replaces the earlier blocks of at most its length, so
   * the first is the longest.
   */
  #blocks: { readonly ms: number; readonly at: number }[] = []
  /** The fatal error that has ended this membership; null if there was none. */
  failure: unknown = null
  /** The latest error that has made the member join again; null once a round has succeeded. */
  joinError: unknown = null
  /** Why a JoinGroup has to be sent; null if none is needed. */
  rejoinReason: string | null = 'first join'
  roundStep: RoundStep = 'none'
  lastRound: Round | null = null
  /** Until when the member stays out of its group because its process is in a crash loop; otherwise 0. */
  givesWayUntil = 0
  /** When the last round ended with a successful SyncGroup; 0 before the first round. */
  syncedAt = 0
  /**
   * When the last successful SyncGroup, or the last successful heartbeat of its generation, was sent. The group was
   * stable then, so the next rebalance cannot have begun earlier.
   */
  stableAt = 0
  /**
   * When all partitions were revoked for an eager rebalance; Infinity once that round has ended. The whole group waits
   * for a running `eachBatch` in such a rebalance. So from 3 s after this time the handler's `heartbeat()` rejects, to
   * make the handler return.
   */
  revokedAllAt = Number.POSITIVE_INFINITY
  /** True if the membership was lost since the last round. The next round's report counts all partitions as gained. */
  wasLost = false
  /** How often the membership was lost. */
  losses = 0
  /** Notified at a change of `state`, a request to rejoin, a handler's return, an acknowledged heartbeat and a stop. */
  readonly changed = new Condition()
  /** The heartbeat loop sleeps on this between heartbeats, so `notify()` makes it send the next one at once. */
  readonly heartbeatDue = new Condition()
  /**
   * When `catchUpHeartbeat` last timed out, by `now()`. `isHeartbeatLate` is false for a while after that, so that
   * handlers do not wait before every record while the coordinator is down.
   */
  #missedAt = Number.NEGATIVE_INFINITY

  constructor(
    private readonly group: Pick<Group, 'coordinator' | 'cluster' | 'reporter'>,
    readonly config: GroupConfig,
    readonly options: MemberOptions,
  ) {
    this.sessionMs = config.sessionTimeout
    this.#shortestSessionMs = config.sessionTimeout
  }

  /** The longest time in ms for which the event loop was recently blocked, so that no heartbeat could be sent. */
  get longestBlockMs(): number {
    return this.#blocks[0]?.ms ?? 0
  }

  get isInRound(): boolean {
    return this.roundStep !== 'none'
  }

  /** Whether the member takes part in rebalances. */
  get isActive(): boolean {
    return (this.state === 'joining' || this.state === 'consuming') && !this.failure
  }

  /** Whether the member has started and not stopped or failed. Unlike `isActive`, includes `stuck` and `leaving`. */
  get isAlive(): boolean {
    return this.state !== 'stopped' && !this.failure
  }

  /**
   * The length of the lease: for how long after an acknowledged heartbeat the member's partitions are certainly still
   * its own (see `leaseOf`). A shorter session timeout applies from the JoinGroup that asks for it. A longer session
   * timeout applies only from the end of that round.
   */
  get leaseMs(): number {
    return leaseOf({ ...this.config, sessionTimeout: this.#shortestSessionMs })
  }

  /** False if the coordinator may have removed this member, so that other members may own its partitions. */
  get hasLease(): boolean {
    return this.hasContact && now() - this.stableAt <= this.config.rebalanceTimeout
  }

  /**
   * False if no heartbeat was acknowledged for `leaseMs`. A REBALANCE_IN_PROGRESS response counts as contact, but is
   * not enough for `hasLease`: if a member's JoinGroup has not arrived after `rebalanceTimeout`, the coordinator
   * removes the member despite its heartbeats.
   */
  get hasContact(): boolean {
    return this.group.coordinator.silenceMs <= this.leaseMs
  }

  /** False if no heartbeat was acknowledged for a session timeout. A stopping member then skips its last commit. */
  get hasSession(): boolean {
    return this.sessionLeftMs >= 0
  }

  get sessionLeftMs(): number {
    return this.sessionMs - this.group.coordinator.silenceMs
  }

  /**
   * Whether records may be passed to handlers. False if the lease has run out, or if no broker has responded for some
   * seconds. In both cases the partitions will probably move, and their next owner would handle the same records again.
   * If only the coordinator is down, handlers go on until the lease runs out.
   */
  get mayConsume(): boolean {
    return this.hasLease && this.reachesBrokers
  }

  /**
   * Whether a stopping member should retry a commit. This uses the configured session timeout, and not the shorter
   * timeout of a hand-over.
   */
  get mayCommit(): boolean {
    return this.group.coordinator.silenceMs <= this.config.sessionTimeout && this.reachesBrokers
  }

  private get reachesBrokers(): boolean {
    return now() - this.group.cluster.respondedAt <= this.options.heartbeatIntervalMs + lateMs
  }

  /** Whether no heartbeat was acknowledged for some seconds. If so, the consume loop calls `catchUpHeartbeat()`. */
  get isHeartbeatLate(): boolean {
    const silenceMs = Math.min(this.group.coordinator.silenceMs, now() - this.#missedAt)
    return silenceMs > Math.min(lateMs, this.leaseMs / 3)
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
      if (now() >= deadline) this.#missedAt = now()
    }
  }

  get isLeader(): boolean {
    return this.lastRound?.leaderId === this.group.coordinator.memberId
  }

  /** Makes `Member` send a JoinGroup, which starts a rebalance. If a rejoin is already pending, its reason is kept. */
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

  /** From now on the coordinator may apply this JoinGroup's session timeout, even if the response never arrives. */
  joinGroupSent(sessionMs: number): void {
    this.rejoinReason = null
    this.sessionMs = sessionMs
    this.#shortestSessionMs = Math.min(this.#shortestSessionMs, sessionMs)
  }

  synced(round: Round): void {
    this.lastRound = round
    this.syncedAt = now()
    this.#shortestSessionMs = this.sessionMs
    this.joinError = null
    this.wasLost = false
    this.revokedAllAt = Number.POSITIVE_INFINITY
  }

  lost(): void {
    this.wasLost = true
    this.losses++
  }

  noteStable(sentAt: number): void {
    this.stableAt = Math.max(this.stableAt, sentAt)
  }

  handOverChanged(state: HandOverState | null): void {
    if (state !== this.handOver) this.group.reporter.stateChanged('hand-over', state ?? 'none')
    this.handOver = state
  }

  /** Called every second with the time for which the event loop was blocked, even if that is 0. */
  eventLoopWasBlocked(ms: number): void {
    const at = now()
    this.#blocks = [...this.#blocks.filter(block => block.ms > ms && at - block.at < blockCountsMs), { ms, at }]
  }

  failed(error: unknown): void {
    this.failure = error
    this.changed.notify()
  }
}
