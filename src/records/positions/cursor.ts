import type { FetchedPartition } from '../../cluster/requests'
import type { Partition } from '../../group/partitions'
import { type BufferedRecords, FetchBuffer } from '../fetching/fetch-buffer'
import type { Service } from '../service'

/**
 * Which offset of the log an offset reset asks the partition's leader for:
 * - `earliest`, `latest`: its start or its end;
 * - `zero`: offset 0 if the log still has it, else its end. Imitates stock kafkajs' seek to -1 without `autoCommit`.
 */
export type Reset = 'earliest' | 'latest' | 'zero'

/**
 * The fetch states of Java's consumer, and `awaiting-rewind`. Records are fetched and handled only in `fetching`. Every
 * other state waits for a `lookup`, a request for offsets that `OffsetLookups` sends.
 */
type FetchState =
  /** Needs the group's `committed` offset. During `onPartitionsAssigned`, it may ask for the log's `end` in between. */
  | { readonly name: 'initializing'; readonly lookup: 'committed' | 'end' }
  /** Needs one end of the log, because the group has no offset, or the service has sought to -1 or -2. */
  | { readonly name: 'awaiting-reset'; readonly lookup: Reset }
  | { readonly name: 'fetching'; readonly lookup: null; position: bigint }
  /** Needs the `LogBounds`, because the log may have changed (`bounds`), or after OFFSET_OUT_OF_RANGE (`range`). */
  | { readonly name: 'awaiting-validation'; readonly lookup: 'bounds' | 'range'; position: bigint }
  /** Needs the group's committed offset, to deliver the uncommitted records again. */
  | { readonly name: 'awaiting-rewind'; readonly lookup: 'rewind'; position: bigint; readonly awaitsSeekUntil: number }

export type Lookup = NonNullable<FetchState['lookup']>

/** Who answers a lookup: the broker with this id, or the group's coordinator. */
export type LookupTarget = number | 'coordinator'

/** A lookup in flight, and the state that has asked for it. */
export interface SentLookup {
  readonly target: LookupTarget
  readonly state: object
}

/**
 * Where one partition is read: its position, the lookup that it waits for, and its fetched records. Workers take records
 * out of the buffer; every other change is a method below, named after what has happened. If that cannot happen in the
 * present state, the method throws. "One record" in docs/design.md has a diagram of the states.
 *
 * **A response counts only for the state that has asked for it.** Each transition makes a new state object, so a lookup
 * that it supersedes is ignored when it returns. A Fetch is ignored likewise, unless the buffer still ends at its offset.
 */
export class Cursor {
  private state: FetchState = { name: 'initializing', lookup: 'committed' }
  private records: FetchBuffer
  /** The lookup that was sent last, until it has ended. */
  private inFlight: SentLookup | null = null

  constructor(
    private readonly partition: Partition,
    private readonly service: Service,
  ) {
    this.records = new FetchBuffer(partition, service)
  }

  /** The offset after the last record that the handler has finished; null while it is not known. */
  get position(): bigint | null {
    return 'position' in this.state ? this.state.position : null
  }

  /** The position, for callers whose state has one, such as those of a handler. Throws in any other. */
  get knownPosition(): bigint {
    return this.positioned.position
  }

  /** False while the position is unknown, and if the service has resolved an offset that no log can have. */
  get hasValidPosition(): boolean {
    return this.position !== null && this.position >= 0n
  }

  /** What has to be looked up before the partition is fetched or handled; null if nothing. */
  get lookup(): Lookup | null {
    return this.state.lookup
  }

  get buffer(): BufferedRecords {
    return this.records
  }

  get isInitializing(): boolean {
    return this.state.name === 'initializing'
  }

  get awaitsValidation(): boolean {
    return this.state.name === 'awaiting-validation'
  }

  /** Until when the lookup is put off because a seek is expected, by `now()`; 0 if none is. */
  get awaitsSeekUntil(): number {
    return this.state.name === 'awaiting-rewind' ? this.state.awaitsSeekUntil : 0
  }

  /** Whether the position is known, and greater than `offset`. */
  isPast(offset: bigint): boolean {
    const { position } = this
    return position !== null && position > offset
  }

  // ---- Seeks

  /**
   * False while initializing, because the committed offset has to be read in any case. A `consumer.seek()` is pending
   * until a pass of the consume loop finds this true, and no handler running. Until then, responses count as usual.
   */
  get takesSeek(): boolean {
    return !this.isInitializing
  }

  /**
   * A seek is carried out, to an offset or to one end of the log. It discards the buffer, and takes the place of any
   * lookup: one in flight is not cancelled, but its response is ignored. A reset or a rewind is dropped for good, while
   * a validation that `KnownLog` still needs follows, for the new position. Every state allows this, because a release
   * with `autoCommit` carries a pending seek out even while initializing.
   */
  sought(target: bigint | Reset): void {
    this.goTo(target)
  }

  // ---- Lookups

  /** Whether `target` has yet to answer a lookup, even a superseded one. It gets no other until then. */
  isAsking(target: LookupTarget): boolean {
    return this.inFlight?.target === target
  }

  /** The lookup has been sent. One that is still in flight to another target, such as a former leader, is given up. */
  lookupSent(target: LookupTarget): SentLookup {
    this.inFlight = { target, state: this.state }
    return this.inFlight
  }

  /** A lookup has been answered or has failed. Only the outcome of a `current` one may be used. */
  lookupEnded(sent: SentLookup): 'current' | 'superseded' {
    if (sent !== this.inFlight) return 'superseded'
    this.inFlight = null
    return sent.state === this.state ? 'current' : 'superseded'
  }

  // ---- Initializing and reset. `Starts` chooses the offsets.

  /** The group has no offset while `onPartitionsAssigned` runs, so the log's end has to be noted now. */
  logEndNeeded(): void {
    this.expect('initializing')
    this.state = { name: 'initializing', lookup: 'end' }
  }

  logEndNoted(): void {
    this.expect('initializing')
    this.state = { name: 'initializing', lookup: 'committed' }
  }

  /** A lookup has found where reading starts, or which end of the log to ask for. */
  startFound(start: bigint | Reset): void {
    this.expect('initializing', 'awaiting-reset')
    this.goTo(start)
  }

  // ---- Fetching

  /**
   * Whether the response to a Fetch at `offset` may be used. Not during a lookup, which may move the position back: a
   * handler could commit the newer records, and so skip older ones.
   */
  takesFetchAt(offset: bigint): boolean {
    return this.state.name === 'fetching' && this.records.fetchOffset === offset
  }

  recordsFetched(fetched: FetchedPartition): void {
    this.expect('fetching')
    this.records.add(fetched)
  }

  /** The broker is known to have further records, or none. For a backlog, a Fetch does not wait for `minBytes`. */
  backlogSeen(hasBacklog: boolean): void {
    this.records.hasBacklog = hasBacklog
  }

  /** Other partitions need the buffer's memory. Its records are fetched again later. */
  bufferEvicted(): void {
    this.enter({ ...this.positioned }, this.records.startOffset)
  }

  /** The buffer does not begin at the position, or has records that a failed handler may have modified. */
  bufferOutdated(): void {
    this.enter({ ...this.state })
  }

  // ---- Handling

  /** The service has handled the records before `position`. This is no transition, and supersedes no lookup. */
  resolved(position: bigint): void {
    this.positioned.position = position
  }

  /** An interrupted handler has taken back its work from `position` on. */
  rolledBack(position: bigint): void {
    this.enter({ ...this.positioned, position })
  }

  // ---- Validation. The buffer is kept meanwhile: it may have the last copy of records that retention has deleted.

  /** `KnownLog` has seen a sign of another log. It says so again after any lookup that comes first. */
  logMayHaveChanged(): void {
    if (this.state.name !== 'fetching') return
    this.state = { name: 'awaiting-validation', lookup: 'bounds', position: this.knownPosition }
  }

  offsetOutOfRange(): void {
    this.expect('fetching')
    this.state = { name: 'awaiting-validation', lookup: 'range', position: this.knownPosition }
  }

  /** The leader's log has to be read from `position`, which may be the old one. The buffer may be from another log. */
  validated(position: bigint): void {
    this.expect('awaiting-validation')
    this.goTo(position)
  }

  /** Retention has deleted buffered records. They cannot be fetched again, so they are handled first. */
  bufferIsLastCopy(): void {
    this.expect('awaiting-validation')
    this.resume()
  }

  // ---- Rewind. `Rewinds` chooses the offset.

  /** A rebalance listener may have discarded the uncommitted records. It may still seek until `awaitsSeekUntil`. */
  rewindNeeded(awaitsSeekUntil: number): void {
    this.enter({ name: 'awaiting-rewind', lookup: 'rewind', position: this.knownPosition, awaitsSeekUntil })
  }

  /** The records from `offset` on are delivered again, or none if it is null. */
  rewound(offset: bigint | null): void {
    this.expect('awaiting-rewind')
    if (offset === null) this.resume()
    else this.goTo(offset)
  }

  // ---- The end

  /** The partition is being released, or lost: drops the buffer and any lookup in flight. The position stays. */
  abandoned(): void {
    this.enter({ ...this.state })
  }

  /** Goes on with the same position and buffer. */
  private resume(): void {
    this.state = { name: 'fetching', lookup: null, position: this.knownPosition }
  }

  private goTo(target: bigint | Reset): void {
    if (typeof target === 'bigint') this.enter({ name: 'fetching', lookup: null, position: target })
    else this.enter({ name: 'awaiting-reset', lookup: target })
  }

  /** Enters a state with an empty buffer. The next Fetch begins at `fetchOffset`, by default the position. */
  private enter(state: FetchState, fetchOffset = 'position' in state ? state.position : undefined): void {
    this.state = state
    this.records = new FetchBuffer(this.partition, this.service, fetchOffset)
  }

  private get positioned(): Extract<FetchState, { position: bigint }> {
    if ('position' in this.state) return this.state
    throw new Error(`${this.partition.name} has no position while it is ${this.state.name}`)
  }

  private expect(...names: FetchState['name'][]): void {
    if (!names.includes(this.state.name))
      throw new Error(`${this.partition.name} is ${this.state.name}, not ${names.join(' or ')}`)
  }
}
