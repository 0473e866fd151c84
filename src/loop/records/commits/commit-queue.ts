import { byName, byTopic, errorOf } from '../../../cluster/by-topic'
import { Backoff, isMembershipLost, isRebalancing, maxBackoffMs, typeOf } from '../../../cluster/failures'
import type { PartitionOffset } from '../../../cluster/requests'
import { OverdueWatch } from '../../../support/alarm'
import { describeError } from '../../../support/errors'
import { Condition, now, timers } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'
import { CommitWaits } from './commit-waits'

/**
 * The delay before a commit is retried after REBALANCE_IN_PROGRESS, which usually lasts only briefly. If a rebalance
 * round takes long, as in a large group, the delay grows to a quarter of the time since the first refusal. Otherwise
 * the retries would slow the rebalance down.
 */
export const duringRebalanceMs = 50
/** The warning `commit-failed` is logged once this many retries of a commit have failed, after about three seconds. */
export const failuresToLog = 6

/** A request is overdue when it has taken this much longer than the last one that was accepted. */
export const overdueMs = 500
/**
 * Caps `usualMs`, or one very slow commit would let the handlers go on for long after the coordinator has fallen
 * silent. kafkajs stops them at its next heartbeat, within 3 s.
 */
const maxUsualMs = 2500

export interface Commit {
  readonly topic: string
  readonly name: string
  readonly entry: PartitionOffset
  /** Undefined for a topic that this consumer does not subscribe to. A service may commit offsets of those too. */
  readonly state: PartitionState | undefined
}

/**
 * Receives null once the coordinator has stored the commit, or a newer commit that replaced it. Else gets the error.
 */
type Callback = (error: unknown) => void

/** The last error of a commit that is being retried, and when its first attempt failed, by `now()`. */
export interface CommitFailure {
  readonly error: unknown
  readonly since: number
}

/** The error of a commit that is not retried any more, and when the commit was given up, by `now()`. */
export interface CommitRejection {
  readonly error: unknown
  readonly at: number
}

interface Pending extends Commit {
  failure?: CommitFailure
  readonly callbacks: Callback[]
  backoff: Backoff
  isBackingOff?: boolean
  /** Whether it was last sent with the package's metadata (see `CommitMetadata`). */
  hasMetadata?: boolean
  /** Whether it was sent behind another request and got no response, so that the broker may still read it. */
  mayArriveLate?: boolean
}

/**
 * Sends OffsetCommit requests, and retries them as long as this member holds the partition. Each partition has at most
 * one commit in flight and one queued, and a newer commit replaces the queued one. So an older commit never overwrites
 * a newer one. The commits of different partitions do not wait for each other.
 *
 * A coordinator that waits for its replicas leaves a connection's later requests unread, and may read them after the
 * connection has broken. So a commit that may arrive late is retried until it is accepted, before a higher one is sent.
 * By then the coordinator has normally caught up. A lower commit does not wait, because the higher one would skip records.
 */
export class CommitQueue {
  /**
   * Why commits do not get through; null if the last request was accepted, and none has become overdue since. `round`
   * stands for REBALANCE_IN_PROGRESS, `refusal` for any other error in a response, and `silence` for no response.
   */
  stall: 'round' | 'refusal' | 'silence' | null = null
  /** Null if a request has been accepted in full since the last rejection; undefined before either has happened. */
  lastRejection: CommitRejection | null | undefined
  /** Notified after each OffsetCommit response, and whenever a commit succeeds or finally fails. */
  readonly changed = new Condition()
  readonly waits = new CommitWaits(this)
  private readonly overdue = new OverdueWatch()
  /** How long the last accepted request has taken, up to `maxUsualMs`. */
  private usualMs = 0
  private readonly queued = new Map<string, Pending>()
  private readonly inFlight = new Map<string, Pending>()
  /** The commits that have failed, until they are sent again. They are older than the queued ones. */
  private readonly retries = new Map<string, Pending>()
  /**
   * The partitions whose queued commit the next `send()` has to look at. A commit that is backing off, or waits for a
   * commit in flight, is taken out of this set until that wait ends.
   */
  private readonly unchecked = new Set<string>()
  /**
   * Since when commits have been failing, by `now()`. Cleared when the coordinator accepts all offsets of a request.
   */
  private failingSince: number | undefined
  private retryTimer: NodeJS.Timeout | undefined
  /**
   * The last generation in which a commit got REBALANCE_IN_PROGRESS, and when that first happened in that generation.
   */
  private refused: { generation: number; since: number } | undefined

  constructor(private readonly run: RunState) {}

  get isIdle(): boolean {
    return this.inFlight.size === 0
  }

  get isEmpty(): boolean {
    return this.isIdle && this.queued.size + this.retries.size === 0
  }

  /** The partitions that have a commit queued or in flight. */
  get names(): string[] {
    return [...new Set([...this.queued.keys(), ...this.retries.keys(), ...this.inFlight.keys()])]
  }

  get oldestFailure(): CommitFailure | undefined {
    const failures = [...this.retries.values(), ...this.inFlight.values()].flatMap(({ failure }) => failure ?? [])
    return failures.sort((a, b) => a.since - b.since)[0]
  }

  /** The partition's newest commit that is queued or in flight; undefined if it has none. */
  latest(name: string): Commit | undefined {
    return this.queued.get(name) ?? this.retries.get(name) ?? this.inFlight.get(name)
  }

  hasUnsent(name: string): boolean {
    return this.queued.has(name) || this.retries.has(name)
  }

  add(commit: Commit, callback: Callback): void {
    const { name } = commit
    const queued = this.queued.get(name)
    const sent = this.inFlight.get(name)
    const pending = queued ? Object.assign(queued, commit) : sent && isSame(sent, commit) ? sent : undefined
    if (!pending) this.queued.set(name, { callbacks: [callback], backoff: new Backoff(), ...commit })
    else if (!pending.callbacks.includes(callback)) pending.callbacks.push(callback)
    this.unchecked.add(name)
  }

  /** Rejects the queued commit of a partition that the member has given up or lost. */
  drop(name: string): void {
    this.unchecked.add(name)
    this.send()
    this.changed.notify()
  }

  /** Sends the queued commits now, without waiting for the requests of other partitions. */
  send(): void {
    const commits: Pending[] = []
    for (const name of this.unchecked) {
      this.unchecked.delete(name)
      this.rejectIfLost(this.retries, name)
      this.rejectIfLost(this.queued, name)
      const next = this.takeNext(name)
      if (next) commits.push(next)
    }
    if (commits.length > 0) this.run.inBackground(() => this.request(commits))
    this.waits.update()
  }

  private rejectIfLost(commits: Map<string, Pending>, name: string): void {
    const pending = commits.get(name)
    if (!pending || (pending.state ? pending.state.partition.phase !== 'gone' : this.run.membership.isAlive)) return
    commits.delete(name)
    this.settle(pending, this.run.service.rebalanceError())
  }

  /** Takes the commit that the partition may send now, if any. A newer commit normally replaces a failed one. */
  private takeNext(name: string): Pending | undefined {
    const retry = this.retries.get(name)
    const newer = this.queued.get(name)
    if (retry?.isBackingOff || this.inFlight.has(name)) return undefined
    this.retries.delete(name)
    if (!newer || (retry?.mayArriveLate && offsetOf(retry.entry) < offsetOf(newer.entry))) return retry
    this.queued.delete(name)
    if (!retry) return newer
    return {
      ...retry,
      ...newer,
      backoff: retry.backoff,
      callbacks: [...new Set([...retry.callbacks, ...newer.callbacks])],
    }
  }

  private async request(commits: readonly Pending[]): Promise<void> {
    const { coordinator, commitMetadata } = this.run
    const { identity } = coordinator
    const topics = byTopic(commits, pending => {
      const entry = commitMetadata.addTo(pending.topic, pending.entry)
      pending.hasMetadata = entry !== pending.entry
      return entry
    })
    for (const pending of commits) this.inFlight.set(pending.name, pending)
    const sentAt = now()
    const watched = this.overdue.begin(this.usualMs + overdueMs, Number.POSITIVE_INFINITY, this.becameOverdue)
    let errors: unknown[]
    let isBehindOthers = false
    try {
      const { groupId, memberId, groupGenerationId } = identity
      const request = { groupId, memberId, groupGenerationId, topics }
      const response = await coordinator.send(broker => {
        isBehindOthers = coordinator.requestsOnMain > 1
        return broker.offsetCommit(request)
      })
      const results = byName(response)
      errors = commits.map(({ name }) => errorOf(results.get(name)))
    } catch (error) {
      errors = commits.map(() => error)
      if (isBehindOthers && !typeOf(error)) for (const pending of commits) pending.mayArriveLate = true
    }
    this.overdue.end(watched)
    const accepted = commits.filter((_, i) => !errors[i])
    if (accepted.length < commits.length)
      this.stall = errors.some(isRebalancing) ? 'round' : errors.some(typeOf) ? 'refusal' : 'silence'
    else {
      this.stall = null
      this.usualMs = Math.min(now() - sentAt, maxUsualMs)
      this.failingSince = undefined
      this.lastRejection = null
    }
    if (this.stall) this.run.tellTurns()
    commits.forEach((pending, i) => {
      this.inFlight.delete(pending.name)
      if (this.queued.has(pending.name)) this.unchecked.add(pending.name)
      if (errors[i]) this.failed(pending, errors[i])
      else this.settle(pending, null)
    })
    if (accepted.length > 0)
      this.run.service.events.committed(() => ({ ...identity, topics: byTopic(accepted, ({ entry }) => entry) }))
    this.changed.notify()
    this.send()
  }

  private readonly becameOverdue = (): void => {
    this.stall = 'silence'
    this.run.tellTurns()
    this.run.inBackground(() => this.waits.update())
  }

  private failed(pending: Pending, error: unknown): void {
    const { membership, cluster, coordinator, reporter, commitMetadata, stoppedAt } = this.run
    if (pending.hasMetadata && typeOf(error) === 'OFFSET_METADATA_TOO_LARGE') {
      commitMetadata.isRefused = true
      reporter.featureUnavailable(
        'OffsetCommit with metadata',
        error,
        'a partition that is added while all members are down is read from its end',
      )
      this.retry(pending, error, 0)
      return
    }
    coordinator.failed(error)
    try {
      if (typeOf(error) === 'UNKNOWN_TOPIC_OR_PARTITION') {
        if (!cluster.partitions(pending.topic)[Number(pending.entry.partition)]) throw error
        void cluster.refresh([pending])
      }
      // `stop()` waits for the last commits, but not for ever. After `stop()`, failing commits are retried for at most
      // one session timeout, and only while the session is alive and brokers respond. Before `stop()`, `stoppingMs` is
      // negative, so there is no limit.
      const stoppingMs = now() - Math.max(stoppedAt, (this.failingSince ??= now()))
      if (stoppingMs >= (membership.mayCommit ? membership.config.sessionTimeout : 0)) throw error
      const keepsFailing = pending.backoff.failures >= failuresToLog
      // After ILLEGAL_GENERATION or UNKNOWN_MEMBER_ID, no commit succeeds until the member rejoins. That can take a
      // session timeout if the group waits for a dead member, so a stopping consumer gives up after a few tries.
      if (stoppingMs >= 0 && keepsFailing && isMembershipLost(error)) throw error
      if (keepsFailing)
        reporter.warnOnce(
          'commit-failed',
          { error: describeError(error) },
          `Commits keep failing (${describeError(error)}); retrying`,
        )
      this.retry(pending, error, isRebalancing(error) ? this.delayInRound() : pending.backoff.failed(error))
    } catch {
      // The offset of a deleted topic no longer matters.
      if (typeOf(error) !== 'UNKNOWN_TOPIC_OR_PARTITION') this.lastRejection = { error, at: now() }
      this.settle(pending, error)
    }
  }

  private delayInRound(): number {
    const { generation } = this.run.coordinator
    if (!this.refused || this.refused.generation !== generation) this.refused = { generation, since: now() }
    return Math.min(Math.max(duringRebalanceMs, (now() - this.refused.since) / 4), maxBackoffMs / 2)
  }

  private retry(pending: Pending, error: unknown, delayMs: number): void {
    pending.failure = { error, since: pending.failure?.since ?? now() }
    pending.isBackingOff = true
    this.retries.set(pending.name, pending)
    // If the partition is gone, the next `send()` rejects the commit.
    this.unchecked.add(pending.name)
    // All partitions share one retry timer, so that their commits are retried together in one OffsetCommit request.
    this.retryTimer ??= timers.setTimeout(() => this.run.inBackground(() => this.retryNow()), delayMs)
  }

  retryNow(): void {
    timers.clearTimeout(this.retryTimer)
    this.retryTimer = undefined
    for (const pending of this.retries.values()) {
      pending.isBackingOff = false
      this.unchecked.add(pending.name)
    }
    this.send()
  }

  private settle({ state, entry, callbacks, backoff }: Pending, error: unknown): void {
    if (state && !error) {
      state.committed.stored(offsetOf(entry))
      if (state.committed.offset !== null) this.run.commitMetadata.stored(state.topic, state.partition.id)
    }
    if (!error && backoff.failures > failuresToLog) this.run.reporter.forget('commit-failed')
    for (const callback of callbacks) callback(error)
    this.changed.notify()
  }
}

export const offsetOf = ({ offset }: Pick<PartitionOffset, 'offset'>): bigint => BigInt(String(offset))

const isSame = (a: Commit, b: Commit): boolean =>
  a.state === b.state && offsetOf(a.entry) === offsetOf(b.entry) && a.entry.metadata === b.entry.metadata
