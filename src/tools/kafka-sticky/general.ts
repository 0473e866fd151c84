import { topicsByPartition } from '../../planner/group'
import { isOffRack, type KafkaGroup, NO_GENERATION, NOBODY } from './group'
import { PartitionMovements } from './partition-movements'

/**
 * The algorithm of Java's StickyAssignor for a group whose members subscribe to different topics. Returns the member
 * index for each partition index.
 *
 * Every member keeps what it owns, and each remaining partition goes to the subscriber with the fewest partitions. Then
 * partitions move one at a time to subscribers that have at least two partitions fewer than the current holder, until
 * no such move is left. This is a heuristic: neither the balance nor the number of moves is always the best possible.
 */
export function assignGeneral(group: KafkaGroup): Int32Array {
  const state = new GeneralState(group)
  const revoked = state.keep()
  const unassigned = state.unassigned()
  const initializing = state.sizes.every(size => size === 0)
  if (group.racks) state.assign(unassigned, true)
  state.assign(unassigned, false)

  state.setFixedMembersAside()
  const before = { holder: state.holder.slice(), imbalance: state.imbalance() }
  if (!revoked) state.balance(unassigned.filter(partition => state.isMovable(partition)))
  const modified = state.balance(state.all.filter(partition => state.isMovable(partition)))
  if (!initializing && modified && state.imbalance() >= before.imbalance) return before.holder
  return state.holder
}

class GeneralState {
  /** The assignment that is being built: for each partition index, the index of its member, or NOBODY. */
  readonly holder: Int32Array
  /** For each member index, how many partitions `holder` assigns to that member. */
  readonly sizes: Int32Array
  /** All partition indexes, sorted so that the partitions whose topic has the fewest subscribers come first. */
  readonly all: readonly number[]
  private readonly topicOf: Int32Array
  /** For each topic index, the indexes of the members that subscribe to the topic. */
  private readonly subscribers: readonly ReadonlySet<number>[]
  /** For each member index, the most partitions that the member could get: all partitions of its subscribed topics. */
  private readonly maxSizes: readonly number[]
  /** The ascending indexes of the members that take part in balancing. See `setFixedMembersAside` for those that do not. */
  private participants: readonly number[]
  /** For each partition index, a member that owned it in an older generation, or NOBODY. `improve` prefers that member. */
  private readonly previousOwner: Int32Array
  private readonly movements: PartitionMovements
  private balanced: boolean | undefined

  constructor(private readonly group: KafkaGroup) {
    const { members, topics, start } = group
    this.holder = group.owned.slice()
    this.topicOf = topicsByPartition(group)
    this.participants = [...members.keys()]
    this.subscribers = topics.map(
      (_, topic) => new Set(this.participants.filter(member => members[member]!.topics.includes(topic))),
    )
    this.maxSizes = members.map(member =>
      member.topics.reduce((sum, topic) => sum + start[topic + 1]! - start[topic]!, 0),
    )
    this.sizes = new Int32Array(members.length)
    this.previousOwner = previousOwners(group)
    this.movements = new PartitionMovements(group, this.topicOf)
    const subscriberCount = (partition: number) => this.subscribersOf(partition).size
    this.all = Array.from(this.holder.keys()).sort((a, b) => subscriberCount(a) - subscriberCount(b) || a - b)
  }

  /**
   * Lets each member keep the partitions that it owns, unless it no longer subscribes to the topic, or the partition
   * has no replica in the member's rack. Returns true if any member lost a partition for these reasons.
   */
  keep(): boolean {
    let dropped = false
    this.holder.forEach((member, partition) => {
      if (member === NOBODY) return
      if (this.subscribersOf(partition).has(member) && !isOffRack(this.group, member, partition)) {
        this.sizes[member]!++
      } else {
        this.holder[partition] = NOBODY
        dropped = true
      }
    })
    return dropped
  }

  unassigned(): number[] {
    return this.all.filter(partition => this.holder[partition] === NOBODY)
  }

  assign(partitions: readonly number[], inRack: boolean): void {
    for (const partition of partitions) {
      if (this.holder[partition] !== NOBODY) continue
      const member = this.leastLoaded(partition, candidate => !(inRack && isOffRack(this.group, candidate, partition)))
      if (member !== undefined) this.put(partition, member)
    }
  }

  isMovable(partition: number): boolean {
    return this.subscribersOf(partition).size >= 2
  }

  /** Excludes from balancing each member that is the only subscriber of all its topics, as it can neither give nor take. */
  setFixedMembersAside(): void {
    const withMovable = new Set(this.holder.filter((_, partition) => this.isMovable(partition)))
    this.participants = this.participants.filter(
      member => this.sizes[member]! < this.maxSizes[member]! || withMovable.has(member),
    )
  }

  /** Moves `partitions` to less loaded members until the group is balanced or no move helps. Returns whether any moved. */
  balance(partitions: readonly number[]): boolean {
    let modifiedEver = false
    let modified: boolean
    // `move()` sometimes undoes an earlier move instead of making the requested one, so this loop could cycle for ever. It
    // therefore ends when an assignment repeats.
    const seen = new Set<string>()
    do {
      seen.add(this.holder.join())
      modified = false
      for (const partition of partitions) {
        if (this.isBalanced()) break
        if (this.improve(partition)) modified = true
      }
      modifiedEver ||= modified
    } while (modified && !seen.has(this.holder.join()))
    return modifiedEver
  }

  private improve(partition: number): boolean {
    const size = this.sizes[this.holder[partition]!]!
    const before = this.previousOwner[partition]!
    if (before !== NOBODY && size > this.sizes[before]! + 1 && this.participants.includes(before)) {
      this.move(partition, before)
      return true
    }
    const least = this.leastLoaded(partition)
    if (least === undefined || size <= this.sizes[least]! + 1) return false
    this.move(partition, least)
    return true
  }

  private move(wanted: number, to: number): void {
    const partition = this.movements.substitute(wanted, this.holder[wanted]!, to)
    const from = this.holder[partition]!
    this.movements.record(partition, from, to)
    this.sizes[from]!--
    this.put(partition, to)
  }

  private put(partition: number, member: number): void {
    this.holder[partition] = member
    this.sizes[member]!++
    this.balanced = undefined
  }

  /** Finds the least loaded subscriber of the partition's topic that passes `test`. In a tie, the smaller member id wins. */
  private leastLoaded(partition: number, test: (member: number) => boolean = () => true): number | undefined {
    const subscribers = this.subscribersOf(partition)
    let least: number | undefined
    for (const member of this.participants)
      if ((least === undefined || this.sizes[member]! < this.sizes[least]!) && subscribers.has(member) && test(member))
        least = member
    return least
  }

  /** True if no partition could move to a subscriber that has at least two partitions fewer than the current holder. */
  private isBalanced(): boolean {
    return (this.balanced ??= this.findNoMove())
  }

  private findNoMove(): boolean {
    const heaviestOf = new Int32Array(this.group.topics.length)
    this.holder.forEach((member, partition) => {
      const topic = this.topicOf[partition]!
      heaviestOf[topic] = Math.max(heaviestOf[topic]!, this.sizes[member]!)
    })
    return !this.participants.some(
      member =>
        this.sizes[member] !== this.maxSizes[member] &&
        this.group.members[member]!.topics.some(topic => this.sizes[member]! + 1 < heaviestOf[topic]!),
    )
  }

  /** Sums the differences in partition count over all pairs of participants: counts of 1, 2 and 4 give 1 + 3 + 2 = 6. */
  imbalance(): number {
    const loads = this.participants.map(member => this.sizes[member]!).sort((a, b) => a - b)
    return loads.reduce((sum, load, i) => sum + load * (2 * i - loads.length + 1), 0)
  }

  private subscribersOf(partition: number): ReadonlySet<number> {
    return this.subscribers[this.topicOf[partition]!]!
  }
}

function previousOwners({ members, order, start }: KafkaGroup): Int32Array {
  const newest = members.reduce((max, { generation }) => Math.max(max, generation), NO_GENERATION)
  const previousOwner = new Int32Array(start.at(-1)!).fill(NOBODY)
  const generations = new Int32Array(previousOwner.length).fill(NO_GENERATION)
  for (const member of order) {
    const { claims, generation } = members[member]!
    if (generation >= newest) continue
    for (const partition of claims) {
      if (previousOwner[partition] !== NOBODY && generation <= generations[partition]!) continue
      previousOwner[partition] = member
      generations[partition] = generation
    }
  }
  return previousOwner
}
