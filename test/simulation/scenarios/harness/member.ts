// What the checks know of a member: what the steps have done to it, and what the brokers and its own service have seen
// of it. Nothing here comes from the package's log. Times are virtual, and -1 until the event has happened.
import { type Interval, Intervals } from '../../driver/intervals'
import type { Assigner } from '../../driver/service'
import type { Clock } from '../../runtime/clock'
import type { Config, PodSpec } from './config'

/** How long a fault can have effects after its end: requests time out, back off and are repeated. */
const aftermathMs = 10_000

export class Member {
  readonly name: string
  readonly instance: string | undefined
  readonly assigners: Assigner[]
  readonly isStock: boolean
  readonly startedAt: number
  topics: string[]
  /** Whether `run()` has resolved. */
  ran = false
  failed: Error | undefined
  crashed: { restart: boolean; error: Error } | undefined
  /** When its first JoinGroup arrived, and its last one; and when it sent its last one without a member id. */
  joinedAt = -1
  lastJoinAt = -1
  newAt = -1
  /** When the member was told to stop, and when its disconnect() finished. */
  stopAt = -1
  stoppedAt = -1
  killedAt = -1
  /** Whether the pod is deleted. After its hook it calls handOver(), and is told to stop when that has resolved. */
  isHandingOver = false
  /** When its current part in a hand-over began. */
  handOverSince = -1
  wasActiveAfterStop = false
  /** Whether it has to get by with the connections that it has. */
  isLockedOut = false
  /** By partition: when the coordinator last sent the member an assignment with that partition. */
  readonly assignedAt = new Map<string, number>()
  /** The partitions for which its onWarmUp has finished. */
  readonly warm = new Set<string>()
  /** The partitions that are paused now, such as `orders-3`. */
  readonly paused = new Set<string>()

  /** When a fault has affected this member alone. */
  readonly faults = new Intervals()
  /** When one of those has kept it from `broker`, or else from all brokers. */
  readonly outages: (Interval & { broker?: number | undefined })[] = []
  /** From each time that the coordinator has given up on it, until it has its next assignment. */
  readonly out = new Intervals()
  /** When one of its partition callbacks was running. */
  readonly inCallback = new Intervals()

  constructor(
    readonly spec: PodSpec,
    private readonly world: { config: Config; clock: Clock; clusterFaults: Intervals },
  ) {
    const { assigner, topics } = world.config
    this.name = `m${spec.who}`
    this.instance = spec.instance
    this.startedAt = world.clock.now
    this.topics = spec.topics ?? topics.map(([topic]) => topic)
    this.assigners = spec.assigners ?? (assigner === 'mixed' || assigner === 'changeover' ? [] : [assigner])
    this.isStock = this.assigners.every(name => name === 'stock')
  }

  /** kafkajs' loop runs in a stock member, with a plain assigner, and beside a third-party assigner. */
  get usesStockLoop() {
    return this.isStock || Boolean(this.spec.keepKafkaJSLoop) || this.assigners.includes('foreign')
  }
  get isCooperative() {
    return !this.usesStockLoop && this.assigners.every(name => name === 'cooperative')
  }
  get stopping() {
    return this.stopAt >= 0
  }
  get killed() {
    return this.killedAt >= 0
  }
  get gone() {
    return this.killed || this.stoppedAt >= 0
  }

  /** Whether a fault of this member or of the cluster can have had an effect on it between `since` and `until`. */
  isDisturbed(since = this.world.clock.now, until = this.world.clock.now) {
    return [this.faults, this.world.clusterFaults].some(faults => faults.overlaps(since - aftermathMs, until))
  }

  /** Whether it may have lost its partitions between `since` and now. */
  mayHaveLost(since: number) {
    // A member that stops without a lease cannot tell whether it is still in the group.
    return this.out.overlaps(since, this.world.clock.now) || (this.stopping && this.isDisturbed(this.stopAt))
  }
}
