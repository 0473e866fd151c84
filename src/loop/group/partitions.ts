import { nameOf } from '../../cluster/by-topic'
import type { PartitionList } from '../../protocol'

/**
 * The phase of a partition on this member:
 * - `waiting`: the partition is assigned, but `onPartitionsAssigned` has not succeeded yet;
 * - `active`: the partition may be consumed;
 * - `draining`: the partition is revoked, but still claimed until its handler has returned and its offset is committed;
 * - `gone`: the partition was released or lost.
 */
export type Phase = 'waiting' | 'active' | 'draining' | 'gone'

/** One partition on this member, from its assignment to its release. If it is assigned again, it gets a new object. */
export class Partition {
  readonly name: string
  /** Only the class `Partitions` changes the phase, so that every change is reported to its `onChange` callback. */
  phase: Phase = 'waiting'
  /** The last generation that assigned the partition to this member. */
  generation = -1
  /**
   * True once `onPartitionsAssigned` has succeeded for the partition, unless `onPartitionsRevoked` or
   * `onPartitionsLost` had been called for it by then.
   */
  wasActivated = false
  /** True from the partition's `onPartitionsAssigned` until its `onPartitionsRevoked` or `onPartitionsLost`. */
  isAnnounced = false
  /**
   * True once the partition's release has begun. A release cannot be cancelled: if the partition is assigned to this
   * member again meanwhile, the member gets it back only in the next round.
   */
  isReleasing = false
  /**
   * True once this member's metadata have listed the partition. If it is missing from them after that, its topic was
   * probably deleted. If it is missing before that, the metadata are just older than the group leader's.
   */
  wasInMetadata = false
  /** Set while `eachMessage` goes through the partition's records without checks: see `HandlerTurn.eachMessage()`. */
  endUnchecked: (() => void) | null = null

  constructor(
    readonly topic: string,
    readonly id: number,
  ) {
    this.name = nameOf(topic, id)
  }

  /**
   * Makes a running `eachMessage` update the position, and check before its next record whether it may go on. Code that
   * may stop the partition, or needs its position, has to call this first.
   */
  tellTurn(): void {
    this.endUnchecked?.()
  }
}

export class Partitions {
  private readonly byName = new Map<string, Partition>()
  /** The draining partitions. They have their own set, because a hand-over reads them each time a handler returns. */
  private readonly revoked = new Set<Partition>()
  private readonly staying = new Set<Partition>()

  /** @param onChange called with a partition each time its `phase` has changed */
  constructor(private readonly onChange: (partition: Partition) => void = () => {}) {}

  /** The partitions that this member may still be processing, including draining ones. It claims them in JoinGroup. */
  get held(): Partition[] {
    return [...this.byName.values()]
  }

  /** The partitions of this member's current assignment, and the `owed` ones. Unlike `held`, omits draining ones. */
  get assigned(): Partition[] {
    return this.held.filter(({ phase }) => phase !== 'draining')
  }

  get draining(): Partition[] {
    return [...this.revoked]
  }

  /** The partitions that the last assignment omits, and that the member goes on consuming until `revokeOwed()`. */
  get owed(): Partition[] {
    return [...this.staying]
  }

  get active(): Partition[] {
    return this.held.filter(({ phase }) => phase === 'active')
  }

  /**
   * Applies an assignment, and returns the gained partitions. A partition that the assignment omits starts draining. A
   * draining partition that the assignment lists stops draining, unless its release has begun.
   *
   * @param mustStay if this holds for one omitted partition, they all become `owed` instead of draining. So one round
   *   can still move them all, and co-partitioned ones stay together
   */
  assign(
    assignment: readonly PartitionList[],
    generation: number,
    mustStay: (partition: Partition) => boolean = () => false,
  ): readonly Partition[] {
    const named = new Set<Partition>()
    const gained: Partition[] = []
    for (const { topic, partitions } of assignment)
      for (const id of partitions) {
        const partition = this.byName.get(nameOf(topic, id)) ?? new Partition(topic, id)
        if (partition.generation < 0) gained.push(partition)
        this.byName.set(partition.name, partition)
        partition.generation = generation
        if (partition.phase === 'draining' && !partition.isReleasing)
          this.move(partition, partition.wasActivated ? 'active' : 'waiting')
        named.add(partition)
      }
    this.staying.clear()
    for (const partition of this.assigned) if (!named.has(partition)) this.staying.add(partition)
    if (!this.owed.some(mustStay)) this.revokeOwed()
    return gained
  }

  revokeOwed(): void {
    for (const partition of this.staying) this.move(partition, 'draining')
  }

  revokeAll(): void {
    for (const partition of this.held) this.move(partition, 'draining')
  }

  activate(partition: Partition): void {
    partition.wasActivated = true
    if (partition.phase === 'waiting') this.move(partition, 'active')
  }

  /** Releases partitions, so that the next JoinGroup no longer claims them. */
  giveUp(partitions: readonly Partition[]): void {
    for (const partition of partitions) {
      this.byName.delete(partition.name)
      this.move(partition, 'gone')
    }
  }

  private move(partition: Partition, phase: Phase): void {
    if (partition.phase === phase) return
    partition.tellTurn()
    partition.phase = phase
    if (phase === 'draining') this.revoked.add(partition)
    else this.revoked.delete(partition)
    if (phase === 'draining' || phase === 'gone') this.staying.delete(partition)
    this.onChange(partition)
  }
}

/** Whether the member has the partition, and has not begun to release it. */
export const isKept = ({ phase, isReleasing }: Partition): boolean => phase !== 'gone' && !isReleasing
