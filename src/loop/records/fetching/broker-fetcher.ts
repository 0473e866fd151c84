import type { Connection } from '../../../cluster/connection'
import type { Address, FetchResponse } from '../../../cluster/requests'
import { Alarm, OverdueWatch } from '../../../support/alarm'
import { now, within } from '../../../support/timing'
import { firstBatchBytes } from '../../decoding/batch-format'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import type { Candidate } from './fetch-budget'
import { FetchEvents } from './fetch-events'
import { FetchPace, shortWait } from './fetch-pace'
import { advances, FetchResults } from './fetch-results'
import { FetchSession } from './fetch-session'
import { type Fetch, nextFetch } from './next-fetch'

/** While a Fetch response is overdue, the metadata are refreshed at this interval, in case the leader has changed. */
export const fetchOverdueMs = 500
/**
 * How long a partition that has kept up waits for the broker's rotation, if backlogs have filled a response before it.
 * Behind slow handlers, its turn could take minutes to come.
 */
const passedOverMs = 500
/** The longest that a stop waits for a broker to close a fetch session. */
const closeSessionMs = 250
/** The longest that a run's first Fetch from a broker waits for the start offsets of other partitions. */
export const startTogetherMs = 1000

interface FetchConnection {
  readonly connection: Connection
  readonly session: FetchSession
  /** The kind of the session's latest request, while that is in flight. */
  busy?: Fetch<Seen>['kind'] | undefined
  /** The most that the latest request can return, unless its first record batch is larger. */
  maxBytes: number
  /** The throttle time of the last response, for which the next request may be held back. */
  throttleMs: number
}

const isInFlight = ({ busy, session }: FetchConnection, state: PartitionState) =>
  busy !== undefined && session.isAtOffsetOf(state)

const none: ReadonlySet<PartitionState> = new Set()

type Seen = Candidate & { readonly state: PartitionState }

/**
 * Fetches from one broker, over two connections. The main connection sends long polls: Fetch requests that wait at the
 * broker for up to the consumer's `maxWaitTimeInMs`. A waiting Fetch can be neither changed nor cancelled, and
 * meanwhile other partitions may become fetchable, through an assignment, `resume()`, `seek()`, or new room in their
 * buffer. The second connection fetches those partitions with short polls: Fetch requests with a short `maxWaitTime`.
 * `nextFetch()` decides what to send.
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
  private readonly pace = new FetchPace()
  /** Rings when a Fetch is due. That happens at any traffic, so it must not cause a pass over all partitions. */
  private readonly alarm = new Alarm(() => this.wake())
  private members = none
  active: PartitionState[] = []
  private readonly quiet = new Set<PartitionState>()
  /** Whether a Fetch has ended, or the alarm has rung, since the last `update()`. */
  hasNews = false
  private respondedAt = 0
  /** The largest first record batch of a partition, in the latest response that had any. */
  private recordBatchBytes = 0
  private leftOutAt: number | null = null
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
    const { connection } = this.main.busy ? this.second : this.main
    const session = !this.pace.hasFailed && this.main.session.closing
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
    this.alarm.clear()
    for (const { connection } of [this.main, this.second]) if (connection !== except) connection.close()
    this.events.ended()
  }

  /** Makes a partition active. Returns false if it is not one of this broker's. */
  noteChange(state: PartitionState): boolean {
    if (this.quiet.delete(state)) this.active.push(state)
    return this.members.has(state)
  }

  /** Sends the Fetch that is due, if any. @param states this broker's partitions, if they may have changed */
  update(states?: readonly PartitionState[]): void {
    const { main, quiet, events } = this
    if (!states && !this.hasNews && this.active.length === 0 && (main.busy || quiet.size === 0)) return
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
    if ((active.length > 0 || !main.busy) && this.canSendOrWake()) this.decide()
    events.update(active, quiet.size > 0, Boolean(main.busy))
  }

  private isQuietOrWake(state: PartitionState): boolean {
    const { buffer, cursor, backoff } = state
    if (buffer.mayHaveRecords || cursor.lookup || state.resolvesInPart || backoff.error || backoff.retryAt) return false
    return this.main.session.isUpToDate(state) && this.mayReadOrWake(state)
  }

  /** Whether any partition `isStarvedOrWake()`. */
  hasStarvedOrWake(): boolean {
    if (this.quiet.size > 0 && !this.main.busy && this.canSendOrWake()) return true
    return this.active.some(state => this.isStarvedOrWake(state))
  }

  private canSendOrWake(): boolean {
    const { main, second } = this
    return !(main.busy && (second.busy || main.busy === 'rationed')) && this.run.isDueOrWake(this.pace.resumesAt)
  }

  /** Whether the partition's buffer is empty and no Fetch is in flight for it, although a Fetch could be sent now. */
  isStarvedOrWake(state: PartitionState): boolean {
    const { buffer } = state
    if (!buffer.isEmpty || isInFlight(this.main, state) || isInFlight(this.second, state)) return false
    if (this.leftOutAt !== null && !buffer.mayHaveBacklog) return false
    return this.canSendOrWake() && this.standingOrWake(state) === 'wanted'
  }

  private decide(): void {
    const { run, main, second, active, respondedAt, recordBatchBytes, leftOutAt, pace } = this
    const busy = main.busy ? main : second.busy ? second : null
    // Backlogs would take the room that a limited partition leaves, and keep it.
    const takesRoom = (state: PartitionState) =>
      state.buffer.hasBacklog && !state.buffer.fetchLimit && this.mayReadOrWake(state)
    if (active.some(takesRoom)) for (const { buffer } of active) buffer.liftLimit()
    const partitions = active.map(state => this.look(state, busy))
    const backlogs = active.filter(state => state.buffer.hasBacklog && busy?.session.includes(state)).length
    const { next, needsRoom, leavesOut } = nextFetch({
      limits: run.service,
      idleWorkers: run.idleWorkers,
      partitions,
      hasQuiet: this.quiet.size > 0,
      busy: busy && (busy === main ? 'main' : 'second'),
      inFlight: { maxBytes: busy?.maxBytes ?? 0, backlogs },
      time: now(),
      respondedAt,
      recordBatchBytes,
      leftOutAt,
      pace,
    })
    if (needsRoom) this.makeRoom()
    if (leavesOut) this.leftOutAt ??= now()
    if (this.awaitsOtherStartsOrWake(partitions)) return
    if (typeof next === 'number') this.alarm.ringBy(next)
    else if (next) run.inBackground(() => this.fetch(next))
  }

  private look(state: PartitionState, busy: FetchConnection | null): Seen {
    const { buffer, needsWholeBatch, isRepeated } = state
    const resolvesInPart = state.resolvesInPart || buffer.fetchLimit !== null
    const isAsked = busy !== null && isInFlight(busy, state)
    // A retry, or a partition that was passed over, until a Fetch is under way for it. That may find no records.
    const isUrgent =
      !isAsked &&
      buffer.mayHaveBacklog &&
      (this.retries.rankOf(state) === 'first' ||
        (buffer.keepsUp && this.run.isDueOrWake(buffer.backlogSince + passedOverMs)))
    const standing = this.standingOrWake(state)
    return { state, buffer, resolvesInPart, needsWholeBatch, isRepeated, standing, isInFlight: isAsked, isUrgent }
  }

  private standingOrWake(state: PartitionState): Candidate['standing'] {
    const { lookup } = state.cursor
    if (!this.mayReadOrWake(state)) return 'held'
    if (!lookup) return this.run.isDueOrWake(state.backoff.retryAt) ? 'wanted' : 'held'
    if (state.lookupDueAt > 0 || this.run.turns.has(state.name)) return 'held'
    return lookup === 'earliest' ? 'starting at earliest' : 'starting'
  }

  /**
   * Partitions with a commit know their start a round trip before those that begin at the earliest offset. If they were
   * fetched first, a job that leaves after a few records would never reach the others.
   */
  private awaitsOtherStartsOrWake(partitions: readonly Seen[]): boolean {
    if (this.respondedAt > 0 || this.main.busy || !partitions.some(each => each.standing === 'wanted')) return false
    const { run } = this
    const isAwaited = (state: PartitionState) =>
      state.cursor.lookup === 'earliest' && state.lookupDueAt === 0 && run.isWantedOrWake(state)
    return [...run.partitions.values()].some(
      state => isAwaited(state) && !run.isDueOrWake(state.assignedAt + startTogetherMs),
    )
  }

  private wake(): void {
    this.hasNews = true
    this.run.wakeFetchers()
  }

  private mayReadOrWake(state: PartitionState): boolean {
    return this.run.isWantedOrWake(state) && this.retries.mayAttemptOrWake(state)
  }

  /**
   * Frees memory by discarding the buffers of paused or backing-off partitions. Their records are fetched again later.
   */
  private makeRoom(): void {
    for (const state of this.active) {
      if (this.mayReadOrWake(state) || state.buffer.isEmpty || this.run.turns.has(state.name)) continue
      state.cursor.bufferEvicted()
      this.run.wake()
    }
  }

  private async fetch({ via: role, kind, due, minBytes, maxBytes, batchBytes, waitMs }: Fetch<Seen>) {
    const { run, overdue, pace, [role]: via } = this
    const { isolationLevel, rackId } = run.service.fetch
    const states = due.map(({ state }) => state)
    const { topics, session } = via.session.next(states, role === 'main' ? this.quiet : none, batchBytes)
    const sentAt = now()
    const dueMs = fetchOverdueMs + (pace.hasFailed ? 0 : waitMs + via.throttleMs)
    if (role === 'main') this.leftOutAt = null
    if (kind === 'long') pace.shortWaitMs = shortWait.minMs
    const watched = overdue.begin(dueMs, fetchOverdueMs, () => run.cluster.refresh([...via.session.asked.values()]))
    via.busy = kind
    via.maxBytes = Math.min(maxBytes, via.session.asked.size * run.service.maxBytesPerPartition)
    try {
      // `mayWait` is false on a shared socket, which a long poll would block. `FetchPace` then spaces the requests out.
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
    via.busy = undefined
    this.respondedAt = now()
    if (via === this.main) this.events.ended()
    this.wake()
  }

  private received(via: FetchConnection, response: FetchResponse, earlyByMs: number): void {
    const answers = via.session.received(response)
    const hasRecords = answers.some(({ asked, result }) => advances(result, asked.fetchOffset))
    via.throttleMs = response.clientSideThrottleTime
    this.pace.responded(hasRecords, via.throttleMs > 0, answers.some(({ result }) => result?.error) ? 0 : earlyByMs)
    if (hasRecords) this.recordBatchBytes = 0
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
    for (const asked of session.asked.values()) {
      const state = this.results.stateOf(asked)
      if (!state) continue
      this.results.failed(state, error)
      this.pace.failed(state.backoff.retryAt)
    }
    this.run.wake()
  }
}
