import type { Connection } from '../../../cluster/connection'
import type { Address, FetchResponse } from '../../../cluster/requests'
import { Alarm, OverdueWatch } from '../../../support/alarm'
import { now, within } from '../../../support/timing'
import { firstBatchBytes } from '../../decoding/batch-format'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { type Budget, fetchBudget } from './fetch-budget'
import { FetchEvents } from './fetch-events'
import { advances, FetchResults } from './fetch-results'
import { FetchSession } from './fetch-session'

/**
 * While all workers are busy, partitions without a backlog are fetched no sooner than this long after the broker's
 * previous response. No worker could take their records anyway, and the delay makes the batches larger.
 */
export const lingerMs = 100
/**
 * The bounds of `maxWaitTime` in a short poll, which is a Fetch that must return soon (see `BrokerFetcher`). The wait
 * starts at `minMs`, doubles with each empty response up to `maxMs`, and returns to `minMs` when records arrive.
 */
export const shortWait = { minMs: 10, maxMs: 200 }
/** While a Fetch response is overdue, the metadata are refreshed at this interval, in case the leader has changed. */
export const fetchOverdueMs = 500
/** A broker's timer is inexact, so an empty Fetch response may come this much before `maxWaitTime` is over. */
export const timerErrorMs = 2
/**
 * How long a partition that has kept up waits for the broker's rotation, if backlogs have filled a response before it.
 * Behind slow handlers, its turn could take minutes to come.
 */
const passedOverMs = 500
/** The least part of `maxBytes` that a throttled client asks for, and what it adds after each unthrottled response. */
const quotaStep = 1 / 32
/** The longest that a stop waits for a broker to close a fetch session. */
const closeSessionMs = 250
/** The longest that a run's first Fetch from a broker waits for the start offsets of other partitions. */
export const startTogetherMs = 1000

interface FetchConnection {
  readonly connection: Connection
  readonly session: FetchSession
  /** Whether the session's latest request is in flight. */
  isBusy: boolean
  /** The most that the latest request can return, unless its first record batch is larger. */
  maxBytes: number
  /** The throttle time of the last response, for which the next request may be held back. */
  throttleMs: number
}

const isInFlight = ({ isBusy, session }: FetchConnection, state: PartitionState) =>
  isBusy && session.isAtOffsetOf(state)

const none: ReadonlySet<PartitionState> = new Set()

/** Which active partitions of one broker can be fetched at this moment, and with which size limits. */
interface Demand extends Budget<PartitionState> {
  /** The partitions to read: those with a known fetch offset that are not paused, revoked or backing off. */
  readonly wanted: readonly PartitionState[]
  /** Whether the start offsets of further partitions are being looked up. */
  readonly isStarting: boolean
  readonly minBytes: number
}

/**
 * Fetches from one broker, over two connections. The main connection sends long polls: Fetch requests that wait at the
 * broker for up to the consumer's `maxWaitTimeInMs`. A waiting Fetch can be neither changed nor cancelled, and
 * meanwhile other partitions may become fetchable, through an assignment, `resume()`, `seek()`, or new room in their
 * buffer. The second connection fetches those partitions with short polls: Fetch requests with a short `maxWaitTime`.
 *
 * A partition is *quiet* while it has nothing to handle or to catch up on, and the next long poll would ask the same
 * about it as the last. Quiet partitions stay in the fetch session, and cost nothing until they change, which makes them
 * *active*.
 */
export class BrokerFetcher {
  private readonly main: FetchConnection
  private readonly second: FetchConnection
  private readonly events: FetchEvents
  private readonly results: FetchResults
  private readonly overdue = new OverdueWatch()
  /** Rings when `lingerMs` are over. That happens at any traffic, so it must not cause a pass over all partitions. */
  private readonly linger = new Alarm(() => this.wake())
  private members = none
  private active: PartitionState[] = []
  private readonly quiet = new Set<PartitionState>()
  /** Whether a Fetch or `lingerMs` have ended since the last `update()`. */
  hasNews = false
  private shortWaitMs = shortWait.minMs
  private respondedAt = 0
  /** The largest first record batch of a partition, in the latest response that had any. */
  private recordBatchBytes = 0
  /**
   * When `shortPoll()` first skipped a partition, which now waits for the next long poll; null if none. `longPoll()`
   * subtracts the elapsed time from its own wait, so the partition waits at most `maxWaitTimeInMs` in all.
   */
  private leftOutAt: number | null = null
  /** When this broker may be fetched from again after a whole Fetch request has failed; 0 if the last one succeeded. */
  private retryAt = 0
  /**
   * How many Fetch responses in a row were empty and came before their wait was over, and until when `pace()` delays
   * the next Fetch because of that.
   */
  private early = { count: 0, pausedUntil: 0 }
  /**
   * The part of `maxBytes` that a Fetch asks for. A broker refuses a whole response that would exceed the client's quota,
   * so small ones use the quota best.
   */
  private quotaShare = 1
  /**
   * Whether the latest long poll was sent with a backlog and a part below 1. It then waits only briefly, and there are no
   * short polls beside it: they would get through, and leave nothing for the partitions of the main connection.
   */
  private isRationed = false
  private rotatesSessions = false
  private isClosed = false

  constructor(
    readonly address: Address,
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {
    const connect = (hasSession: boolean): FetchConnection => ({
      connection: run.cluster.connect(address),
      session: new FetchSession(run, hasSession),
      isBusy: false,
      maxBytes: 0,
      throttleMs: 0,
    })
    this.main = connect(true)
    this.second = connect(false)
    this.events = new FetchEvents(address.nodeId, run)
    this.results = new FetchResults(address.nodeId, run, retries)
  }

  /**
   * Like `close()`, but first frees the session's slot at the broker, where it could keep another client from getting
   * one. The request cannot follow a long poll on its connection, because it would have to wait for that.
   */
  async stop(): Promise<void> {
    const { connection } = this.main.isBusy ? this.second : this.main
    const session = this.retryAt === 0 && this.main.session.closing
    if (!session) return this.close()
    const request = { ...this.run.service.fetch, maxWaitTime: 0, topics: [], session }
    this.close(connection)
    await within(
      connection.send(broker => broker.fetch(request)).catch(() => {}),
      closeSessionMs,
    )
    connection.close()
  }

  close(except?: Connection): void {
    this.isClosed = true
    this.members = none
    this.active = []
    this.quiet.clear()
    this.overdue.close()
    this.linger.clear()
    for (const { connection } of [this.main, this.second]) if (connection !== except) connection.close()
    this.events.ended()
  }

  get activeCount(): number {
    return this.active.length
  }

  /** Makes a partition active. Returns false if it is not one of this broker's. */
  noteChange(state: PartitionState): boolean {
    if (this.quiet.delete(state)) this.active.push(state)
    return this.members.has(state)
  }

  /** Sends the Fetch that is due, if any. @param states this broker's partitions, if they may have changed */
  update(states?: readonly PartitionState[]): void {
    const { main, quiet, events } = this
    if (!states && !this.hasNews && this.active.length === 0 && (main.isBusy || quiet.size === 0)) return
    this.hasNews = false
    if (states) {
      this.members = new Set(states)
      quiet.clear()
    }
    const active: PartitionState[] = []
    for (const state of states ?? this.active) {
      events.noteBatches(state)
      if (this.isQuietOrWake(state)) quiet.add(state)
      else active.push(state)
    }
    this.active = active
    const demand = (active.length > 0 || !main.isBusy) && this.canSendOrWake() && this.demandOf(active)
    if (demand && main.isBusy) this.shortPoll(demand)
    else if (demand) this.longPoll(demand)
    events.update(active, quiet.size > 0, main.isBusy)
  }

  private isQuietOrWake(state: PartitionState): boolean {
    const { buffer, cursor, backoff } = state
    if (buffer.mayHaveRecords || cursor.lookup || state.resolvesInPart || backoff.error || backoff.retryAt) return false
    return this.main.session.isUpToDate(state) && this.mayReadOrWake(state)
  }

  /** Whether any partition `isStarvedOrWake()`. */
  hasStarvedOrWake(): boolean {
    if (this.quiet.size > 0 && !this.main.isBusy && this.canSendOrWake()) return true
    return this.active.some(state => this.isStarvedOrWake(state))
  }

  private get mayPollShort(): boolean {
    return !this.second.isBusy && !this.isRationed
  }

  private canSendOrWake(): boolean {
    if (this.main.isBusy && !this.mayPollShort) return false
    return this.run.isDueOrWake(Math.max(this.retryAt, this.early.pausedUntil))
  }

  /** Whether the partition's buffer is empty and no Fetch is in flight for it, although a Fetch could be sent now. */
  isStarvedOrWake(state: PartitionState): boolean {
    const { buffer, cursor, backoff } = state
    if (!buffer.isEmpty || isInFlight(this.main, state) || isInFlight(this.second, state)) return false
    if (this.leftOutAt !== null && !buffer.mayHaveBacklog) return false
    return this.canSendOrWake() && !cursor.lookup && this.mayReadOrWake(state) && this.run.isDueOrWake(backoff.retryAt)
  }

  /** Determines which of this broker's partitions can be fetched now. Returns null if no Fetch should be sent yet. */
  private demandOf(states: readonly PartitionState[]): Demand | null {
    const { service, idleWorkers, turns } = this.run
    const { minBytes } = service.fetch
    const running = states.filter(state => this.mayReadOrWake(state))
    const wanted = running.filter(({ cursor, backoff }) => !cursor.lookup && this.run.isDueOrWake(backoff.retryAt))
    // The start offsets of these partitions are being looked up, so they will be added to `wanted` shortly.
    const starting = running.filter(state => state.cursor.lookup && state.lookupDueAt === 0 && !turns.has(state.name))
    const hasQuiet = this.quiet.size > 0
    const { inFlight, recordBatchBytes, isUrgent } = this
    const budget = fetchBudget(service, { states, hasQuiet, wanted, isUrgent, inFlight, recordBatchBytes, idleWorkers })
    // A partition that keeps up needs little room. If it made room too, each short pause would cost a whole buffer.
    const needsRoom = ({ buffer }: PartitionState) => buffer.isEmpty && (buffer.mayHaveBacklog || !budget.takesQuiet)
    if (budget.isFull && ((hasQuiet && !budget.takesQuiet) || wanted.some(needsRoom))) this.makeRoom(states)
    if (this.awaitsOtherStartsOrWake(wanted)) return null
    // The broker holds a Fetch until all its partitions together have `minBytes`. A partition whose earliest offset is
    // being looked up would miss this Fetch, and have to reach `minBytes` alone in a later one. So await the lookup.
    if (minBytes > 1 && starting.some(({ cursor }) => cursor.lookup === 'earliest')) return null
    const isStarting = starting.length > 0
    // Lower `minBytes` to 1 while any partition has a backlog, or may have one once its start offset is known. kafkajs
    // fetches all partitions of a broker together, so one backlog makes the broker respond at once. Our Fetch may leave
    // out the partition with the backlog, and the other partitions would then wait longer than with kafkajs.
    const hasBacklog = isStarting || wanted.some(({ buffer }) => buffer.hasBacklog)
    const maxBytes = Math.min(budget.maxBytes, Math.ceil(this.quotaShare * service.fetch.maxBytes))
    return { wanted, isStarting, minBytes: hasBacklog ? Math.min(1, minBytes) : minBytes, ...budget, maxBytes }
  }

  /** A retry, or a partition that was passed over, until a Fetch is under way for it. That may find no records. */
  private readonly isUrgent = (state: PartitionState): boolean => {
    const { keepsUp, backlogSince } = state.buffer
    const isDue =
      this.retries.rankOf(state) === 'first' || (keepsUp && this.run.isDueOrWake(backlogSince + passedOverMs))
    return isDue && !isInFlight(this.main, state) && !isInFlight(this.second, state)
  }

  /**
   * Partitions with a commit know their start a round trip before those that begin at the earliest offset. If they were
   * fetched first, a job that leaves after a few records would never reach the others.
   */
  private awaitsOtherStartsOrWake(wanted: readonly PartitionState[]): boolean {
    if (wanted.length === 0 || this.respondedAt > 0 || this.main.isBusy) return false
    const { run } = this
    const isAwaited = (state: PartitionState) =>
      state.cursor.lookup === 'earliest' && state.lookupDueAt === 0 && run.isWantedOrWake(state)
    return [...run.partitions.values()].some(
      state => isAwaited(state) && !run.isDueOrWake(state.assignedAt + startTogetherMs),
    )
  }

  /** Sends a Fetch on the main connection. It normally waits at the broker up to the consumer's `maxWaitTimeInMs`. */
  private longPoll(demand: Demand): void {
    const { wanted, fetchable, isStarting } = demand
    const { main, second } = this
    const { maxWaitTime, minBytes } = this.run.service.fetch
    // If a short poll is fetching a partition that may have a backlog, leave it out, or its records would come twice.
    // Keep the short poll's other partitions in, so that they are still being fetched after it has returned.
    const due = fetchable.filter(state => !(state.buffer.mayHaveBacklog && isInFlight(second, state)))
    if (!this.isNeededOrWake(due, demand, demand.takesQuiet && this.quiet.size > 0)) return
    let waitMs = Math.max(0, maxWaitTime - (now() - (this.leftOutAt ?? now())))
    this.leftOutAt = null
    this.isRationed = this.quotaShare < 1 && wanted.some(({ buffer }) => buffer.mayHaveBacklog)
    // Shorten the wait if other partitions may need this connection soon. That is so if this Fetch leaves partitions
    // out while no short poll can be sent, or if the start offsets of further partitions are being looked up.
    const leavesOut = second.isBusy && due.length < wanted.length && minBytes <= 1
    if (this.isRationed || leavesOut) waitMs = Math.min(waitMs, shortWait.minMs)
    else if (isStarting) waitMs = Math.min(waitMs, this.shortWaitMs)
    else this.shortWaitMs = shortWait.minMs
    this.run.inBackground(() => this.fetch(main, due, this.quiet, demand, waitMs))
  }

  /** Sends a Fetch with a short wait on the second connection, for partitions the main connection is not fetching. */
  private shortPoll(demand: Demand): void {
    const { wanted, fetchable, isFull } = demand
    const { maxWaitTime, minBytes } = this.run.service.fetch
    const lacking = fetchable.filter(state => !isInFlight(this.main, state))
    // A service that sets `minBytes` prefers large batches, and a Fetch with a short wait would return small ones. So
    // in that case partitions without a backlog are skipped here, and wait for the next Fetch on the main connection.
    const due = lacking.filter(({ buffer }) => minBytes <= 1 || buffer.mayHaveBacklog)
    if (due.length < lacking.length) this.leftOutAt ??= now()
    // If no partition in this Fetch has a backlog, the Fetch may block this connection for its whole wait. A partition
    // with a backlog whose buffer gets room meanwhile could not be fetched. So delay the Fetch briefly, to give that
    // partition a chance to be included.
    const wouldDelayBacklog =
      !due.some(({ buffer }) => buffer.mayHaveBacklog) &&
      wanted.some(({ buffer, resolvesInPart }) => buffer.hasBacklog || resolvesInPart)
    if (wouldDelayBacklog && !this.run.isDueOrWake(this.respondedAt + shortWait.minMs)) return
    // Use the shortest wait if a partition with a backlog cannot be prefetched. Once its buffer is empty, its handler
    // has to wait until this connection is free again.
    const isPressing = wanted.some(({ buffer, resolvesInPart }) => resolvesInPart || (isFull && buffer.hasBacklog))
    const waitMs = isPressing ? shortWait.minMs : this.shortWaitMs
    if (this.isNeededOrWake(due, demand))
      this.run.inBackground(() => this.fetch(this.second, due, none, demand, Math.min(waitMs, maxWaitTime)))
  }

  /**
   * Whether a Fetch is due. It is due at once if a partition may have a backlog. It is also due if a partition's buffer
   * is empty, or if it waits for its turn behind backlogs, but while all workers are busy only after `lingerMs`.
   */
  private isNeededOrWake(states: readonly PartitionState[], { isFull }: Demand, includesQuiet = false): boolean {
    if (states.some(({ buffer }) => buffer.mayHaveBacklog)) return true
    if (!includesQuiet && !states.some(({ buffer }) => buffer.isEmpty || isFull)) return false
    if (this.run.idleWorkers > 0 || now() >= this.respondedAt + lingerMs) return true
    this.linger.ringBy(this.respondedAt + lingerMs)
    return false
  }

  private wake(): void {
    this.hasNews = true
    this.run.wakeFetchers()
  }

  private mayReadOrWake(state: PartitionState): boolean {
    return this.run.isWantedOrWake(state) && this.retries.mayAttemptOrWake(state)
  }

  /** A Fetch is planned only while a connection is free, so at most one other is in flight. */
  private get inFlight() {
    const { session, isBusy, maxBytes } = this.main.isBusy ? this.main : this.second
    if (!isBusy) return { maxBytes: 0, backlogs: 0 }
    return {
      maxBytes,
      backlogs: this.active.filter(state => state.buffer.hasBacklog && session.includes(state)).length,
    }
  }

  /**
   * Frees memory by discarding the buffers of paused or backing-off partitions. Their records are fetched again later.
   */
  private makeRoom(states: readonly PartitionState[]): void {
    for (const state of states) {
      if (this.mayReadOrWake(state) || state.buffer.isEmpty || this.run.turns.has(state.name)) continue
      state.cursor.bufferEvicted()
      this.run.wake()
    }
  }

  private async fetch(
    via: FetchConnection,
    due: readonly PartitionState[],
    quiet: ReadonlySet<PartitionState>,
    { minBytes, maxBytes, batchBytes }: Demand,
    waitMs: number,
  ) {
    const { run, overdue } = this
    const { isolationLevel, rackId } = run.service.fetch
    const { topics, session } = via.session.next(due, quiet, batchBytes)
    const sentAt = now()
    const dueMs = fetchOverdueMs + (this.retryAt > 0 ? 0 : waitMs + via.throttleMs)
    const watched = overdue.begin(dueMs, fetchOverdueMs, () => run.cluster.refresh([...via.session.all]))
    via.isBusy = true
    via.maxBytes = Math.min(maxBytes, via.session.size * run.service.maxBytesPerPartition)
    try {
      // `mayWait` is false on a shared socket, which a long poll would block. `pace()` then spaces the requests out.
      const response = await via.connection.send((broker, mayWait) => {
        this.rotatesSessions = broker.rotatesFetchSessions
        const maxWaitTime = mayWait ? waitMs : 0
        return broker.fetch({ maxWaitTime, minBytes, maxBytes, isolationLevel, rackId, topics, session })
      }, 'fetch')
      if (!this.isClosed) this.received(via, response, minBytes <= 0 ? 0 : sentAt + waitMs - now())
    } catch (error) {
      if (!this.isClosed) this.failed(via.session, error)
    }
    overdue.end(watched)
    via.isBusy = false
    this.respondedAt = now()
    if (via === this.main) this.events.ended()
    this.wake()
  }

  private received(via: FetchConnection, response: FetchResponse, earlyByMs: number): void {
    const answers = via.session.received(response)
    const hasRecords = answers.some(({ asked, result }) => advances(result, asked.fetchOffset))
    via.throttleMs = response.clientSideThrottleTime
    this.quotaShare =
      via.throttleMs > 0 ? Math.max(quotaStep, this.quotaShare / 2) : Math.min(1, this.quotaShare + quotaStep)
    this.shortWaitMs = hasRecords ? shortWait.minMs : Math.min(shortWait.maxMs, 2 * this.shortWaitMs)
    this.retryAt = 0
    if (hasRecords) this.recordBatchBytes = 0
    this.pace(hasRecords || answers.some(({ result }) => result?.error) ? 0 : earlyByMs)
    for (const { asked, result } of answers) {
      if (result) this.recordBatchBytes = Math.max(this.recordBatchBytes, firstBatchBytes(result.records))
      const state = this.results.stateOf(asked)
      if (!state) continue
      this.results.apply(state, result, hasRecords, via.throttleMs > 0)
      // `maxBytes` has left no room for this partition. In a session, brokers before Kafka 2.8 may keep such a
      // partition last for ever (KAFKA-12330). A new session begins in a random order.
      const wasPassedOver = state.buffer.hasBacklog && state.buffer.fetchOffset === asked.fetchOffset
      if (wasPassedOver && !this.rotatesSessions) via.session.restart()
      this.run.wake(state)
    }
  }

  private failed(session: FetchSession, error: unknown): void {
    session.restart()
    for (const asked of session.all) {
      const state = this.results.stateOf(asked)
      if (!state) continue
      this.results.failed(state, error)
      this.retryAt = Math.max(this.retryAt, state.backoff.retryAt)
    }
    this.run.wake()
  }

  /**
   * Delays the next Fetch if the broker keeps sending empty responses before the request's wait is over, to avoid a
   * busy loop. `earlyByMs` is how early this response came. A single early response causes no delay: it is normal, for
   * example when the broker names a read replica.
   */
  private pace(earlyByMs: number): void {
    const count = earlyByMs > timerErrorMs ? this.early.count + 1 : 0
    const pauseMs = Math.min(earlyByMs, shortWait.maxMs, shortWait.minMs * 2 ** (count - 2))
    this.early = { count, pausedUntil: count > 1 ? now() + pauseMs : 0 }
  }
}
