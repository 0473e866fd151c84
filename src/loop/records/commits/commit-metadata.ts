import type { KnownTopics } from '../../../cluster/known-topics'
import type { PartitionOffset } from '../../../cluster/requests'
import { formatRanges, includes, maxRanges, type Ranges } from '../../../support/ranges'
import type { Service } from '../service'

/** Groups keep these bytes in their commits, so every later release has to read them. */
const prefix = 'kafkajs-sticky-assignor partitions='
const range = '\\d{1,9}(?:-\\d{1,9})?'
const pattern = new RegExp(`^${prefix}([1-9]\\d{0,8})(?: committed=(${range}(?:,${range})*))?(?: |$)`)

/** Reads a commit's metadata. The count is Infinity if they are not this package's. */
export function parseMetadata(metadata: string | null | undefined): { count: number; committed: Ranges } {
  const [, count = Number.POSITIVE_INFINITY, list] = pattern.exec(metadata ?? '') ?? []
  const ranges = (list?.split(',', maxRanges) ?? []).map(each => each.split('-').map(Number))
  return { count: Number(count), committed: ranges.map(([first, last = first]) => [first!, last!]) }
}

const formatMetadata = (count: number, committed: Ranges): string =>
  committed.length > 0 ? `${prefix}${count} committed=${formatRanges(committed.slice(0, maxRanges))}` : prefix + count

/**
 * Lets commits say in their metadata how many partitions their topic had while the group was already reading it. A
 * partition beyond that count was added later, so all its records are the group's, even if no member saw the topic grow.
 * The lack of a commit does not show that: stock kafkajs leaves old partitions without one for as long as they are quiet.
 *
 * Each commit repeats the lowest count that the member knows. The present count would erase the evidence, maybe before
 * the owner of an added partition has looked. It also lists the added partitions that have had a commit, because that
 * commit may expire or be reset.
 */
export class CommitMetadata {
  /** Whether this run has seen or made a commit of any topic. */
  hasSeenCommit = false
  /** True if the broker's `offset.metadata.max.bytes` leaves no room. Commits then go without metadata. */
  isRefused = false
  private readonly lowest = new Map<string, number>()

  constructor(
    private readonly service: Pick<Service, 'fromBeginning'>,
    private readonly cluster: Pick<KnownTopics, 'added' | 'partitions'>,
  ) {}

  /** Notes a partition's result in an OffsetFetch response. Returns the count in its metadata. */
  read(topic: string, id: number, { offset, metadata }: { offset: string; metadata?: string | null }): number {
    const { count, committed } = parseMetadata(metadata)
    this.lowest.set(topic, Math.min(this.countOf(topic), count))
    // Ids beyond the topic's size are those of a deleted topic, and must not hold for partitions that are added later.
    const size = this.cluster.partitions(topic).length
    const existing = committed.map(([first, last]) => [first, Math.min(last, size - 1)] as const)
    if (existing.length > 0) this.cluster.added.noteCommitted(topic, existing)
    if (Number(offset) >= 0) this.stored(topic, id)
    return count
  }

  /** Notes that the group has an offset for the partition. */
  stored(topic: string, id: number): void {
    const { added } = this.cluster
    this.hasSeenCommit = true
    if (id >= this.countOf(topic) && !includes(added.committedOf(topic), id)) added.noteCommitted(topic, [[id, id]])
  }

  /** The added partitions of the member's topics for which no commit is known. */
  get uncommitted(): { topic: string; id: number }[] {
    const topics = [...this.lowest.keys()].filter(topic => !this.service.fromBeginning(topic))
    return topics.flatMap(topic => {
      const [count, committed] = [this.countOf(topic), this.cluster.added.committedOf(topic)]
      const length = Math.max(0, this.cluster.partitions(topic).length - count)
      return Array.from({ length }, (_, i) => ({ topic, id: count + i })).filter(({ id }) => !includes(committed, id))
    })
  }

  /** Returns the entry as it is sent. The service's own metadata stay. kafkajs sets null if it has passed none. */
  addTo(topic: string, entry: PartitionOffset): PartitionOffset {
    if (this.isRefused || entry.metadata != null) return entry
    if (!this.lowest.has(topic) || this.service.fromBeginning(topic)) return entry
    const count = this.countOf(topic)
    if (!Number.isFinite(count)) return entry
    return { ...entry, metadata: formatMetadata(count, this.cluster.added.committedOf(topic)) }
  }

  /** The lowest count so far. Of the topic's sizes only the first counts, as a smaller one may be a lagging broker's. */
  private countOf(topic: string): number {
    const known = this.lowest.get(topic) ?? Number.POSITIVE_INFINITY
    if (Number.isFinite(known)) return known
    const count = this.cluster.added.oldSize(topic) ?? known
    if (this.lowest.has(topic)) this.lowest.set(topic, count)
    return count
  }
}
