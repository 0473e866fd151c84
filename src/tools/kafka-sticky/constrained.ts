import { topicsByPartition } from '../../planner/group'
import { type KafkaGroup, mismatches, NOBODY } from './group'

/**
 * Kafka's algorithm for equal subscriptions. Members keep owned partitions up to their quota. The rest is assigned
 * round-robin, first to members below the lower quota, then to members that may have one more.
 * The lower quota is the number of partitions per member rounded down, and the higher quota is that number rounded up.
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
  private readonly low: number
  private readonly high: number
  /** How many members get the higher quota, and how many have it by now. */
  private readonly highWanted: number
  private highCount = 0
  /** Members below the lower quota, and members at that quota that may get one more partition. keep() sorts both lists. */
  private belowQuota: number[] = []
  private atQuota: number[] = []

  constructor(private readonly group: KafkaGroup) {
    const [partitions, members] = [group.start.at(-1)!, group.members.length]
    this.owners = new Int32Array(partitions).fill(NOBODY)
    this.counts = new Int32Array(members)
    this.low = Math.floor(partitions / members)
    this.high = Math.ceil(partitions / members)
    this.highWanted = partitions % members
  }

  keep(): void {
    const owned = this.ownedInKeepingOrder()
    for (const m of this.group.order) {
      const mine = owned[m]!
      let kept = this.low
      if (mine.length < this.low) {
        kept = mine.length
        this.belowQuota.push(m)
      } else if (mine.length >= this.high && this.highCount < this.highWanted) {
        kept = this.high
        this.countHigh()
      } else if (this.highCount < this.highWanted) {
        this.atQuota.push(m)
      }
      for (const p of mine.slice(0, kept)) this.give(p, m)
    }
    this.belowQuota.sort((a, b) => a - b)
    this.atQuota.sort((a, b) => a - b)
  }

  /**
   * Lists the partitions that each member owns and may keep. Each list is sorted by partition id and then by topic, so
   * that a member above its quota gives up partitions evenly across topics (KAFKA-16277).
   */
  private ownedInKeepingOrder(): number[][] {
    const { group } = this
    const topicOf = topicsByPartition(group)
    const owned: number[][] = group.members.map(() => [])
    group.owned.forEach((m, p) => {
      if (m !== NOBODY && !mismatches(group, m, p) && !group.contested.has(p)) owned[m]!.push(p)
    })
    const idOf = (p: number) => p - group.start[topicOf[p]!]!
    for (const mine of owned) mine.sort((a, b) => idOf(a) - idOf(b) || a - b)
    return owned
  }

  unassigned(): number[] {
    return [...this.owners.keys()].filter(p => this.owners[p] === NOBODY)
  }

  /**
   * Gives each partition to a member in the rack of one of its replicas, starting with the partitions that have the
   * fewest members in their racks. Returns the partitions that are still unassigned.
   */
  assignByRack(rest: readonly number[]): number[] {
    const racks = this.group.racks!
    const membersIn = new Map<string, number>()
    for (const { rack } of this.group.members) membersIn.set(rack, (membersIn.get(rack) ?? 0) + 1)
    const candidates = (p: number) => racks[p]!.reduce((sum, rack) => sum + (membersIn.get(rack) ?? 0), 0)

    const hardestFirst = [...rest].sort((a, b) => candidates(a) - candidates(b))
    const left: number[] = []
    let next = 0
    for (const p of hardestFirst) {
      const inRack = (m: number) => racks[p]!.includes(this.group.members[m]!.rack)
      const k = findCyclic(this.belowQuota, next, inRack)
      if (k >= 0) {
        const full = this.assignBelowQuota(k, p)
        next = this.belowQuota.length === 0 ? 0 : (full ? k : k + 1) % this.belowQuota.length
        continue
      }
      const i = this.atQuota.findIndex(inRack)
      if (i < 0) {
        left.push(p)
        continue
      }
      this.give(p, this.atQuota[i]!)
      this.atQuota.splice(i, 1)
      this.countHigh()
    }
    return left
  }

  /** Assigns the rest round-robin to members below the lower quota, then one each to members at that quota. */
  assignRoundRobin(rest: readonly number[]): void {
    let k = 0
    for (const p of rest) {
      if (this.belowQuota.length > 0) {
        k %= this.belowQuota.length
        if (!this.assignBelowQuota(k, p)) k++
      } else {
        this.give(p, this.atQuota.shift()!)
      }
    }
  }

  /** Assigns p to the k-th member of `belowQuota`. Returns true if the member reached the lower quota and left the list. */
  private assignBelowQuota(k: number, p: number): boolean {
    const m = this.belowQuota[k]!
    this.give(p, m)
    if (this.counts[m]! < this.low) return false
    this.belowQuota.splice(k, 1)
    if (this.highCount < this.highWanted) this.atQuota.push(m)
    return true
  }

  private give(p: number, m: number): void {
    this.owners[p] = m
    this.counts[m]!++
  }

  /** Once enough members have the higher quota, the others stay at the lower one. */
  private countHigh(): void {
    this.highCount++
    if (this.highCount === this.highWanted) this.atQuota.length = 0
  }
}

function findCyclic(list: readonly number[], from: number, test: (item: number) => boolean): number {
  for (let i = 0; i < list.length; i++) {
    const k = (from + i) % list.length
    if (test(list[k]!)) return k
  }
  return -1
}
