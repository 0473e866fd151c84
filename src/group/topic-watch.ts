import { topicErrors } from '../cluster/requests'
import { decodeAssignment, decodeSubscription } from '../protocol'
import { timers } from '../timing'
import type { Group } from './membership'
import { type TopicRacks, type TopicStates, withoutRacks } from './topics'

/** How long `afterRestart` waits before it counts assigned partitions. It would miss those that are still changing owner. */
const handOverMs = 2000

/**
 * Polls topic metadata, and requests a rebalance if a topic has changed since the leader planned the current assignment.
 * Followers poll too, because a leader that runs another Kafka client may watch only the topics that it subscribes to.
 */
export class TopicWatch {
  private timer: NodeJS.Timeout | undefined
  /**
   * Each topic's partitions as they were when the current plan was made. A check compares fresh metadata with them. Null means
   * that the topic was missing. Undefined means that this member is a follower and has not checked yet.
   */
  private planned: Map<string, TopicRacks | null | undefined> = new Map()
  /** Whether a detected change triggers a rebalance. A follower ignores the first detection, so that the leader can act first. */
  private mayRejoin = false
  /** The time until the next check while a subscribed topic is missing. It starts at one second, and doubles with each check. */
  private missingTopicIntervalMs = 0
  private isCheckingDeleted = false

  constructor(
    private readonly group: Group,
    private readonly onChange: (reason: string) => void,
  ) {}

  /** Starts watching as the leader. `planned` is the topic metadata that it planned with; null stands for a missing topic. */
  lead(planned: ReadonlyMap<string, TopicRacks | null>): void {
    this.start(new Map(planned), true)
  }

  /**
   * Starts watching as a follower. A follower does not know which metadata the leader planned with, so it uses the result of its
   * own first check instead. Its cached metadata will not do: that may be older than the leader's.
   */
  follow(topics: readonly string[]): void {
    this.start(new Map(topics.map(topic => [topic, undefined])), false)
  }

  /**
   * Starts watching as a static member that has just restarted. It may be the leader and have rejoined without a rebalance. Then
   * it does not know which metadata the assignment was planned with, and a topic may have changed while it was down. To detect
   * that, it compares each topic's partition count with the number of that topic's partitions that are assigned in the group.
   */
  afterRestart(topics: readonly string[]): void {
    this.stop()
    const { planned } = this
    this.timer = timers
      .setTimeout(async () => {
        const assigned = await this.countAssigned()
        if (planned !== this.planned) return
        // No counts are known if DescribeGroups has failed, or if the group uses the new consumer protocol (KIP-848).
        if (assigned.size === 0) return this.follow(topics)
        this.start(new Map([...assigned].map(([topic, count]) => [topic, baselineOf(count)])), true, 0)
      }, handOverMs)
      .unref()
  }

  /** Counts each topic's partitions that are assigned to subscribers of that topic. Empty if DescribeGroups fails. */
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
   * Requests a rebalance if the topic of an assigned partition was deleted, so that the member drops its position in that
   * partition. If the topic were recreated, reading on from the old position would skip its first records. Never rejects.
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
    // The cached metadata may come from a broker that has just started and knows no topics yet. So the topic counts as
    // deleted only if the coordinator also reports it as unknown.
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
    timers.clearTimeout(this.timer)
    this.planned = new Map()
  }

  private schedule(ms = this.group.cluster.maxAgeMs): void {
    const { planned } = this
    // A missing topic (null in `planned`) may be created soon. So check again early, then at doubling intervals.
    if ([...planned.values()].includes(null)) {
      ms = Math.min(ms, this.missingTopicIntervalMs)
      this.missingTopicIntervalMs *= 2
    }
    this.timer = timers
      .setTimeout(async () => {
        // A check that fails is repeated at the next interval.
        const reason = await this.check().catch(() => undefined)
        // If `start()` or `stop()` has replaced `this.planned` during the check, the result is out of date.
        if (planned !== this.planned) return
        if (reason && this.mayRejoin) return this.onChange(reason)
        this.mayRejoin ||= reason !== undefined
        this.schedule()
      }, ms)
      .unref()
  }

  private async check(): Promise<string | undefined> {
    const { planned } = this
    const current = await this.group.topics.read(planned.keys())
    // On a follower the first check stores each topic's partition count, for later checks to compare with. Racks are not
    // stored, because only the leader knows whether the plan depends on them.
    for (const [topic, before] of planned)
      if (before === undefined) planned.set(topic, baselineOf(current.found.get(topic)?.length))
    return firstChange(planned, current)
  }
}

/** Turns a partition count into the metadata that later checks compare with. A count of 0 gives null: the topic is missing. */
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

/** Compares two lists of a partition's replica racks. Missing rack data counts as equal, so that it triggers no rebalance. */
const haveSameRacks = (a: readonly (string | null)[], b: readonly (string | null)[]) =>
  a.length === 0 ||
  b.length === 0 ||
  a.includes(null) ||
  b.includes(null) ||
  (a.length === b.length && a.every(rack => b.includes(rack)))
