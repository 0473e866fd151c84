import { topicErrors } from '../cluster/requests'
import { decodeAssignment, decodeSubscription } from '../protocol'
import type { Group } from './membership'
import { type TopicRacks, type TopicStates, withoutRacks } from './topics'

/** How long a restarted member waits before it counts assigned partitions: those being handed over have no owner. */
const handOverMs = 2000

/**
 * Requests a rebalance when the partitions of a topic are no longer those that the plan was made for. Followers check their own
 * topics too, because in some clients the leader watches only the topics that it subscribes to. A follower waits until a
 * second check finds a change, so that the leader can act first.
 */
export class TopicWatch {
  private timer: NodeJS.Timeout | undefined
  /**
   * By topic, the partitions that the plan was made for. Null for a missing topic; undefined until a follower's first
   * check.
   */
  private planned: Map<string, TopicRacks | null | undefined> = new Map()
  /** Whether the next check that finds a change requests the rebalance. */
  private mayRejoin = false
  /** The interval between checks while a topic is missing. */
  private missingTopicIntervalMs = 0
  private isCheckingDeleted = false

  constructor(
    private readonly group: Group,
    private readonly onChange: (reason: string) => void,
  ) {}

  /** Starts watching on the group leader. In `planned`, a topic that was missing maps to null. */
  lead(planned: ReadonlyMap<string, TopicRacks | null>): void {
    this.start(new Map(planned), true)
  }

  /**
   * Starts watching on a follower. Its first check is the baseline, since its own metadata may be older than the
   * leader's.
   */
  follow(topics: readonly string[]): void {
    this.start(new Map(topics.map(topic => [topic, undefined])), false)
  }

  /**
   * Starts watching on a static member that has just restarted, perhaps without a rebalance. If it is the leader,
   * nobody has watched the topics meanwhile. So the baseline is what the group is assigned now.
   */
  afterRestart(topics: readonly string[]): void {
    this.stop()
    const { planned } = this
    this.timer = setTimeout(async () => {
      const assigned = await this.countAssigned()
      if (planned !== this.planned) return
      // The broker assigns (KIP-848), or does not respond.
      if (assigned.size === 0) return this.follow(topics)
      this.start(new Map([...assigned].map(([topic, count]) => [topic, baselineOf(count)])), true, 0)
    }, handOverMs).unref()
  }

  /** Counts the group's assigned partitions for each topic, ignoring those whose owner does not subscribe to it. */
  private async countAssigned(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>()
    const description = await this.group.coordinator.describeGroup().catch(() => undefined)
    for (const { memberMetadata, memberAssignment } of description?.members ?? []) {
      const topics = new Set(decodeSubscription(memberMetadata).topics)
      for (const topic of topics) if (!counts.has(topic)) counts.set(topic, 0)
      for (const { topic, partitions } of decodeAssignment(memberAssignment).partitions)
        if (topics.has(topic)) counts.set(topic, counts.get(topic)! + partitions.length)
    }
    return counts
  }

  /**
   * Requests a rebalance if an assigned topic was deleted: if it is created again, the old positions would skip its
   * records. Never rejects.
   */
  async checkForDeleted(): Promise<void> {
    const { cluster, partitions, topics } = this.group
    const missing = new Set<string>()
    for (const partition of partitions.active) {
      const known = cluster.partitions(partition.topic)
      partition.wasInMetadata ||= partition.id in known
      if (partition.wasInMetadata && known.length === 0) missing.add(partition.topic)
    }
    if (missing.size === 0 || this.isCheckingDeleted) return
    this.isCheckingDeleted = true
    // The coordinator has to confirm it: a broker that has just started knows no topics either.
    const states = await topics.read(missing).catch(() => undefined)
    this.isCheckingDeleted = false
    const deleted = [...missing].find(topic => states?.failed.get(topic) === topicErrors.unknown)
    if (deleted !== undefined) this.onChange(`topic ${deleted} was deleted`)
  }

  private start(
    planned: Map<string, TopicRacks | null | undefined>,
    mayRejoin: boolean,
    ms = this.group.cluster.maxAgeMs,
  ): void {
    this.stop()
    this.planned = planned
    this.mayRejoin = mayRejoin
    this.missingTopicIntervalMs = 1000
    if (planned.size > 0) this.schedule(ms)
  }

  stop(): void {
    clearTimeout(this.timer)
    this.planned = new Map()
  }

  private schedule(ms = this.group.cluster.maxAgeMs): void {
    const { planned } = this
    // A missing topic may be about to be created: it is checked soon, then at growing intervals.
    if ([...planned.values()].includes(null)) {
      ms = Math.min(ms, this.missingTopicIntervalMs)
      this.missingTopicIntervalMs *= 2
    }
    this.timer = setTimeout(async () => {
      // A check that fails is repeated at the next interval.
      const reason = await this.check().catch(() => undefined)
      // The result is stale if the watch was restarted or stopped during the check.
      if (planned !== this.planned) return
      if (reason && this.mayRejoin) return this.onChange(reason)
      this.mayRejoin ||= reason !== undefined
      this.schedule()
    }, ms).unref()
  }

  private async check(): Promise<string | undefined> {
    const { planned } = this
    const current = await this.group.topics.read(planned.keys())
    // A follower's baseline has no racks, because only the leader knows whether the plan depends on them.
    for (const [topic, before] of planned)
      if (before === undefined) planned.set(topic, baselineOf(current.found.get(topic)?.length))
    return firstChange(planned, current)
  }
}

/** Where nothing is known of the racks, only the numbers of partitions are compared. */
const baselineOf = (partitions = 0) => (partitions > 0 ? withoutRacks(partitions) : null)

function firstChange(
  planned: ReadonlyMap<string, TopicRacks | null | undefined>,
  { found, failed }: TopicStates,
): string | undefined {
  for (const [topic, before] of planned) {
    const current = found.get(topic)
    if (!current && before && failed.get(topic) === topicErrors.unknown) return `topic ${topic} was deleted`
    if (current && !before) return `topic ${topic} has appeared`
    if (!current || !before) continue
    if (current.length !== before.length)
      return `topic ${topic} went from ${before.length} to ${current.length} partitions`
    if (current.some((racks, id) => !haveSameRacks(racks, before[id]!)))
      return `replicas of topic ${topic} moved to other racks`
  }
  return undefined
}

/** Compares the replica racks of a partition. An unknown rack on either side counts as unchanged. */
const haveSameRacks = (a: readonly (string | null)[], b: readonly (string | null)[]) =>
  a.length === 0 ||
  b.length === 0 ||
  a.includes(null) ||
  b.includes(null) ||
  (a.length === b.length && a.every(rack => b.includes(rack)))
