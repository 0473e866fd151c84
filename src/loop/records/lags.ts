import { byName, byTopic } from '../../cluster/by-topic'
import { isolationLevels, latest } from '../../cluster/codes'
import { quotaExceeded } from '../../cluster/failures'
import type { Address, Broker } from '../../cluster/requests'
import { groupBy } from '../../support/lists'
import { now } from '../../support/timing'
import { BusyShare } from '../load/busy-share'
import { fallingBehind, maxAgeMs } from '../load/lag'
import type { MemberLoad } from '../load/load-reports'
import type { Obstacles } from './handling/obstacles'
import type { PartitionState } from './partition-state'
import type { RunState } from './state'

const minuteMs = 60_000
const checkEveryMs = 5000
/**
 * The age at which the end of a log is looked up. It leaves time for the next check and for the response, so that the
 * end is at most 15 s old. At a broker where the member is idle, a long poll will tell any news, and a minute is enough.
 */
const lookUpAfterMs = { busy: 8000, idle: maxAgeMs - 3 * checkEveryMs }
const responseMs = 10_000
/** After a member has given partitions up, it takes this long to see whether its lag still grows. */
const reliefMs = 3 * minuteMs

/**
 * Keeps each partition's lag and wait current, and finds out whether the member falls behind. Fetch responses tell the end
 * of most logs. But a full or paused partition is not fetched, so its end is looked up with ListOffsets.
 */
export class Lags {
  /** The partitions in which the member falls behind, the worst first. */
  growing: readonly PartitionState[] = []
  readonly busy = new BusyShare()
  private checkAt = now() + checkEveryMs
  private minuteEndsAt = now() + minuteMs
  private judgesFrom = 0

  constructor(
    private readonly run: RunState,
    private readonly obstacles: Pick<Obstacles, 'waitsForTurn'>,
  ) {}

  /** Called each second. */
  update(): void {
    const { cluster, partitions, isRunning } = this.run
    this.busy.update(this.run)
    if (!isRunning || now() < this.checkAt) return
    this.checkAt = now() + checkEveryMs
    const all = [...partitions.values()]
    for (const state of all) {
      state.lag.endConfirmed(state.fetchSession?.confirmedAt(state) ?? 0)
      state.wait.note()
    }
    const positioned = all.filter(({ cursor }) => cursor.hasValidPosition)
    for (const [leader, led] of groupBy(positioned, ({ topic, partition }) => cluster.leaderOf(topic, partition.id)))
      if (leader) this.lookUpIfDue(leader, led)
    if (now() < this.minuteEndsAt) return
    this.minuteEndsAt = now() + minuteMs
    const isWorking = now() - this.run.handledAt < minuteMs
    for (const state of all) state.lag.minuteEnded(isWorking ? this.turnOf(state) : null)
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
      busyWorkers: this.busy.workers,
      growing: this.growing.map(state => ({
        name: state.name,
        isMeasured: loadOf(state) !== null,
        fillsWorker: loadOf(state)?.share === 1,
      })),
    }
  }

  private turnOf(state: PartitionState): 'awaited' | 'running' | null {
    if (this.run.turns.has(state.name)) return 'running'
    return this.obstacles.waitsForTurn(state) ? 'awaited' : null
  }

  /**
   * When one partition's lookup is due, those that are a third of the way there join it. So a broker gets one request
   * instead of one for each partition, and none at the next check.
   */
  private lookUpIfDue(leader: Address, led: readonly PartitionState[]): void {
    const { service, inBackground } = this.run
    // Buffered records can use up the room for a broker, so that its other partitions are not fetched either.
    const isBusy = led.some(({ buffer, partition }) => !buffer.isEmpty || service.isPaused(partition))
    const untold = led.filter(state => this.isUntold(state, isBusy, 1 / 3))
    if (untold.some(state => this.isUntold(state, isBusy, 1))) inBackground(() => this.lookUp(leader, untold))
  }

  /**
   * Whether the end of the log has been neither reported nor asked for in this `share` of `lookUpAfterMs`. A throttled
   * partition without a known lag does not wait that long, because only its lag tells whether it is stalled.
   */
  private isUntold(state: PartitionState, isBusy: boolean, share: number): boolean {
    const { partition, lag, assignedAt, endAskedAt, backoff } = state
    if (now() - Math.max(lag.seenAt, assignedAt, endAskedAt) >= share * lookUpAfterMs.idle) return true
    // An earlier lookup is still under way.
    if (endAskedAt > lag.seenAt) return false
    if (isBusy && (lag.seenAt === 0 || now() - lag.seenAt >= share * lookUpAfterMs.busy)) return true
    return backoff.error === quotaExceeded && !lag.records && !this.run.service.isPaused(partition)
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
    const { isolationLevel } = service.fetch
    const { readUncommitted } = isolationLevels
    // An open transaction hides records from the first request. Only for a paused partition will no Fetch show them.
    const paused = isolationLevel === readUncommitted ? [] : states.filter(each => service.isPaused(each.partition))
    const [ends, highWatermarks] = await Promise.all([
      this.listEnds(leader, states, isolationLevel),
      this.listEnds(leader, paused, readUncommitted),
    ])
    for (const state of states) {
      // A Fetch may have told a newer end meanwhile.
      if (state.lag.seenAt > sentAt) continue
      const end = ends(state)
      const highWatermark = isolationLevel === readUncommitted ? end : highWatermarks(state)
      state.lag.endSeen(end < 0n ? null : end, sentAt)
      if (highWatermark >= 0n) this.highWatermarkListed(state, highWatermark)
      else state.wait.endSeen(end)
      // The records that pile up in a held partition are no work for this member.
      if (end >= 0n && !this.isHeld(state)) state.meter.logSeen(end)
      // Nothing else notices that a partition which is not fetched has a new leader, or that its broker has died.
      if (end < 0n) void cluster.refresh([state])
    }
  }

  private highWatermarkListed(state: PartitionState, highWatermark: bigint): void {
    // No Fetch tells a paused partition that its log has shrunk, and its old position would hide the new log's records.
    if (highWatermark < state.wait.highWatermark && state.cursor.isPast(highWatermark)) {
      state.log.needsCheck = true
      this.run.wake(state)
    }
    state.wait.highWatermarkSeen(highWatermark)
  }

  /** Resolves with a function that gives the end of a partition's log, or -1 if the broker has not told it. */
  private async listEnds(leader: Address, states: readonly PartitionState[], isolationLevel: number) {
    const topics = byTopic(states, ({ partition }) => ({ partition: partition.id, timestamp: latest }))
    const ask = (broker: Broker) => broker.listOffsets({ isolationLevel, topics })
    const response = states.length > 0 ? this.run.cluster.sendOptional(leader, ask, responseMs) : null
    const results = await response?.then(byName, () => null)
    return ({ name }: PartitionState): bigint => {
      const result = results?.get(name)
      return result && !result.error ? BigInt(result.offset) : -1n
    }
  }
}
