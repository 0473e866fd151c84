import { type TopicRacks, type TopicStates, withoutRacks } from '../../assignment/topics'
import { errorCodes } from '../../cluster/codes'
import { now, timers } from '../../support/timing'
import type { Group } from './group'
import { checkAssignment } from './static-restart'

/** The delay before the first check of a member that has made no plan. A second round would make it needless. */
const secondRoundMs = 2000

/**
 * The time until the next check for a topic that has been missing for `ms`. When the topic appears, its records may
 * wait this long.
 */
export const missingTopicMs = (ms: number): number => Math.min(Math.max(1000, ms / 20), 5000)

/** Each topic's partitions as they were when the current plan was made. Null means that the topic was missing. */
type Baseline = ReadonlyMap<string, TopicRacks | null>

/**
 * Polls topic metadata, and requests a rebalance if a topic has changed since the leader planned the current
 * assignment. Followers poll too, because a leader on another Kafka client may watch only its own topics.
 */
export class TopicWatch {
  private timer: NodeJS.Timeout | undefined
  /** Counts the calls of `stop()`. If it changes during a request, the response is out of date. */
  private stops = 0
  private isCheckingDeleted = false

  constructor(
    private readonly group: Group,
    private readonly onChange: (reason: string) => void,
  ) {}

  /**
   * Replaces kafkajs' metadata, which lack the leader epochs and may be older than the group. Asks the coordinator, as
   * the leader has for its plan: partitions that a lagging broker omits would later count as added.
   */
  async readAtStart(): Promise<void> {
    const { topics, subscription, cluster } = this.group
    const states = await topics.read(subscription.topics).catch(() => undefined)
    if (states?.response) cluster.update(states.response)
  }

  /**
   * Starts watching. The leader passes the topic metadata that it has `planned` with. A follower does not know those
   * metadata, so it compares with the result of its own first check. It cannot use its cached metadata, which may be
   * older than the leader's.
   */
  async watch(topics: readonly string[], planned?: Baseline): Promise<void> {
    const stops = this.stop()
    // A follower ignores the first change that it detects, so that the leader can act first.
    let mayRejoin = planned !== undefined
    const startedAt = now()
    for (let checks = 0; topics.length > 0; checks++) {
      let ms = this.group.cluster.maxAgeMs
      // A follower cannot detect a change that happens before its first check, so it makes that check soon.
      if (checks === 0 && !planned) ms = Math.min(ms, secondRoundMs)
      if (mayRejoin && [...planned!.values()].includes(null)) ms = Math.min(ms, missingTopicMs(now() - startedAt))
      await this.sleep(ms)
      const checked = await this.check(topics, planned)
      if (stops !== this.stops) return
      // A check that fails is repeated at the next interval.
      if (!checked) continue
      const { reason } = checked
      planned = checked.baseline
      if (reason && mayRejoin) return this.onChange(reason)
      mayRejoin ||= reason !== undefined
    }
  }

  /** A method of its own, because `watch()` would keep the whole response in memory while it sleeps. */
  private async check(topics: readonly string[], planned: Baseline | undefined) {
    const current = await this.group.topics.read(topics).catch(() => undefined)
    if (!current) return undefined
    // Until the cache shows that a topic was recreated, commits would vouch for the partitions of the old one.
    const { cluster } = this.group
    if ([...current.found].some(([topic, { length }]) => length < cluster.partitions(topic).length))
      void cluster.refresh()
    // A follower stores no racks, because only the leader knows whether the plan depends on them.
    if (!planned) return { baseline: baselineOf(topics, current), reason: undefined }
    return { baseline: planned, reason: firstChange(planned, current) }
  }

  /**
   * For a static member after a restart: checks that the assignment is still right, and then starts watching. The
   * member may be the leader although it has made no plan, so it watches the topics of the whole group.
   */
  async afterRestart(protocol: string): Promise<void> {
    const stops = this.stop()
    await this.sleep(secondRoundMs)
    const verdict = await checkAssignment(this.group, protocol)
    if (stops !== this.stops) return
    if ('reason' in verdict) return this.onChange(verdict.reason)
    const { topics, states } = verdict
    return this.watch(topics, baselineOf(topics, states))
  }

  /**
   * Requests a rebalance if the topic of an assigned partition was deleted, so that the member drops its position
   * there. If the topic were recreated, reading on from the old position would skip its first records. Never rejects.
   */
  async checkForDeleted(): Promise<void> {
    const { cluster, partitions, topics } = this.group
    const missing = new Set<string>()
    for (const partition of partitions.active) {
      const known = cluster.partitions(partition.topic)
      if (partition.id in known) partition.wasInMetadata = true
      if (partition.wasInMetadata && known.length === 0) missing.add(partition.topic)
    }
    if (missing.size === 0 || this.isCheckingDeleted) return
    this.isCheckingDeleted = true
    // The cached metadata may come from a broker that has just started and knows no topics yet. So the topic counts as
    // deleted only if the coordinator also reports it as unknown.
    const states = await topics.read(missing).catch(() => undefined)
    this.isCheckingDeleted = false
    const deleted = [...missing].find(topic => states?.failed.get(topic) === errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
    if (deleted !== undefined) this.onChange(`topic ${deleted} was deleted`)
  }

  stop(): number {
    timers.clearTimeout(this.timer)
    return ++this.stops
  }

  /** Resolves after `ms`, or never if `stop()` is called before. Does not keep the process alive. */
  private sleep(ms: number): Promise<void> {
    return new Promise(resolve => (this.timer = timers.setTimeout(resolve, ms).unref()))
  }
}

/** The partition counts that later checks compare to. */
const baselineOf = (topics: readonly string[], { found }: TopicStates): Baseline =>
  new Map(topics.map(topic => [topic, found.has(topic) ? withoutRacks(found.get(topic)!.length) : null]))

function firstChange(planned: Baseline, { found, failed }: TopicStates): string | undefined {
  for (const [topic, before] of planned) {
    const current = found.get(topic)
    if (!current && before && failed.get(topic) === errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
      return `topic ${topic} was deleted`
    if (current && !before) return `topic ${topic} has appeared`
    if (!current || !before) continue
    if (current.length !== before.length)
      return `topic ${topic} went from ${before.length} to ${current.length} partitions`
    if (current.some((racks, id) => !haveSameRacks(racks, before[id]!)))
      return `replicas of topic ${topic} moved to other racks`
  }
  return undefined
}

/** Compares two lists of a partition's replica racks. Missing rack data counts as equal, so it causes no rebalance. */
const haveSameRacks = (a: readonly (string | null)[], b: readonly (string | null)[]) =>
  [a, b].some(racks => racks.length === 0 || racks.includes(null)) ||
  (a.length === b.length && a.every(rack => b.includes(rack)))
