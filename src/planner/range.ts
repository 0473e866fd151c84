import { nobody } from './claims'
import { append, type Group, subscribersOf } from './group'
import type { PlanRequest, TopicSpec } from './types'
import type { Work } from './work'

/**
 * Implements Kafka's RangeAssignor. Each topic is cut into consecutive ranges of partitions, one for each subscriber. If the
 * topic does not divide evenly, the first subscribers get one partition more.
 *
 * With racks (KIP-881), each member first fills its quota with partitions that have a replica in its rack. That step assigns
 * co-partitioned topics identically, so that applications can still join their records by partition (KAFKA-14891).
 */
export function* range(group: Group, specs: PlanRequest['topics']): Work<Int32Array> {
  const plan = new Int32Array(group.start.at(-1)!).fill(nobody)
  const rackOf = group.members.map(({ rackId }) => rackId || '')
  const topics: TopicRanges[] = []
  const { ofTopic } = subscribersOf(group)
  for (let t = 0; t < group.topics.length; t++) {
    const partitions = plan.subarray(group.start[t], group.start[t + 1])
    topics.push(new TopicRanges(partitions, ofTopic[t]!, rackOf, racksByPartition(specs[group.topics[t]!]!)))
    yield
  }
  if (topics.some(topic => topic.racksMatter)) {
    for (const alike of coPartitioned(topics)) {
      if (alike.length > 1) yield* giveAligned(alike)
      else if (alike[0]!.racksMatter) alike[0]!.giveInRack()
      yield
    }
  }
  for (const topic of topics) {
    topic.giveRest()
    yield
  }
  return plan
}

/** Tracks the assignment of one topic's partitions to its subscribers while `range` runs. */
class TopicRanges {
  readonly racksMatter: boolean
  /** Each subscriber gets at least `share` partitions. `extra` is the number of subscribers that may still get one more. */
  private readonly share: number
  private extra: number
  /** For each entry of `subscribers`, the number of this topic's partitions that it has got so far. */
  private readonly counts: Int32Array

  constructor(
    /** For each partition id of this topic, the index of the member that gets it, or `nobody` while it is unassigned. */
    readonly plan: Int32Array,
    readonly subscribers: readonly number[],
    readonly rackOf: readonly string[],
    readonly racks: readonly (readonly string[])[],
  ) {
    const memberRacks = subscribers.map(m => rackOf[m]!)
    this.racksMatter = doRacksMatter(memberRacks, racks)
    this.share = Math.floor(plan.length / subscribers.length)
    this.extra = plan.length % subscribers.length
    this.counts = new Int32Array(subscribers.length)
  }

  /** Returns how many more partitions of this topic the member `subscribers[i]` may get. */
  room(i: number): number {
    return this.share + (this.extra > 0 ? 1 : 0) - this.counts[i]!
  }

  give(i: number, p: number): void {
    this.plan[p] = this.subscribers[i]!
    if (++this.counts[i]! > this.share) this.extra--
  }

  /** Fills each subscriber's quota with partitions that have a replica in its rack, or with any if the subscriber has no rack. */
  giveInRack(): void {
    const partitionsIn = (rack: string) =>
      [...this.plan.keys()].filter(p => rack === '' || this.racks[p]!.includes(rack))
    const byRack = new Map<string, Iterator<number>>()
    this.subscribers.forEach((m, i) => {
      const rack = this.rackOf[m]!
      // Members of the same rack share one iterator over that rack's partitions. Every partition that the iterator has passed
      // is already assigned, so the next member need not start from the beginning.
      if (!byRack.has(rack)) byRack.set(rack, partitionsIn(rack).values())
      this.take(i, byRack.get(rack)!)
    })
  }

  giveRest(): void {
    const all = this.plan.keys()
    for (let i = 0; i < this.subscribers.length; i++) this.take(i, all)
  }

  /** Gives the member `subscribers[i]` unassigned partitions from `candidates`, until its quota is full or none is left. */
  private take(i: number, candidates: Iterator<number>): void {
    while (this.room(i) > 0) {
      let next = candidates.next()
      while (!next.done && this.plan[next.value] !== nobody) next = candidates.next()
      if (next.done) return
      this.give(i, next.value)
    }
  }
}

/**
 * Groups the co-partitioned topics: those with the same subscribers and the same partition count. Only rack-aware assignment
 * needs these groups, so a topic is left out if none of its subscribers has a rack.
 */
function coPartitioned(topics: readonly TopicRanges[]): Iterable<TopicRanges[]> {
  const groups = new Map<string, TopicRanges[]>()
  for (const topic of topics) {
    if (topic.subscribers.every(m => topic.rackOf[m] === '')) continue
    append(groups, `${topic.plan.length}:${topic.subscribers.join()}`, topic)
  }
  return groups.values()
}

/**
 * Assigns co-partitioned topics together: partition 0 of all `topics` goes to one member, partition 1 to one member, and so
 * on. That member's rack must hold a replica of each of these partitions, unless the member has no rack. If no such member has
 * room, the partitions are left for `giveRest`.
 */
function* giveAligned(topics: readonly TopicRanges[]): Work<void> {
  // All `topics` are assigned identically, so a member that has room in the first topic has room in each of them.
  const first = topics[0]!
  for (let p = 0; p < first.plan.length; p++) {
    const racks = (first.racks[p] ?? []).filter(rack => topics.every(topic => topic.racks[p]?.includes(rack)))
    const isNear = (rack: string) => rack === '' || racks.includes(rack)
    const i = first.subscribers.findIndex((m, each) => first.room(each) > 0 && isNear(first.rackOf[m]!))
    if (i >= 0) for (const topic of topics) topic.give(i, p)
    yield
  }
}

/** Returns the distinct replica racks of each partition of a topic. The result is empty if `spec` is only a count. */
export const racksByPartition = (spec: TopicSpec): string[][] =>
  typeof spec === 'number' ? [] : spec.map(racks => [...new Set(racks.flatMap(rack => rack || []))])

/**
 * Kafka's rule for when to assign by rack (KIP-881): some member must be in a rack that holds a replica, and the partitions
 * must not all have replicas in the same racks. `racks` lists the distinct replica racks of each partition.
 */
export function doRacksMatter(memberRacks: readonly string[], racks: readonly (readonly string[])[]): boolean {
  const all = new Set(racks.flat())
  return memberRacks.some(rack => all.has(rack)) && racks.some(each => each.length < all.size)
}
