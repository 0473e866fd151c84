import { retriableError } from '../cluster/failures'
import { type Address, byName, byTopic, errorOf, groupBy } from '../cluster/requests'
import { now, whileOverdue } from '../timing'
import type { Commits } from './commits'
import type { Retries } from './retries'
import type { PartitionState, RunState } from './state'

/** The special timestamps with which a ListOffsets request gets the start offset and the end offset of a log. */
const earliest = -2
const latest = -1
/** While a ListOffsets request is unanswered, the metadata are refreshed at this interval, in case the leader moved. */
const overdueMs = 1000
/**
 * With `fromBeginning: false`, a partition with no commit for this long is not rewound. Stock kafkajs would jump to the
 * end of the log, so no service relies on the rewind, and one that never commits would repeat all that it has read.
 */
const firstCommitMs = 60_000

/** Finds where to start reading each partition: at its committed offset, or else at the start or the end of its log. */
export class Positions {
  /**
   * For each partition with an offset lookup in flight, the id of the broker that got the request, or `coordinator`. If
   * the partition gets another leader meanwhile, `update()` sends a new request without waiting for the old one.
   */
  private readonly inFlight = new Map<PartitionState, number | 'coordinator'>()

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly retries: Retries,
  ) {}

  /** Sends the offset lookups that are due, grouped by broker. Resolves when all have ended; never rejects. */
  async update(changed: readonly PartitionState[]): Promise<void> {
    const { cluster } = this.run
    const due = changed.filter(
      ({ lookup, partition, retryAt }) => lookup && partition.phase === 'active' && this.run.isDueOrWake(retryAt),
    )
    const targetOf = ({ lookup, topic, partition }: PartitionState) =>
      lookup === 'committed' || lookup === 'rewind' ? 'coordinator' : cluster.leaderOf(topic, partition.id)?.nodeId
    const lookups: Promise<void>[] = []
    for (const [target, all] of groupBy(due, targetOf)) {
      const states = all.filter(state => this.inFlight.get(state) !== target)
      if (target === undefined) void cluster.refresh(all)
      else if (states.length > 0) lookups.push(this.lookUp(target, states))
    }
    await Promise.all(lookups)
  }

  private async lookUp(target: number | 'coordinator', states: readonly PartitionState[]): Promise<void> {
    const { cluster } = this.run
    const buffers = states.map(({ buffer }) => buffer)
    for (const state of states) this.inFlight.set(state, target)
    const request =
      target === 'coordinator' ? this.fetchCommitted(states) : this.listOffsets(cluster.brokers.get(target)!, states)
    const apply = await request.catch(error => () => {
      throw error
    })
    states.forEach((state, i) => {
      if (this.inFlight.get(state) !== target) return
      this.inFlight.delete(state)
      // A different buffer means that a seek happened during the request. The seek wins over the result of the lookup.
      if (state.buffer !== buffers[i]) return
      try {
        apply(state)
      } catch (error) {
        this.retries.requestFailed(state, error)
      }
    })
    this.run.wake()
  }

  private async fetchCommitted(states: readonly PartitionState[]) {
    const { coordinator } = this.run
    const topics = byTopic(states, ({ partition }) => ({ partition: partition.id }))
    const results = byName(
      await coordinator.send(broker => broker.offsetFetch({ groupId: coordinator.groupId, topics })),
    )
    return (state: PartitionState) => {
      const offset = offsetOf(results, state)
      state.backoff.succeeded()
      if (state.lookup === 'rewind') return this.rewind(state, offset)
      if (offset < 0n) {
        state.lookup = this.run.service.fromBeginning(state.topic) || state.partition.wasAdded ? 'earliest' : 'latest'
        return
      }
      state.committed = offset
      state.lookup = null
      state.moveTo(offset)
    }
  }

  /** Goes back to the committed offset, or to where reading began if that is later. */
  private rewind(state: PartitionState, committed: bigint): void {
    state.lookup = null
    if (committed > state.uncommittedFrom) state.uncommittedFrom = committed
    const neverCommits = committed < 0n && now() - state.assignedAt > firstCommitMs
    if (state.hasUncommitted && (!neverCommits || this.run.service.fromBeginning(state.topic)))
      state.moveTo(state.uncommittedFrom)
  }

  private async listOffsets(leader: Address, states: readonly PartitionState[]) {
    const { cluster, service } = this.run
    const list = async (lookups: PartitionState['lookup'][], timestamp: number, isolationLevel: number) => {
      const needing = states.filter(({ lookup }) => lookups.includes(lookup))
      if (needing.length === 0) return new Map<string, never>()
      const topics = byTopic(needing, ({ partition }) => ({ partition: partition.id, timestamp }))
      const response = cluster.send(leader, broker => broker.listOffsets({ isolationLevel, topics }))
      return byName(await whileOverdue(response, { dueMs: overdueMs }, () => cluster.refresh(needing)))
    }
    const [starts, ends, highWatermarks] = await Promise.all([
      list(['earliest', 'zero', 'range'], earliest, service.fetch.isolationLevel),
      list(['latest', 'zero', 'range'], latest, service.fetch.isolationLevel),
      list(['range'], latest, 0),
    ])
    return (state: PartitionState) => {
      if (state.lookup === 'zero') state.lookup = offsetOf(starts, state) === 0n ? 'earliest' : 'latest'
      if (state.lookup === 'range')
        this.checkRange(state, offsetOf(starts, state), offsetOf(ends, state), offsetOf(highWatermarks, state))
      else this.begin(state, offsetOf(state.lookup === 'earliest' ? starts : ends, state))
      state.lookup = null
    }
  }

  private begin(state: PartitionState, offset: bigint): void {
    if (offset < 0n) throw retriableError('The leader does not know the offset yet')
    state.moveTo(offset)
    if (state.committed < 0n) state.initial = offset
    else this.commits.moved(state)
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE. A lagging replica also returns that error for valid offsets. So the position is reset
   * only if it is outside the bounds that the partition's leader has just reported in ListOffsets.
   */
  private checkRange(state: PartitionState, start: bigint, end: bigint, highWatermark: bigint): void {
    const { buffer, partition } = state
    const offset = buffer.fetchOffset
    // Retry the Fetch later if the offset is within the log after all, or if a reset would discard unhandled records.
    if ((offset >= start && offset <= highWatermark) || !buffer.isEmpty) {
      this.retries.requestFailed(state, retriableError(`Offset ${offset} is out of range`))
      return
    }
    // If retention has deleted the offset, resume at the oldest record even with `fromBeginning: false`. A jump to the
    // end would also skip the records that still exist.
    const resetTo = offset < start || this.run.service.fromBeginning(state.topic) ? start : end
    this.begin(state, resetTo)
    // If there are records to read, `hasBacklog` makes the next Fetch get them without waiting for `minBytes`.
    if (resetTo < end) state.buffer.hasBacklog = true
    this.run.service.events.offsetOutOfRange(partition, offset, resetTo)
  }
}

/** Returns a partition's offset from an OffsetFetch or ListOffsets response. Throws if that has an error for it. */
function offsetOf(results: ReadonlyMap<string, { offset: string; error?: unknown }>, { name }: PartitionState): bigint {
  const result = results.get(name)
  const error = errorOf(result)
  if (error) throw error
  return BigInt(result!.offset)
}
