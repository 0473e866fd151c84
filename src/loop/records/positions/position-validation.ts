import { byName, byTopic, errorOf } from '../../../cluster/by-topic'
import { kindOf, retriableError } from '../../../cluster/failures'
import type { Address } from '../../../cluster/requests'
import { whileOverdue } from '../../../support/alarm'
import type { Commits } from '../commits/commits'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { type KnownLog, known, type LogBounds } from './known-log'
import { lookupOverdueMs, type OffsetResults, offsetOf } from './offset-responses'

/**
 * The timeout of an OffsetForLeaderEpoch request, on top of the time that the preceding ListOffsets requests took.
 * After a failure, later validations still send the request, because the network may have been at fault. But they use
 * the shorter timeout, so that a broker that never answers the request delays them only briefly.
 */
const epochEndsMs = { usual: 500, afterFailure: 50 }
/** How often a validation is retried if OffsetForLeaderEpoch returns an error code for the partition. */
const epochRetries = 3
/** Stands for a log end that is not known. It is greater than every offset, so no offset counts as truncated. */
const unbounded = 2n ** 63n

/** A leader's responses to the ListOffsets requests of one lookup, and how long they took. */
interface ListedOffsets {
  readonly logStarts: OffsetResults
  readonly logEnds: OffsetResults
  readonly highWatermarks: OffsetResults
  readonly tookMs: number
}

interface LeaderResponses extends ListedOffsets {
  readonly epochEnds: OffsetResults
  readonly nextEpochEnds: OffsetResults
  readonly recreated: ReadonlySet<PartitionState>
  readonly replaced: ReadonlySet<PartitionState>
}

/**
 * Checks that a partition's position is still in the leader's log, as Java's consumer does (KIP-320). The log may have
 * been truncated in an unclean leader election, shortened by retention, or replaced by that of a recreated topic.
 *
 * A validation is due after OFFSET_OUT_OF_RANGE, or when `KnownLog` suspects a change. `OffsetLookups` then sends
 * ListOffsets, and calls `fetchEpochEnds()`, `fetchNextEpochEnds()`, `findRecreated()`, `findReplaced()` and
 * `validate()`, in that order.
 */
export class PositionValidation {
  private epochEndsMs = epochEndsMs.usual

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly retries: Retries,
  ) {}

  /** For the partitions that await validation, asks where the leader epoch of their last fetched records ends. */
  fetchEpochEnds(leader: Address, states: readonly PartitionState[], listed: ListedOffsets): Promise<OffsetResults> {
    const isValidatedHere = ({ name, cursor }: PartitionState) =>
      cursor.awaitsValidation && !errorOf(listed.logStarts.get(name))
    return this.requestEpochEnds(leader, states.filter(isValidatedHere), listed.tookMs)
  }

  /**
   * For the partitions with `fromBeginning` whose log has lost records, asks about the following epoch too. That tells
   * a truncation from a recreated topic. A recreated topic can be in the same epoch as the old topic, and then reports
   * the end of its log as that epoch's end. Only after an election does the leader know the following epoch.
   */
  fetchNextEpochEnds(
    leader: Address,
    states: readonly PartitionState[],
    listed: ListedOffsets,
    epochEnds: OffsetResults,
  ): Promise<OffsetResults> {
    const mayBeRecreated = ({ name, topic, cursor: { position }, log }: PartitionState) =>
      this.run.service.fromBeginning(topic) &&
      position !== null &&
      log.hasLost(position, BigInt(epochEnds.get(name)?.offset ?? -1))
    return this.requestEpochEnds(leader, states.filter(mayBeRecreated), listed.tookMs, log => log.epoch + 1)
  }

  /**
   * Finds the partitions whose topic was recreated, however long its log is by now. The leader itself must confirm an
   * epoch that is too low for the old log, and so must the coordinator, as a leader that is cut off may not know that
   * it was replaced.
   *
   * The group must also have no offset, as Kafka deletes those with their topic. If it never had one, only an epoch below
   * that of the last record counts, because other implementations of the broker may move a leader without a new epoch.
   */
  async findRecreated(leader: Address, states: readonly PartitionState[], { tookMs }: ListedOffsets) {
    const { coordinator } = this.run
    const suspects = states.filter(({ cursor, log }) => cursor.awaitsValidation && log.outdatedEpoch !== null)
    const epochs = new Map(suspects.map(({ log }) => [log, log.outdatedEpoch!]))
    const ends = await this.requestEpochEnds(leader, suspects, tookMs, log => epochs.get(log)! + 1)
    const confirmed = suspects.filter(({ name }) => ends.get(name)?.offset === '-1' && !ends.get(name)!.errorCode)
    if (confirmed.length === 0) return new Set<PartitionState>()
    const topics = byTopic(confirmed, ({ partition }) => ({ partition: partition.id }))
    const [leaderships, offsets] = await Promise.all([
      this.leadershipsAtCoordinator(confirmed),
      coordinator.send(broker => broker.offsetFetch({ groupId: coordinator.groupId, topics })).then(byName),
    ])
    const isRecreated = ({ name, log, committed }: PartitionState) => {
      const [epoch, current, offset] = [epochs.get(log)!, leaderships.get(name), offsets.get(name)]
      if (current?.leader !== leader.nodeId || current.leaderEpoch !== epoch) return false
      return !errorOf(offset) && Number(offset!.offset) < 0 && (committed.offset !== null || epoch < log.epoch)
    }
    return new Set(confirmed.filter(isRecreated))
  }

  /**
   * Finds the partitions whose log only seems too short, because `leader` has been replaced. A broker that wakes from a
   * freeze answers as the leader for a moment, without the records that its successor has taken. So the coordinator is asked.
   */
  async findReplaced(leader: Address, states: readonly PartitionState[], { highWatermarks }: ListedOffsets) {
    const suspects = states.filter(({ name, cursor }) => {
      const end = highWatermarks.get(name)
      return cursor.lookup === 'range' && !errorOf(end) && cursor.isPast(BigInt(end!.offset))
    })
    if (suspects.length === 0) return new Set<PartitionState>()
    const leaderships = await this.leadershipsAtCoordinator(suspects)
    const isReplaced = ({ name, topic, partition }: PartitionState) => {
      const [current, own] = [leaderships.get(name), this.run.cluster.partitions(topic)[partition.id]]
      // With an older epoch than the member's own, it is the coordinator that is out of date.
      return (
        current && current.leader !== leader.nodeId && (current.leaderEpoch ?? -1) >= Math.max(0, own?.leaderEpoch ?? 0)
      )
    }
    return new Set(suspects.filter(isReplaced))
  }

  private async leadershipsAtCoordinator(states: readonly PartitionState[]) {
    const topics = [...new Set(states.map(({ topic }) => topic))]
    const { topicMetadata } = await this.run.coordinator.send(broker => broker.metadata(topics))
    return byName({
      responses: topicMetadata.map(({ topic, partitionMetadata }) => ({
        topic,
        partitions: partitionMetadata.map(each => ({ ...each, partition: each.partitionId })),
      })),
    })
  }

  /**
   * Brings the buffer, the position and the committed offset in line with the log that the leader has just reported.
   * OFFSET_OUT_OF_RANGE alone does not move the position, because a lagging replica returns that error for valid
   * offsets too. Throws if the responses lack an offset that is needed.
   */
  validate(state: PartitionState, responses: LeaderResponses): void {
    if (responses.replaced.has(state)) throw retriableError('The broker no longer leads the partition')
    const bounds = this.boundsOf(state, responses)
    const { service } = this.run
    const { cursor, partition, log } = state
    const { knownPosition: position, lookup, buffer } = cursor
    if (bounds.start < 0n || bounds.highWatermark < 0n) throw retriableError('The leader does not know its offsets yet')
    log.checked(bounds.isRecreated)
    const isLastCopy = !bounds.isRecreated && position < bounds.start && !buffer.isEmpty
    const resumeAt = isLastCopy ? position : log.resumeAt(position, bounds, service.fromBeginning(state.topic))
    if (resumeAt < position || bounds.isRecreated) state.wait.logReplaced()
    if (resumeAt !== position) {
      cursor.validated(known(resumeAt))
      this.commits.wasReset(state)
      if (resumeAt < bounds.end) cursor.backlogSeen(true)
      service.events.offsetOutOfRange(partition, position, resumeAt)
    } else {
      if (isLastCopy) cursor.bufferIsLastCopy()
      else cursor.validated(position)
      if (lookup === 'range')
        this.retries.requestFailed(state, retriableError(`Offset ${buffer.fetchOffset} is out of range`))
    }
    this.commits.withdrawIf(state, committed => log.isCutOff(committed, bounds), resumeAt < position)
  }

  private boundsOf(state: PartitionState, responses: LeaderResponses): LogBounds {
    const { logStarts, logEnds, highWatermarks, epochEnds, nextEpochEnds } = responses
    const { name, log } = state
    const { knownPosition: position, lookup } = state.cursor
    const start = offsetOf(logStarts, state)
    const errorCode = epochEnds.get(name)?.errorCode || nextEpochEnds.get(name)?.errorCode
    if (errorCode) {
      const error = retriableError(`error code ${errorCode} for the leader epoch of ${name}`)
      if (log.countEpochError() <= epochRetries) throw error
      this.reportMissingEpochs(error)
    }
    const epochEnd = BigInt(epochEnds.get(name)?.offset ?? -1)
    // A new leader's high watermark lags until its followers have fetched, and Kafka withholds it meanwhile (KIP-207).
    // So a high watermark that is missing or below the position is ignored, unless OFFSET_OUT_OF_RANGE or the end of
    // the epoch has shown that the position is no longer in the log.
    const isRecreated = responses.recreated.has(state)
    const isLost = isRecreated || lookup === 'range' || log.hasLost(position, epochEnd)
    const isWithheld = [logEnds, highWatermarks].some(results => errorOf(results.get(name)))
    if (!isLost && (isWithheld || offsetOf(highWatermarks, state) < position))
      return { start, end: unbounded, highWatermark: unbounded, epochEnd }
    const hasLaterEpoch = BigInt(nextEpochEnds.get(name)?.offset ?? -1) >= 0n
    const [end, highWatermark] = [offsetOf(logEnds, state), offsetOf(highWatermarks, state)]
    return { start, end, highWatermark, epochEnd, hasLaterEpoch, isRecreated }
  }

  /**
   * Sends OffsetForLeaderEpoch. Rejects if the leader cannot be reached. After any other failure it returns no results,
   * so that the partitions of a broker that does not answer this request are still consumed.
   */
  private async requestEpochEnds(
    leader: Address,
    states: readonly PartitionState[],
    listOffsetsMs: number,
    epochOf = (log: KnownLog) => log.epoch,
  ) {
    const { cluster } = this.run
    const none = new Map<string, never>()
    const asked = states.filter(({ log }) => epochOf(log) >= 0)
    if (asked.length === 0) return none
    const topics = byTopic(asked, ({ partition, log }) => ({ partition: partition.id, epoch: epochOf(log) }))
    try {
      const limitMs = this.epochEndsMs + listOffsetsMs
      const response = cluster.sendOptional(leader, broker => broker.offsetForLeaderEpoch({ topics }), limitMs)
      const results = byName(await whileOverdue(response, lookupOverdueMs, () => cluster.refresh(asked)))
      this.epochEndsMs = epochEndsMs.usual
      return results
    } catch (error) {
      if (kindOf(error) === 'unreachable') throw error
      this.epochEndsMs = epochEndsMs.afterFailure
      this.reportMissingEpochs(error)
      return none
    }
  }

  private reportMissingEpochs(error: unknown): void {
    const consequence = 'a truncated log is noticed only while it is shorter than the position'
    this.run.reporter.featureUnavailable('OffsetForLeaderEpoch', error, consequence)
  }
}
