import { includes, type Ranges, union } from '../support/ranges'
import { now } from '../support/timing'
import { nameOf } from './by-topic'

/**
 * How long a growth is remembered, besides the time that the members need to notice it. That must end, because in a
 * group without commits nothing else shows that the partition has been read.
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
 * A member learns of it from its metadata, from the leader, or from the metadata of the group's commits. That a handler has
 * finished its records counts for nothing: the service may only have buffered them.
 */
export class AddedPartitions {
  private readonly growths = new Map<string, Growth>()
  /** The partition count of each subscribed topic at the end of the last round. */
  private lastSizes = new Map<string, number>()
  /** By partition name, when the leader last listed it as added. */
  private readonly toldAt = new Map<string, number>()
  private readonly committed = new Map<string, Ranges>()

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

  /** @param added those of the `assigned` partitions that the leader lists as added */
  roundEnded(topics: readonly string[], assigned: Listed, added: Listed): void {
    this.lastSizes = new Map(topics.map(topic => [topic, this.cluster.partitions(topic).length]))
    // The leader's metadata may be newer than this member's.
    for (const { topic, partitions } of assigned)
      this.lastSizes.set(topic, Math.max(this.lastSizes.get(topic) ?? 0, (partitions.at(-1) ?? -1) + 1))
    for (const [name, at] of this.toldAt) if (!this.isRecent(at)) this.toldAt.delete(name)
    // Being told of a growth that this member has seen itself would only double the time for which it is remembered.
    for (const { topic, partitions } of added)
      for (const id of partitions) if (!this.sawAdded(topic, id)) this.toldAt.set(nameOf(topic, id), now())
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
    if (known) this.committed.delete(topic)
    if (!known || size < this.oldSize(topic)!) this.growths.set(topic, { size, steps: [] })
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

  // ---- Commits

  /** The added partitions that are known to have had a commit. */
  committedOf(topic: string): Ranges {
    return this.committed.get(topic) ?? none
  }

  noteCommitted(topic: string, ranges: Ranges): void {
    this.committed.set(topic, union(this.committedOf(topic), ranges))
  }
}

const none: Ranges = []

type Listed = readonly { readonly topic: string; readonly partitions: readonly number[] }[]
