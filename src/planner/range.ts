import { nobody } from './claims'
import { append, type Group, subscribersOf } from './group'
import type { PlanRequest, TopicSpec } from './types'
import type { Work } from './work'

/**
 * Kafka's RangeAssignor: topic by topic, each subscriber gets a consecutive range of partitions. If the topic does not
 * divide evenly, the first subscribers get one partition more.
 * Where racks matter (KIP-881), partitions first go to members of their racks, as far as the ranges' sizes allow;
 * topics with the same subscribers and partition count are divided alike, so that applications can join their records by
 * partition (KAFKA-14891).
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

/** One topic as it is divided among its subscribers. */
class TopicRanges {
  readonly racksMatter: boolean
  /** The minimum count per subscriber (`share`), and how many subscribers may still get one more (`extra`). */
  private readonly share: number
  private extra: number
  /** By subscriber: the number of partitions assigned so far. */
  private readonly counts: Int32Array

  constructor(
    /** By partition of this topic: the member that gets it. */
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

  /** How many more partitions the i-th subscriber may get. */
  room(i: number): number {
    return this.share + (this.extra > 0 ? 1 : 0) - this.counts[i]!
  }

  give(i: number, p: number): void {
    this.plan[p] = this.subscribers[i]!
    if (++this.counts[i]! > this.share) this.extra--
  }

  /** Gives each subscriber the first free partitions that have a replica in its rack. */
  giveInRack(): void {
    const partitionsIn = (rack: string) =>
      [...this.plan.keys()].filter(p => rack === '' || this.racks[p]!.includes(rack))
    const byRack = new Map<string, Iterator<number>>()
    this.subscribers.forEach((m, i) => {
      const rack = this.rackOf[m]!
      // Members of a rack can share one iterator, because every partition that the iterator has passed is assigned.
      if (!byRack.has(rack)) byRack.set(rack, partitionsIn(rack).values())
      this.take(i, byRack.get(rack)!)
    })
  }

  giveRest(): void {
    const all = this.plan.keys()
    for (let i = 0; i < this.subscribers.length; i++) this.take(i, all)
  }

  /** Gives the i-th subscriber free partitions in order, as many as it may still get. */
  private take(i: number, candidates: Iterator<number>): void {
    while (this.room(i) > 0) {
      let next = candidates.next()
      while (!next.done && this.plan[next.value] !== nobody) next = candidates.next()
      if (next.done) return
      this.give(i, next.value)
    }
  }
}

/** Groups topics by subscribers and partition count. Skips topics whose subscribers have no racks. */
function coPartitioned(topics: readonly TopicRanges[]): Iterable<TopicRanges[]> {
  const groups = new Map<string, TopicRanges[]>()
  for (const topic of topics) {
    if (topic.subscribers.every(m => topic.rackOf[m] === '')) continue
    append(groups, `${topic.plan.length}:${topic.subscribers.join()}`, topic)
  }
  return groups.values()
}

/** For each id p, gives partition p of every topic to one member, whose rack has a replica of all those partitions. */
function* giveAligned(topics: readonly TopicRanges[]): Work<void> {
  // All these topics are assigned identically, so checking the first one for room is enough.
  const first = topics[0]!
  for (let p = 0; p < first.plan.length; p++) {
    const racks = (first.racks[p] ?? []).filter(rack => topics.every(topic => topic.racks[p]?.includes(rack)))
    const isNear = (rack: string) => rack === '' || racks.includes(rack)
    const i = first.subscribers.findIndex((m, each) => first.room(each) > 0 && isNear(first.rackOf[m]!))
    if (i >= 0) for (const topic of topics) topic.give(i, p)
    yield
  }
}

/** By partition: the distinct racks of its replicas. Empty if the request gives only a partition count. */
export const racksByPartition = (spec: TopicSpec): string[][] =>
  typeof spec === 'number' ? [] : spec.map(racks => [...new Set(racks.flatMap(rack => rack || []))])

/** Whether some member is in a rack that holds a replica, and not every partition has replicas in the same racks. */
export function doRacksMatter(memberRacks: readonly string[], racks: readonly (readonly string[])[]): boolean {
  const all = new Set(racks.flat())
  return memberRacks.some(rack => all.has(rack)) && racks.some(each => each.length < all.size)
}
