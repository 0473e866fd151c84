import { topicsByPartition } from '../../planner/group'
import { isOffRack, type KafkaGroup, NOBODY } from './group'

/**
 * The algorithm of Java's StickyAssignor for a group whose members all subscribe to the same topics. Returns the member
 * index for each partition index.
 *
 * Each member gets either the lower or the higher quota, which is the number of partitions per member rounded down or up: 2 or 3
 * for 7 partitions and 3 members. Members keep the partitions that they own, up to their quota. The remaining partitions are
 * assigned round-robin, first to members below the lower quota, then to members that may get one more.
 */
export function assignConstrained(group: KafkaGroup): Int32Array {
  const round = new ConstrainedRound(group)
  round.keep()
  const rest = round.unassigned()
  round.assignRoundRobin(group.racks ? round.assignByRack(rest) : rest)
  return round.owners
}

class ConstrainedRound {
  readonly owners: Int32Array
  private readonly counts: Int32Array
  private readonly lowerQuota: number
  private readonly higherQuota: number
  /** How many members end with the higher quota: 1 if 7 partitions go to 3 members as 3, 2 and 2. */
  private readonly maxAtHigher: number
  private countAtHigher = 0
  /** Indexes of the members that have fewer than `lowerQuota` partitions (the average per member, rounded down). */
  private belowQuota: number[] = []
  /** Indexes of the members that have exactly `lowerQuota` partitions and can still get one more. */
  private mayGetOneMore: number[] = []

  constructor(private readonly group: KafkaGroup) {
    const [partitions, members] = [group.start.at(-1)!, group.members.length]
    this.owners = new Int32Array(partitions).fill(NOBODY)
    this.counts = new Int32Array(members)
    this.lowerQuota = Math.floor(partitions / members)
    this.higherQuota = Math.ceil(partitions / members)
    this.maxAtHigher = partitions % members
  }

  keep(): void {
    const owned = this.ownedInKeepingOrder()
    for (const member of this.group.order) {
      const partitions = owned[member]!
      let kept = this.lowerQuota
      if (partitions.length < this.lowerQuota) {
        kept = partitions.length
        this.belowQuota.push(member)
      } else if (partitions.length >= this.higherQuota && this.countAtHigher < this.maxAtHigher) {
        kept = this.higherQuota
        this.noteHigherQuotaReached()
      } else if (this.countAtHigher < this.maxAtHigher) {
        this.mayGetOneMore.push(member)
      }
      for (const partition of partitions.slice(0, kept)) this.give(partition, member)
    }
    this.belowQuota.sort((a, b) => a - b)
    this.mayGetOneMore.sort((a, b) => a - b)
  }

  /**
   * Lists the partitions that each member owns and may keep. Each list is sorted by partition id and then by topic, so
   * that a member above its quota gives up partitions evenly across topics (KAFKA-16277).
   */
  private ownedInKeepingOrder(): number[][] {
    const { group } = this
    const topicOf = topicsByPartition(group)
    const owned: number[][] = group.members.map(() => [])
    group.owned.forEach((member, partition) => {
      if (member !== NOBODY && !isOffRack(group, member, partition) && !group.contested.has(partition))
        owned[member]!.push(partition)
    })
    const idOf = (partition: number) => partition - group.start[topicOf[partition]!]!
    for (const partitions of owned) partitions.sort((a, b) => idOf(a) - idOf(b) || a - b)
    return owned
  }

  unassigned(): number[] {
    return [...this.owners.keys()].filter(partition => this.owners[partition] === NOBODY)
  }

  /**
   * Gives each partition of `rest` to a member that has room for it and shares a rack with one of its replicas. The partitions
   * with the fewest members to choose from go first. Returns the partitions for which no member was found.
   */
  assignByRack(rest: readonly number[]): number[] {
    const racks = this.group.racks!
    const membersIn = new Map<string, number>()
    for (const { rack } of this.group.members) membersIn.set(rack, (membersIn.get(rack) ?? 0) + 1)
    const candidates = (partition: number) =>
      racks[partition]!.reduce((sum, rack) => sum + (membersIn.get(rack) ?? 0), 0)

    const hardestFirst = [...rest].sort((a, b) => candidates(a) - candidates(b))
    const left: number[] = []
    let next = 0
    for (const partition of hardestFirst) {
      const inRack = (member: number) => racks[partition]!.includes(this.group.members[member]!.rack)
      const position = findCyclic(this.belowQuota, next, inRack)
      if (position >= 0) {
        const full = this.assignBelowQuota(position, partition)
        next = this.belowQuota.length === 0 ? 0 : (full ? position : position + 1) % this.belowQuota.length
        continue
      }
      const i = this.mayGetOneMore.findIndex(inRack)
      if (i < 0) {
        left.push(partition)
        continue
      }
      this.give(partition, this.mayGetOneMore[i]!)
      this.mayGetOneMore.splice(i, 1)
      this.noteHigherQuotaReached()
    }
    return left
  }

  /** Deals out `rest` in turn to the members in `belowQuota`. What is left goes to those in `mayGetOneMore`, one each. */
  assignRoundRobin(rest: readonly number[]): void {
    let position = 0
    for (const partition of rest) {
      if (this.belowQuota.length > 0) {
        position %= this.belowQuota.length
        if (!this.assignBelowQuota(position, partition)) position++
      } else {
        this.give(partition, this.mayGetOneMore.shift()!)
      }
    }
  }

  /** Gives the partition to the member at `belowQuota[position]`. Returns true if the member thereby leaves `belowQuota`. */
  private assignBelowQuota(position: number, partition: number): boolean {
    const member = this.belowQuota[position]!
    this.give(partition, member)
    if (this.counts[member]! < this.lowerQuota) return false
    this.belowQuota.splice(position, 1)
    if (this.countAtHigher < this.maxAtHigher) this.mayGetOneMore.push(member)
    return true
  }

  private give(partition: number, member: number): void {
    this.owners[partition] = member
    this.counts[member]!++
  }

  /** Counts one more member with the higher quota. When `maxAtHigher` members have it, no other member may get one more. */
  private noteHigherQuotaReached(): void {
    this.countAtHigher++
    if (this.countAtHigher === this.maxAtHigher) this.mayGetOneMore.length = 0
  }
}

function findCyclic(list: readonly number[], from: number, test: (item: number) => boolean): number {
  for (let i = 0; i < list.length; i++) {
    const position = (from + i) % list.length
    if (test(list[position]!)) return position
  }
  return -1
}
