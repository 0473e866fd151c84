import type { FetchedPartition } from '../../../cluster/requests'
import type { Partition } from '../../group/partitions'
import { type BufferedRecords, FetchBuffer } from '../fetching/fetch-buffer'
import type { Service } from '../service'

/**
 * Which offset an offset reset asks the partition's leader for:
 * - `earliest`, `latest`: the start or the end of the log;
 * - `zero`: offset 0 if the log still has it, else the end. Imitates kafkajs' seek to -1 without `autoCommit`.
 */
export type Reset = 'earliest' | 'latest' | 'zero'

/**
 * The fetch states of Java's consumer, plus `awaiting-rewind`. Records are fetched and handled only in `fetching`.
 * Every other state waits for a *lookup*: a request for offsets (OffsetFetch or ListOffsets), which `OffsetLookups`
 * sends.
 */
type FetchState =
  /**
   * Needs the group's `committed` offset. If there is none during `onPartitionsAssigned`, it may need the log's `end`.
   */
  | { readonly name: 'initializing'; readonly lookup: 'committed' | 'end' }
  /** Needs one end of the log, because the group has no offset, or the service has sought to -1 or -2. */
  | { readonly name: 'awaiting-reset'; readonly lookup: Reset }
  | { readonly name: 'fetching'; readonly lookup: null; position: bigint }
  /** Needs the `LogBounds`, because the log may have changed (`bounds`), or after OFFSET_OUT_OF_RANGE (`range`). */
  | { readonly name: 'awaiting-validation'; readonly lookup: 'bounds' | 'range'; position: bigint }
  /** Needs the group's committed offset, to deliver the uncommitted records again (see `Rewinds`). */
  | { readonly name: 'awaiting-rewind'; readonly lookup: 'rewind'; position: bigint; readonly dueAt: number }

export type Lookup = NonNullable<FetchState['lookup']>

/** Who answers a lookup: the broker with this id, or the group's coordinator. */
export type LookupTarget = number | 'coordinator'

/** A lookup in flight, and the state that has asked for it. */
export interface SentLookup {
  readonly target: LookupTarget
  readonly state: object
}

/**
 * Holds one partition's position, the offset lookup that the partition waits for, and its fetched records. Workers take
 * records out of the buffer. Every other change goes through a method below, which is named after the event that has
 * happened, and throws if that event is impossible in the current state.
 *
 * ```
 * initializing ── no offset ──► awaiting-reset ◄── a seek to -1 or -2
 *      │                             │
 *      └──────────► fetching ◄───────┘◄── a seek to an offset
 *                   ▲      ▲
 *   a new leader,   │      │  rebalance events with uncommitted records,
 *   or out of range ▼      ▼  or an interrupted transaction
 *   awaiting-validation ─► awaiting-rewind
 * ```
 *
 * **A response is used only if the state has not changed since the request was sent.** Each transition creates a new
 * state object, so `lookupEnded()` recognizes an outdated lookup by comparing the objects. A Fetch response is used
 * only in `fetching`, and only if the buffer still ends at the offset that was requested.
 */
export class Cursor {
  private current: FetchState = { name: 'initializing', lookup: 'committed' }
  private records: FetchBuffer
  /** The lookup that was sent last; null once it has been answered or has failed. */
  private inFlight: SentLookup | null = null

  constructor(
    private readonly partition: Partition,
    private readonly service: Service,
  ) {
    this.records = new FetchBuffer(partition, service)
  }

  /** A running `eachMessage` only counts its records, so it has to update the position before the state is read. */
  private get state(): FetchState {
    this.partition.tellTurn()
    return this.current
  }

  /** The offset after the last record that the handler has finished; null while it is not known. */
  get position(): bigint | null {
    const { state } = this
    return 'position' in state ? state.position : null
  }

  /** The position, for callers that know that there is one, such as during a handler call. Throws if there is none. */
  get knownPosition(): bigint {
    return this.positioned.position
  }

  /** False while the position is unknown, and if the service has resolved an offset that no log can have. */
  get hasValidPosition(): boolean {
    return this.position !== null && this.position >= 0n
  }

  /** The offset lookup that has to succeed before the partition is fetched or handled; null if none is needed. */
  get lookup(): Lookup | null {
    return this.state.lookup
  }

  get buffer(): BufferedRecords {
    this.partition.tellTurn()
    return this.records
  }

  get isInitializing(): boolean {
    return this.state.name === 'initializing'
  }

  get awaitsValidation(): boolean {
    return this.state.name === 'awaiting-validation'
  }

  /** The earliest time of a rewind's lookup, by `now()`; 0 if that lookup is not delayed, or no rewind is under way. */
  get rewindDueAt(): number {
    return this.state.name === 'awaiting-rewind' ? this.state.dueAt : 0
  }

  /** Whether the position is known, and greater than `offset`. */
  isPast(offset: bigint): boolean {
    const { position } = this
    return position !== null && position > offset
  }

  // ---- Seeks

  /**
   * Whether a seek can be applied. False while initializing, because the committed offset has to be read even if the
   * service seeks. A `consumer.seek()` stays pending until this is true and the partition's handler is not running.
   * While the seek is pending, responses to lookups and Fetch requests are still used.
   */
  get takesSeek(): boolean {
    return !this.isInitializing
  }

  /**
   * Applies a seek, to an offset or to one end of the log, and discards the buffer. A lookup in flight is not
   * cancelled, but its response will be ignored. A pending offset reset or rewind is dropped. If `KnownLog` still needs
   * a validation, the new position is validated afterwards.
   *
   * This is allowed in every state: with `autoCommit`, a member that gives up a partition applies a pending seek even
   * while initializing.
   */
  sought(target: bigint | Reset, recordsToFetch?: number): void {
    const { recordBytes } = this.records
    this.goTo(target)
    if (recordsToFetch && recordBytes) this.records.fetchLimit = Math.ceil(recordsToFetch * recordBytes)
  }

  // ---- Lookups

  /**
   * Whether `target` has yet to answer a lookup, even a superseded one. Until then, no further lookup is sent there.
   */
  isAsking(target: LookupTarget): boolean {
    return this.inFlight?.target === target
  }

  /** Records that a lookup was sent. It supersedes a lookup in flight to another target, such as a former leader. */
  lookupSent(target: LookupTarget): SentLookup {
    this.inFlight = { target, state: this.state }
    return this.inFlight
  }

  /**
   * Records that a lookup has been answered or has failed. Returns `superseded` if the state has changed or another
   * lookup was sent meanwhile. The caller must then ignore the outcome.
   */
  lookupEnded(sent: SentLookup): 'current' | 'superseded' {
    if (sent !== this.inFlight) return 'superseded'
    this.inFlight = null
    return sent.state === this.state ? 'current' : 'superseded'
  }

  // ---- Initializing and reset. `Starts` chooses the offsets.

  /** Asks for the end of the log, because the group has no committed offset while `onPartitionsAssigned` runs. */
  logEndNeeded(): void {
    this.expect('initializing')
    this.current = { name: 'initializing', lookup: 'end' }
  }

  logEndNoted(): void {
    this.expect('initializing')
    this.current = { name: 'initializing', lookup: 'committed' }
  }

  /** Sets the offset at which reading starts, or the end of the log that has to be looked up to find that offset. */
  startFound(start: bigint | Reset): void {
    this.expect('initializing', 'awaiting-reset')
    this.goTo(start)
  }

  // ---- Fetching

  /**
   * Whether the response to a Fetch at `offset` may be used. False while a lookup is needed, because its result may
   * move the position back. If a handler got the fetched records first, it could commit them and so skip the older
   * records.
   */
  takesFetchAt(offset: bigint): boolean {
    return this.state.name === 'fetching' && this.records.fetchOffset === offset
  }

  recordsFetched(fetched: FetchedPartition): void {
    this.expect('fetching')
    this.records.add(fetched)
  }

  /**
   * Records whether the broker has further records (a backlog). With a backlog, a Fetch does not wait for `minBytes`.
   */
  backlogSeen(hasBacklog: boolean): void {
    this.records.backlogSeen(hasBacklog)
  }

  /** Discards the buffer because other partitions need the memory. The records are fetched again later. */
  bufferEvicted(): void {
    this.enter({ ...this.positioned }, this.records.startOffset)
  }

  /**
   * Discards the buffer because it does not begin at the position, or because a failed handler may have modified its
   * records. The next Fetch begins at the position.
   */
  bufferOutdated(): void {
    this.enter({ ...this.state })
  }

  // ---- Handling

  /**
   * Sets the next offset to handle. Updates the current state object in place, so the response to a lookup that is in
   * flight is still accepted.
   */
  resolved(position: bigint): void {
    this.positioned.position = position
  }

  /** Moves back to `position` and discards the buffer, because an interrupted handler may have rolled back its work. */
  rolledBack(position: bigint): void {
    this.enter({ ...this.positioned, position })
  }

  // ---- Validation. The buffer is kept meanwhile: it may have the last copy of records that retention has deleted.

  /**
   * Starts a validation because `KnownLog` suspects that the log has changed. Does nothing if the partition already
   * waits for a lookup: `OffsetLookups` calls this method again after that lookup.
   */
  logMayHaveChanged(): void {
    if (this.state.name !== 'fetching') return
    this.current = { name: 'awaiting-validation', lookup: 'bounds', position: this.knownPosition }
  }

  offsetOutOfRange(): void {
    this.expect('fetching')
    this.current = { name: 'awaiting-validation', lookup: 'range', position: this.knownPosition }
  }

  /**
   * Ends the validation, and fetches from `position`, which may be unchanged. The buffer is discarded, because its
   * records may no longer be in the leader's log.
   */
  validated(position: bigint): void {
    this.expect('awaiting-validation')
    this.goTo(position)
  }

  /** Ends the validation and keeps the buffer: retention has deleted its records, so they cannot be fetched again. */
  bufferIsLastCopy(): void {
    this.expect('awaiting-validation')
    this.resume()
  }

  // ---- Rewind. `Rewinds` chooses the offset.

  /**
   * Starts a rewind, because a REBALANCING or GROUP_JOIN listener may have discarded the uncommitted records, or a
   * transaction was interrupted. The lookup of the committed offset is delayed until `dueAt`, in case the listener
   * still seeks, or the coordinator has yet to show a transaction's offset.
   */
  rewindNeeded(dueAt: number): void {
    this.enter({ name: 'awaiting-rewind', lookup: 'rewind', position: this.knownPosition, dueAt })
  }

  /** Ends the rewind. The records from `offset` on are delivered next; if `offset` is null, the position stays. */
  rewound(offset: bigint | null): void {
    this.expect('awaiting-rewind')
    if (offset === null) this.resume()
    else this.goTo(offset)
  }

  // ---- The end

  /**
   * Discards the buffer and any lookup in flight, as the partition is being given up or is lost. The position stays.
   */
  abandoned(): void {
    this.enter({ ...this.state })
  }

  /** Goes on with the same position and buffer. */
  private resume(): void {
    this.current = { name: 'fetching', lookup: null, position: this.knownPosition }
  }

  private goTo(target: bigint | Reset): void {
    if (typeof target === 'bigint') this.enter({ name: 'fetching', lookup: null, position: target })
    else this.enter({ name: 'awaiting-reset', lookup: target })
  }

  /** Enters a state with an empty buffer. The next Fetch begins at `fetchOffset`, by default the position. */
  private enter(state: FetchState, fetchOffset = 'position' in state ? state.position : undefined): void {
    this.partition.tellTurn()
    this.current = state
    this.records = new FetchBuffer(this.partition, this.service, fetchOffset)
  }

  private get positioned(): Extract<FetchState, { position: bigint }> {
    const { state } = this
    if ('position' in state) return state
    throw new Error(`${this.partition.name} has no position while it is ${state.name}`)
  }

  private expect(...names: FetchState['name'][]): void {
    if (!names.includes(this.state.name))
      throw new Error(`${this.partition.name} is ${this.state.name}, not ${names.join(' or ')}`)
  }
}
