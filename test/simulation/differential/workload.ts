// Tracks the work that a random service has left, and measures how long records waited although a worker was free.
import type { Consumer } from 'kafkajs'
import type { Partition } from '../kafka/cluster'
import { partitionsOf } from '../kafka/protocol'
import type { Spec } from './generate'
import type { Testbed } from './testbed'

export class Workload {
  /** By `topic-partition`: the offset from which the consumer is expected to continue. */
  readonly positions = new Map<string, number>()
  /** `working` holds the partitions with a handler call in progress, and `paused` those that the handler has paused. */
  readonly working = new Set<string>()
  readonly paused = new Set<string>()
  /** The total ms in which an unpaused partition had records waiting although the consumer had a free worker. */
  idleMs = 0
  /** The part of `idleMs` in which the group was rebalancing, and a handler was still running. */
  drainMs = 0
  calls = 0
  /** How often an incident or a rewind has made a partition start again: by a seek, a resume, or a retry. */
  restarts = 0
  /** The total ms in which a partition callback ran. Records may wait then, so it is no part of `idleMs`. */
  callbackMs = 0
  private callbacksEndAt = 0
  private outageEndsAt = 0
  private updatedAt = 0

  constructor(
    private readonly sim: Testbed,
    private readonly spec: Spec,
  ) {
    for (const { key, end } of sim.cluster.partitions) {
      const committed = sim.group.offsets.get(key)
      this.positions.set(key, committed >= 0 ? committed : spec.consumer.fromBeginning ? 0 : end)
    }
  }

  get unread(): string[] {
    const hasRecord = (log: Partition) =>
      log.nextRecord(this.positions.get(log.key)!, this.spec.consumer.readUncommitted) !== undefined
    return this.sim.cluster.partitions.filter(hasRecord).map(({ key }) => key)
  }

  /** Between the two rounds of a cooperative rebalance the group is stable, but the moving partitions have no owner. */
  private get isRebalancing(): boolean {
    const { group, cluster } = this.sim
    if (group.state !== 'stable') return true
    return group.all.flatMap(({ assignment }) => partitionsOf(assignment)).length < cluster.partitions.length
  }

  /**
   * Adds the time since the last update to `idleMs` if a worker was free while records waited, then calls `change()`.
   * To keep `idleMs` exact, wrap in `update()` all that can start or end a wait: new records, handler calls, pauses.
   */
  update(change?: () => void): void {
    const { working, paused, sim } = this
    const isReady = (key: string) => !working.has(key) && !paused.has(key)
    const isWorkerFree = working.size < this.spec.run.partitionsConsumedConcurrently
    const inCallbacksMs = Math.max(0, Math.min(sim.now, this.callbacksEndAt) - this.updatedAt)
    this.callbackMs += inCallbacksMs
    const idleMs = isWorkerFree && this.unread.some(isReady) ? sim.now - this.updatedAt - inCallbacksMs : 0
    this.idleMs += idleMs
    if (idleMs > 0 && working.size > 0 && this.isRebalancing) this.drainMs += idleMs
    this.updatedAt = sim.now
    change?.()
  }

  /** Is asked before each record, and begins `spec.outage` when that is due. */
  isInOutage(): boolean {
    const { spec, sim } = this
    if (spec.outage && spec.outage.afterRecords-- === 0) this.outageEndsAt = sim.now + spec.outage.ms
    return sim.now < this.outageEndsAt
  }

  callbackBegins(ms: number): void {
    this.update(() => (this.callbacksEndAt = Math.max(this.callbacksEndAt, this.sim.now + ms)))
  }

  /** Starts a stopwatch that stands still during the partition callbacks, which stock kafkajs does not have. */
  stopwatch(): () => number {
    const read = () => {
      this.update()
      return this.sim.now - this.callbackMs
    }
    const since = read()
    return () => Math.round(read() - since)
  }

  /** Makes the consumer seek to `offset`, or to the start of the log if `offset` lies before that start. */
  seek(consumer: Consumer, key: string, offset: number): void {
    const { topic, id, start } = this.sim.cluster.partitions.find(log => log.key === key)!
    this.restarts++
    this.update(() => this.positions.set(key, Math.max(start, offset)))
    consumer.seek({ topic, partition: id, offset: String(this.positions.get(key)) })
  }
}
