import type { Cluster } from '../../../cluster/cluster'
import type { PartitionOffset } from '../../../cluster/requests'
import type { Service } from '../service'

/** Groups keep these bytes in their commits, so every later release has to read them. */
const prefix = 'kafkajs-sticky-assignor partitions='
const pattern = new RegExp(`^${prefix}([1-9]\\d{0,8})(?: |$)`)

/** The partition count in a commit's metadata; Infinity if the metadata are not this package's. */
export const countIn = (metadata: string | null | undefined): number =>
  Number(pattern.exec(metadata ?? '')?.[1] ?? Number.POSITIVE_INFINITY)

/**
 * Lets commits say in their metadata how many partitions their topic had while the group was already reading it. A
 * partition beyond that count was added later, so all its records are the group's, even if no member saw the topic grow.
 * The lack of a commit does not show that: stock kafkajs leaves old partitions without one for as long as they are quiet.
 *
 * Each commit repeats the lowest count that the member knows. The present count would erase the evidence, maybe before
 * the owner of an added partition has looked.
 */
export class PartitionCounts {
  private readonly lowest = new Map<string, number>()
  private isRefused = false

  constructor(
    private readonly service: Pick<Service, 'fromBeginning'>,
    private readonly cluster: Pick<Cluster, 'oldSize'>,
  ) {}

  /** Notes the count that this member has seen, and that in the metadata of a commit. Returns the lowest so far. */
  note(topic: string, metadata?: string | null): number {
    // Only the first size counts, because a smaller one may come from a broker that lags.
    const known = this.lowest.get(topic)
    const seen = Number.isFinite(known) ? known : this.cluster.oldSize(topic)
    const count = Math.min(seen ?? Number.POSITIVE_INFINITY, countIn(metadata))
    this.lowest.set(topic, count)
    return count
  }

  /** Returns the entry as it is sent. The service's own metadata stay. kafkajs sets null if it has passed none. */
  addTo(topic: string, entry: PartitionOffset): PartitionOffset {
    if (this.isRefused || entry.metadata != null) return entry
    if (!this.lowest.has(topic) || this.service.fromBeginning(topic)) return entry
    const count = this.note(topic)
    return Number.isFinite(count) ? { ...entry, metadata: prefix + count } : entry
  }

  /** Called if the broker's `offset.metadata.max.bytes` leaves no room for a count. Commits then go without one. */
  refused(): void {
    this.isRefused = true
  }
}
