import { isFenced, kindOf, typeOf } from '../cluster/failures'
import { byTopic, nameOf, type Offsets, type PartitionOffset } from '../cluster/requests'
import { now } from '../timing'
import { CommitQueue, offsetOf } from './commit-queue'
import type { PartitionState, RunState } from './state'

/** The longest that an auto commit holds up its partition. After this time the commit goes on in the background. */
const maxWaitMs = 500
/** Offsets are committed at this interval even if no batch ends, as when long batches share one worker. */
const overdueMs = 1500

/** Decides what is committed, and when: automatically by the options of `run()`, or because the service asks. */
export class Commits {
  /**
   * Whether the service defers its commits: true once a handler has returned before the service committed its records.
   * Null until a handler has returned, and always null with `autoCommit`.
   */
  areDeferred: boolean | null = null
  private readonly queue: CommitQueue
  /** Partitions whose position has changed since it was last sent. An auto commit covers only these. */
  private readonly dirty = new Set<PartitionState>()
  private lastCommitAt = now()

  constructor(private readonly run: RunState) {
    this.queue = new CommitQueue(run)
  }

  /** The handler is done with the records before `position`. */
  resolve(state: PartitionState, position: bigint): void {
    state.position = position
    this.dirty.add(state)
  }

  handlerReturned(state: PartitionState): void {
    if (!this.run.service.autoCommit) this.areDeferred ||= state.stored > this.sentOffset(state)
  }

  /** A seek or a reset has set the position. Stock kafkajs commits that at once, too. */
  moved(state: PartitionState): void {
    // Without an initial offset, even a seek to where the partition began counts as uncommitted.
    if (this.run.service.autoCommit) state.initial = -1n
    this.dirty.add(state)
    this.autoCommitIdlePartitions()
  }

  /** Moves the position back to the committed offset, but not below `limit`. */
  rewindToCommitted(state: PartitionState, limit: bigint): void {
    const committed = this.sentOffset(state)
    if (committed < state.position) state.position = committed > limit ? committed : limit
  }

  /** Whether `autoCommitInterval` or `autoCommitThreshold` is reached. */
  get isDue(): boolean {
    const { autoCommitInterval: interval, autoCommitThreshold: threshold } = this.run.service
    if (interval != null && now() - this.lastCommitAt >= interval) return true
    if (threshold == null) return false
    let resolved = 0n
    for (const state of this.dirty) resolved += state.position - this.sentOffset(state)
    return resolved >= threshold
  }

  get isOverdue(): boolean {
    return now() - this.lastCommitAt >= overdueMs
  }

  /**
   * With `autoCommit`, commits the resolved offsets. Unless `isUrgent`, they wait for the OffsetCommit in flight and are
   * then sent in one request.
   */
  autoCommit(isUrgent = false): void {
    if (this.run.service.autoCommit) this.lastCommitAt = now()
    this.commitResolved([...this.dirty], isUrgent)
  }

  /**
   * The auto commit of a stop, a hand-over or a seek. It leaves out the partitions of a running `eachBatch`, which may have
   * resolved records that it has yet to write. Stock kafkajs does not commit those at such moments either.
   */
  autoCommitIdlePartitions(): void {
    const { service, turns } = this.run
    this.commitResolved([...this.dirty].filter(({ name }) => service.eachMessage || !turns.has(name)))
  }

  private commitResolved(states: readonly PartitionState[], isUrgent = false): void {
    if (!this.run.service.autoCommit) return
    for (const state of states) {
      this.dirty.delete(state)
      if (state.position !== this.sentOffset(state)) this.addPosition(state)
    }
    if (isUrgent || this.queue.isIdle) this.queue.send()
  }

  /** Waits for the commits of a partition, unless the coordinator is slow or refuses them: kept partitions must not pause. */
  async waitBriefly({ name }: PartitionState, until: 'sent' | 'accepted'): Promise<void> {
    const { queue } = this
    const deadline = now() + maxWaitMs
    while ((until === 'sent' ? queue.hasUnsent(name) : queue.latest(name)) && !queue.isStalled) {
      if (now() >= deadline) queue.isStalled = true
      else await queue.changed.wait(deadline - now())
    }
  }

  /** Sends the last commits of partitions that are handed over, and waits for the responses. */
  async flush(states: readonly PartitionState[]): Promise<void> {
    const { queue, run } = this
    this.autoCommitIdlePartitions()
    // Without any commit the next owner would begin at the end again, and skip what was produced meanwhile.
    for (const state of states)
      if (
        run.service.autoCommit &&
        !run.service.fromBeginning(state.topic) &&
        state.committed < 0n &&
        !queue.latest(state.name)
      )
        this.addPosition(state)
    queue.send()
    while (states.some(({ name, partition }) => partition.phase !== 'gone' && queue.latest(name)))
      await queue.changed.wait()
  }

  /** Retries failed commits as soon as a rebalance round ends: handlers of kept partitions may be waiting for one. */
  roundEnded(): void {
    this.queue.retryNow()
  }

  /** Called when the member no longer owns the partition. Its queued commit fails. */
  drop(state: PartitionState): void {
    this.dirty.delete(state)
    this.queue.send()
    this.queue.changed.notify()
  }

  /** `uncommittedOffsets()` of `eachBatch`. */
  uncommitted(): Offsets {
    const states = [...this.run.partitions.values()].filter(
      state => state.position >= 0n && state.position !== this.committedOffset(state),
    )
    return { topics: byTopic(states, entryOf) }
  }

  /**
   * A commit that the service asks for. Resolves when the coordinator has accepted it. Rejects if the coordinator refuses it for
   * good, or the partition is lost first.
   */
  async commit({ topics }: Offsets): Promise<void> {
    this.lastCommitAt = now()
    const commits = topics.flatMap(({ topic, partitions }) => partitions.map(entry => this.addExplicit(topic, entry)))
    this.queue.send()
    await Promise.all(commits)
  }

  private async addExplicit(topic: string, entry: PartitionOffset): Promise<void> {
    const { partitions, turns, membership, service } = this.run
    const offset = offsetOf(entry)
    const name = nameOf(topic, entry.partition)
    const state = partitions.get(name)
    const turn = turns.get(name)
    // The partition was lost while its handler ran: other members may have committed later offsets meanwhile.
    if (turn && turn.state !== state) throw service.rebalanceError()
    if (!state && membership.group.subscription.topics.includes(topic))
      return membership.group.reporter.warnOnce(
        'commit-dropped',
        { topic, partition: Number(entry.partition) },
        `A commit for partition ${entry.partition} of ${topic} was left out: this member has released it, so its records may be handled again. To avoid that, let onPartitionsRevoked commit, and wait there for writes that are under way`,
      )
    if (turn) turn.pendingCommits++
    if (state && offset >= state.position) this.dirty.delete(state)
    const error = await new Promise(resolve => this.queue.add({ topic, name, entry: { ...entry }, state }, resolve))
    if (turn) {
      turn.pendingCommits--
      turn.progressAt = now()
    }
    // A deleted topic has no offsets to keep, and must not fail the commits of the other topics.
    if (error && !(state && typeOf(error) === 'UNKNOWN_TOPIC_OR_PARTITION')) throw error
  }

  private addPosition(state: PartitionState): void {
    if (state.position < 0n || state.partition.phase === 'gone') return
    this.queue.add({ topic: state.topic, name: state.name, entry: entryOf(state), state }, this.autoCommitEnded)
  }

  /** Nobody awaits an auto commit, so a fatal error crashes the consumer, as in stock kafkajs. `Member` handles fencing. */
  private readonly autoCommitEnded = (error: unknown): void => {
    if (error && !isFenced(error) && (kindOf(error) === 'fatal' || kindOf(error) === 'denied')) this.run.crash(error)
  }

  /** The offset that the coordinator will have once the pending commits have succeeded. */
  private sentOffset(state: PartitionState): bigint {
    const latest = this.queue.latest(state.name)
    return latest?.state === state ? offsetOf(latest.entry) : this.committedOffset(state)
  }

  /** The committed offset, updated with what the service has sent through a transaction's `sendOffsets()`. */
  committedOffset(state: PartitionState): bigint {
    state.committed = this.run.service.takeTransactionOffset(state.partition) ?? state.committed
    return state.committed < 0n ? state.initial : state.committed
  }
}

/** The partition id is a string, as in the result of kafkajs' `uncommittedOffsets()`. */
const entryOf = ({ partition, position }: PartitionState) => ({
  partition: String(partition.id),
  offset: String(position),
})
