import { byName, byTopic } from '../../cluster/by-topic'
import { latest } from '../../cluster/codes'
import { quotaExceeded } from '../../cluster/failures'
import type { Address } from '../../cluster/requests'
import { groupBy } from '../../support/lists'
import { now } from '../../support/timing'
import { fallingBehind, maxAgeMs } from '../load/lag'
import type { MemberLoad } from '../load/load-reports'
import type { PartitionState } from './partition-state'
import type { RunState } from './state'

const minuteMs = 60_000
const checkEveryMs = 5000
/** The age at which the end of a log is looked up. It leaves time for the next check, and for the response. */
export const lookUpAfterMs = maxAgeMs - 3 * checkEveryMs
const responseMs = 10_000
/** After a member has given partitions up, it takes this long to see whether its lag still grows. */
const reliefMs = 3 * minuteMs

/**
 * Keeps each partition's lag current, and finds out whether the member falls behind. Fetch responses tell the end of most
 * logs. But a full or paused partition is not fetched, so its end is looked up with ListOffsets.
 */
export class Lags {
  /** The partitions in which the member falls behind, the worst first. */
  growing: readonly PartitionState[] = []
  private checkAt = now() + checkEveryMs
  private minuteEndsAt = now() + minuteMs
  private judgesFrom = 0

  constructor(private readonly run: RunState) {}

  /** Called each second. */
  update(): void {
    const { cluster, partitions, inBackground, isRunning } = this.run
    if (!isRunning || now() < this.checkAt) return
    this.checkAt = now() + checkEveryMs
    const all = [...partitions.values()]
    for (const state of all) state.lag.endConfirmed(state.fetchSession?.confirmedAt(state) ?? 0)
    // When one partition's lookup is due, those that are half-way there join it, so that a broker gets one request
    // instead of one for each partition.
    const untold = all.filter(state => state.cursor.hasValidPosition && this.isUntold(state, lookUpAfterMs / 2))
    for (const [leader, states] of groupBy(untold, ({ topic, partition }) => cluster.leaderOf(topic, partition.id)))
      if (leader && states.some(state => this.isUntold(state, lookUpAfterMs)))
        inBackground(() => this.lookUp(leader, states))
    if (now() < this.minuteEndsAt) return
    this.minuteEndsAt = now() + minuteMs
    for (const { lag } of all) lag.minuteEnded()
    this.growing = now() < this.judgesFrom ? [] : fallingBehind(all, this.growing.length > 0)
  }

  partitionLeft(): void {
    this.growing = []
    this.judgesFrom = now() + reliefMs
  }

  get load(): MemberLoad {
    const { partitions, service } = this.run
    const loadOf = (state: PartitionState) => state.meter.read(!state.buffer.isEmpty && !this.isHeld(state))
    return {
      partitions: [...partitions.values()].flatMap(state => {
        const load = loadOf(state)
        return load ? { topic: state.topic, id: state.partition.id, ...load } : []
      }),
      concurrency: service.concurrency,
      growing: this.growing.map(state => ({ name: state.name, fillsWorker: loadOf(state)?.share === 1 })),
    }
  }

  /**
   * Whether the end of the log has been neither reported nor asked for in `ms`. A throttled partition without a known
   * lag does not wait that long, because only its lag tells whether it is stalled.
   */
  private isUntold({ partition, lag, assignedAt, endAskedAt, backoff }: PartitionState, ms: number): boolean {
    if (now() - Math.max(lag.seenAt, assignedAt, endAskedAt) >= ms) return true
    const isAsking = endAskedAt > lag.seenAt
    return backoff.error === quotaExceeded && !lag.records && !isAsking && !this.run.service.isPaused(partition)
  }

  /**
   * Whether the partition is paused, and has had no turn for a minute. A pause for back-pressure is usually shorter.
   */
  private isHeld({ partition, turnEndedAt }: PartitionState): boolean {
    return this.run.service.isPaused(partition) && now() - turnEndedAt > minuteMs
  }

  private async lookUp(leader: Address, states: readonly PartitionState[]): Promise<void> {
    const { cluster, service } = this.run
    const sentAt = now()
    for (const state of states) state.endAskedAt = sentAt
    const topics = byTopic(states, ({ partition }) => ({ partition: partition.id, timestamp: latest }))
    const request = { isolationLevel: service.fetch.isolationLevel, topics }
    const response = cluster.sendOptional(leader, broker => broker.listOffsets(request), responseMs)
    const results = await response.then(byName, () => null)
    for (const state of states) {
      // A Fetch may have told a newer end meanwhile.
      if (state.lag.seenAt > sentAt) continue
      const result = results?.get(state.name)
      const end = result && !result.error ? BigInt(result.offset) : -1n
      state.lag.endSeen(end < 0n ? null : end, sentAt)
      // The records that pile up in a held partition are no work for this member.
      if (end >= 0n && !this.isHeld(state)) state.meter.logSeen(end)
      // Nothing else notices that a partition which is not fetched has a new leader, or that its broker has died.
      if (end < 0n) void cluster.refresh([state])
    }
  }
}
