import { includes, maxRanges, type Ranges, type TopicRanges, union } from '../support/ranges'
import { now } from '../support/timing'
import { nameOf } from './by-topic'

/**
 * How long a growth is remembered, besides the time that the members need to notice it. That must end, because in a
 * group without commits a killed member cannot say that it has read the partition.
 */
const rememberedMs = 300_000

/** A topic's partition count, and for each recent growth the count `before` it and when it was seen, oldest first. */
interface Growth {
  readonly size: number
  readonly steps: readonly { readonly before: number; readonly at: number }[]
}

/**
 * Knows which partitions were added to their topic while the group was reading it. Such a partition is *new* until it
 * has had a commit, and a new partition is read from its first record, whatever `fromBeginning` says.
 *
 * A member learns of it from its metadata, from the leader, or from the metadata of the group's commits. In a group
 * without commits, the members tell each other instead which added partitions they have *handled*.
 */
export class AddedPartitions {
  /** Whether this member takes part in the exchange of `handled`. */
  sharesHandled = false
  private readonly growths = new Map<string, Growth>()
  /** The partition count of each subscribed topic at the end of the last round. */
  private lastSizes = new Map<string, number>()
  /** By partition name, when the leader last listed it as added. */
  private readonly toldAt = new Map<string, number>()
  private readonly committed = new Map<string, Ranges>()
  private readonly handledByTopic = new Map<string, TopicRanges & { readonly at: number }>()
  /** The partitions that this member has handled, until an assignment shows that the leader knows. */
  private untold: { readonly topic: string; readonly id: number }[] = []

  /** @param cluster gives the cached metadata, and the consumer's `metadataMaxAge` */
  constructor(private readonly cluster: { partitions(topic: string): readonly unknown[]; readonly maxAgeMs: number }) {}

  /** @param oldCount the lowest partition count in the metadata of the topic's commits */
  isNew(topic: string, id: number, oldCount = Number.POSITIVE_INFINITY): boolean {
    const wasAdded = id >= oldCount || this.sawAdded(topic, id) || this.isRecent(this.toldAt.get(nameOf(topic, id)))
    return wasAdded && !includes(this.committedOf(topic), id)
  }

  /** Whether the leader lists the partition as added. It passes on only what it has seen itself, so that this ends. */
  isListed(topic: string, id: number): boolean {
    return this.sawAdded(topic, id) && this.isNew(topic, id)
  }

  /** Whether a partition was created after this member's last round, so that no member can have owned it. */
  readonly isSinceLastRound = (topic: string, id: number): boolean => {
    const size = this.lastSizes.get(topic) ?? Number.POSITIVE_INFINITY
    // `size` may come from metadata that were already outdated in that round. So a partition that has long been in the
    // cached metadata does not count: the leader knew it then.
    return id >= size && (size === 0 || id >= this.cluster.partitions(topic).length || this.sawAdded(topic, id))
  }

  roundEnded(
    topics: readonly string[],
    assigned: readonly Listed[],
    { added, handled }: { readonly added: readonly Listed[]; readonly handled: readonly TopicRanges[] },
  ): void {
    this.lastSizes = new Map(topics.map(topic => [topic, this.cluster.partitions(topic).length]))
    // The leader's metadata may be newer than this member's.
    for (const { topic, partitions } of assigned)
      this.lastSizes.set(topic, Math.max(this.lastSizes.get(topic) ?? 0, (partitions.at(-1) ?? -1) + 1))
    for (const [name, at] of this.toldAt) if (!this.isRecent(at)) this.toldAt.delete(name)
    for (const { topic, partitions } of added) for (const id of partitions) this.toldAt.set(nameOf(topic, id), now())
    this.noteHandled(handled)
    const echoed = new Map(handled.map(({ topic, ranges }) => [topic, ranges]))
    this.untold = this.untold.filter(({ topic, id }) => !includes(echoed.get(topic) ?? [], id))
  }

  // ---- Metadata

  /** A topic's partition count before partitions were added, or its current count once that is long ago. */
  oldSize(topic: string): number | undefined {
    const growth = this.growths.get(topic)
    return growth && (growth.steps.find(({ at }) => this.isRecent(at))?.before ?? growth.size)
  }

  /**
   * @param mayBeOld true for metadata that may be from before the group's start. They can only show a growth, because a
   * partition that they lack may have records that are older than the group.
   */
  noteSize(topic: string, size: number, mayBeOld = false): void {
    const known = this.growths.get(topic)
    if (size === 0 || size === known?.size || (mayBeOld && !(known && size > known.size))) return
    if (known && size > known.size) {
      const steps = [...known.steps.filter(({ at }) => this.isRecent(at)), { before: known.size, at: now() }]
      this.growths.set(topic, { size, steps })
      return
    }
    // A topic that has shrunk was recreated, unless a broker lags. In doubt, its added partitions are new again.
    if (known) for (const each of [this.committed, this.handledByTopic]) each.delete(topic)
    if (!known || size < this.oldSize(topic)!) this.growths.set(topic, { size, steps: [] })
  }

  /** Lets the topic's first `size` partitions count as old. */
  age(topic: string, size: number): void {
    const growth = this.growths.get(topic)
    const steps = growth?.steps.map(({ before, at }) => ({ before: Math.max(before, size), at }))
    if (steps) this.growths.set(topic, { ...growth!, steps })
  }

  forgetSizes(): void {
    this.growths.clear()
  }

  private sawAdded(topic: string, id: number): boolean {
    return id >= (this.oldSize(topic) ?? Number.POSITIVE_INFINITY)
  }

  private isRecent(at: number | undefined): boolean {
    return at !== undefined && now() - at <= rememberedMs + 2 * this.cluster.maxAgeMs
  }

  /** Another member may have seen the growth `maxAgeMs` later, and so remembers it for that much longer. */
  private isRecentToAny(at: number | undefined): boolean {
    return at !== undefined && this.isRecent(at + this.cluster.maxAgeMs)
  }

  // ---- Commits

  /** The added partitions that are known to have had a commit. */
  committedOf(topic: string): Ranges {
    return this.committed.get(topic) ?? none
  }

  noteCommitted(topic: string, ranges: Ranges): void {
    this.committed.set(topic, union(this.committedOf(topic), ranges))
  }

  // ---- Handled records

  /** Whether a member without `autoCommit` has finished a record of the partition, and then given it up in order. */
  wasHandled(topic: string, id: number): boolean {
    const entry = this.handledByTopic.get(topic)
    return this.isRecentToAny(entry?.at) && includes(entry!.ranges, id)
  }

  /** All that `wasHandled`. Each member repeats it, because any of them can become the leader. */
  get handled(): TopicRanges[] {
    const recent = [...this.handledByTopic.values()].filter(({ at }) => this.isRecentToAny(at))
    return recent.map(({ topic, ranges }) => ({ topic, ranges: ranges.slice(0, maxRanges) }))
  }

  /** `handled` for a subscription. An empty list asks for the leader's; undefined if there is no need. */
  get handledToSend(): TopicRanges[] | undefined {
    if (!this.sharesHandled) return undefined
    const { handled } = this
    const hasGrown = [...this.growths].some(([topic, { size }]) => this.sawAdded(topic, size - 1))
    return handled.length > 0 || hasGrown ? handled : undefined
  }

  get hasUntold(): boolean {
    return this.untold.some(({ topic, id }) => this.wasHandled(topic, id))
  }

  /** @param toldAt when the partition was last said to be added. If that is long ago, nobody takes it for new any more */
  noteOwnHandled(topic: string, id: number, toldAt: number): void {
    if (this.wasHandled(topic, id) || !this.isRecentToAny(toldAt)) return
    this.noteHandled([{ topic, ranges: [[id, id]] }])
    this.untold.push({ topic, id })
  }

  noteHandled(lists: readonly TopicRanges[]): void {
    for (const { topic, ranges: more } of lists) {
      const entry = this.handledByTopic.get(topic)
      const known = this.isRecentToAny(entry?.at) ? entry!.ranges : none
      const ranges = union(known, more)
      // Hearing the same again does not prolong it.
      if (String(ranges) !== String(known)) this.handledByTopic.set(topic, { topic, ranges, at: now() })
    }
  }
}

const none: Ranges = []

interface Listed {
  readonly topic: string
  readonly partitions: readonly number[]
}
