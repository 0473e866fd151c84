import { topicsByPartition } from '../../planner/group'
import { type KafkaGroup, mismatches, NO_GENERATION, NOBODY } from './group'
import { PartitionMovements } from './partition-movements'

/**
 * Kafka's algorithm for differing subscriptions: every member keeps what it owns, the rest goes to the least loaded
 * subscriber, then single partitions move from members to others that hold at least two fewer, until no such move is
 * left. Neither the balance nor the number of moves is the best possible.
 */
export function assignGeneral(group: KafkaGroup): Int32Array {
  const state = new GeneralState(group)
  const revoked = state.keep()
  const unassigned = state.unassigned()
  const initializing = state.sizes.every(size => size === 0)
  if (group.racks) state.assign(unassigned, true)
  state.assign(unassigned, false)

  state.setFixedMembersAside()
  const before = { holder: state.holder.slice(), score: state.score() }
  if (!revoked) state.perform(unassigned.filter(p => state.isShared(p)))
  const modified = state.perform(state.all.filter(p => state.isShared(p)))
  if (!initializing && modified && state.score() >= before.score) return before.holder
  return state.holder
}

class GeneralState {
  readonly holder: Int32Array
  /** How many partitions each member holds. */
  readonly sizes: Int32Array
  /** All partitions, those with the fewest possible owners first. */
  readonly all: readonly number[]
  private readonly topicOf: Int32Array
  /** By topic: the members that subscribe to it. */
  private readonly subscribers: readonly ReadonlySet<number>[]
  /** How many partitions each member could hold. */
  private readonly maxSizes: readonly number[]
  /** Members that take part in balancing, ascending. */
  private active: readonly number[]
  /** By partition: the member that claims it in an older generation. */
  private readonly previous: Int32Array
  private readonly movements: PartitionMovements
  private balanced: boolean | undefined

  constructor(private readonly group: KafkaGroup) {
    const { members, topics, start } = group
    this.holder = group.owned.slice()
    this.topicOf = topicsByPartition(group)
    this.active = [...members.keys()]
    this.subscribers = topics.map((_, t) => new Set(this.active.filter(m => members[m]!.topics.includes(t))))
    this.maxSizes = members.map(member => member.topics.reduce((sum, t) => sum + start[t + 1]! - start[t]!, 0))
    this.sizes = new Int32Array(members.length)
    this.previous = previousOwners(group)
    this.movements = new PartitionMovements(group, this.topicOf)
    const width = (p: number) => this.subscribersOf(p).size
    this.all = Array.from(this.holder.keys()).sort((a, b) => width(a) - width(b) || a - b)
  }

  /** Drops claims on unsubscribed topics and on partitions in other racks. Returns whether any was dropped. */
  keep(): boolean {
    let dropped = false
    this.holder.forEach((m, p) => {
      if (m === NOBODY) return
      if (this.subscribersOf(p).has(m) && !mismatches(this.group, m, p)) {
        this.sizes[m]!++
      } else {
        this.holder[p] = NOBODY
        dropped = true
      }
    })
    return dropped
  }

  unassigned(): number[] {
    return this.all.filter(p => this.holder[p] === NOBODY)
  }

  assign(partitions: readonly number[], inRack: boolean): void {
    for (const p of partitions) {
      if (this.holder[p] !== NOBODY) continue
      const m = this.leastLoaded(p, candidate => !(inRack && mismatches(this.group, candidate, p)))
      if (m !== undefined) this.put(p, m)
    }
  }

  /** Whether more than one member may have the partition. */
  isShared(p: number): boolean {
    return this.subscribersOf(p).size >= 2
  }

  /** Excludes from balancing the members that hold every partition of their topics and share no topic with others. */
  setFixedMembersAside(): void {
    const sharing = new Set(this.holder.filter((_, p) => this.isShared(p)))
    this.active = this.active.filter(m => this.sizes[m]! < this.maxSizes[m]! || sharing.has(m))
  }

  /** Moves these partitions until the group is balanced or no move helps. Returns whether any moved. */
  perform(partitions: readonly number[]): boolean {
    let modifiedEver = false
    let modified: boolean
    // `movements.substitute` may pick a partition of a member other than the overloaded one, so this loop could cycle.
    const seen = new Set<string>()
    do {
      seen.add(this.holder.join())
      modified = false
      for (const p of partitions) {
        if (this.isBalanced()) break
        if (this.improve(p)) modified = true
      }
      modifiedEver ||= modified
    } while (modified && !seen.has(this.holder.join()))
    return modifiedEver
  }

  private improve(p: number): boolean {
    const size = this.sizes[this.holder[p]!]!
    const before = this.previous[p]!
    if (before !== NOBODY && size > this.sizes[before]! + 1 && this.active.includes(before)) {
      this.move(p, before)
      return true
    }
    const least = this.leastLoaded(p)
    if (least === undefined || size <= this.sizes[least]! + 1) return false
    this.move(p, least)
    return true
  }

  private move(wanted: number, to: number): void {
    const p = this.movements.substitute(wanted, this.holder[wanted]!, to)
    const from = this.holder[p]!
    this.movements.record(p, from, to)
    this.sizes[from]!--
    this.put(p, to)
  }

  private put(p: number, m: number): void {
    this.holder[p] = m
    this.sizes[m]!++
    this.balanced = undefined
  }

  /** The subscriber with the fewest partitions. Ties go to the smaller id. */
  private leastLoaded(p: number, test: (m: number) => boolean = () => true): number | undefined {
    const subscribers = this.subscribersOf(p)
    let least: number | undefined
    for (const m of this.active)
      if ((least === undefined || this.sizes[m]! < this.sizes[least]!) && subscribers.has(m) && test(m)) least = m
    return least
  }

  /** True if no partition could move to a subscriber that has at least two partitions fewer than the current holder. */
  private isBalanced(): boolean {
    return (this.balanced ??= this.findNoMove())
  }

  private findNoMove(): boolean {
    const heaviestOf = new Int32Array(this.group.topics.length)
    this.holder.forEach((m, p) => {
      const t = this.topicOf[p]!
      heaviestOf[t] = Math.max(heaviestOf[t]!, this.sizes[m]!)
    })
    return !this.active.some(
      m =>
        this.sizes[m] !== this.maxSizes[m] &&
        this.group.members[m]!.topics.some(t => this.sizes[m]! + 1 < heaviestOf[t]!),
    )
  }

  /** Sum of the differences in load over all pairs of members. */
  score(): number {
    const loads = this.active.map(m => this.sizes[m]!).sort((a, b) => a - b)
    return loads.reduce((sum, load, i) => sum + load * (2 * i - loads.length + 1), 0)
  }

  private subscribersOf(p: number): ReadonlySet<number> {
    return this.subscribers[this.topicOf[p]!]!
  }
}

function previousOwners({ members, order, start }: KafkaGroup): Int32Array {
  const newest = members.reduce((max, { generation }) => Math.max(max, generation), NO_GENERATION)
  const previous = new Int32Array(start.at(-1)!).fill(NOBODY)
  const generations = new Int32Array(previous.length).fill(NO_GENERATION)
  for (const m of order) {
    const { claims, generation } = members[m]!
    if (generation >= newest) continue
    for (const p of claims) {
      if (previous[p] !== NOBODY && generation <= generations[p]!) continue
      previous[p] = m
      generations[p] = generation
    }
  }
  return previous
}
