import { isWithheld, nobody } from '../input/claims'
import { type NumberedGroup, topicsByPartition } from '../input/numbered-group'
import type { IncomingPartitions, PartitionList, Plan, PlanReport } from '../types'
import { forEach, runAtOnce, type Work } from '../work'
import { reasonsFor } from './reasons'
import type { Outcome } from './report'

/** A plan stored as one member index per partition. A member's list with topic names is built only when requested. */
export class NumberedPlan implements Plan {
  readonly memberIds: readonly string[]
  private numbers: ReadonlyMap<string, number> | undefined
  private topicOf: Int32Array | undefined
  /** Caches the results of `listByMember`. The key is the array that was passed to it. */
  private readonly lists = new Map<Int32Array, (m: number) => Int32Array>()

  constructor(
    readonly report: PlanReport,
    readonly outcome: Outcome,
  ) {
    this.memberIds = outcome.group.members.map(({ memberId }) => memberId)
  }

  /**
   * Lists each member's partitions in advance, yielding regularly. Otherwise the first call of `assignment` would do
   * all that work at once, and block the event loop.
   */
  *listAssignments(): Work<void> {
    const { group, owners } = this.outcome
    this.lists.set(owners, yield* listByMember(group, owners))
  }

  assignment(memberId: string): PartitionList[] {
    return this.named(memberId, this.outcome.owners, true)
  }

  withheld(memberId: string): PartitionList[] {
    return this.report.withheld === 0 ? [] : this.named(memberId, this.outcome.owners, false)
  }

  revoked(memberId: string): PartitionList[] {
    return this.named(memberId, this.outcome.claims.owner, false)
  }

  incoming(memberId: string): IncomingPartitions[] {
    const { group, claims, owners, handOvers } = this.outcome
    if (!handOvers) return []
    this.topicOf ??= topicsByPartition(group)
    const found = new Map<string, IncomingPartitions & { partitions: number[] }>()
    const { m, partitions } = this.shareOf(memberId, handOvers.target)
    for (const p of partitions) {
      if (isAssigned(this.outcome, p, m)) continue
      const t = this.topicOf[p]!
      const from = this.memberIds[claims.holder[p]!] ?? ''
      const isRevoked = owners[p] === handOvers.target[p]
      const key = `${t} ${isRevoked} ${from}`
      if (!found.has(key)) found.set(key, { topic: group.topics[t]!, partitions: [], from, isRevoked })
      found.get(key)!.partitions.push(p - group.start[t]!)
    }
    return [...found.values()]
  }

  reasons(leftBy?: (partition: string) => string | undefined): string[] {
    return reasonsFor(this.outcome, leftBy)
  }

  /** Returns a member's index, and the partitions that `memberOf` maps to the member. An unknown member has none. */
  private shareOf(memberId: string, memberOf: Int32Array) {
    this.numbers ??= new Map(this.memberIds.map((id, m) => [id, m]))
    if (!this.lists.has(memberOf)) this.lists.set(memberOf, runAtOnce(listByMember(this.outcome.group, memberOf)))
    const m = this.numbers.get(memberId) ?? nobody
    return { m, partitions: m === nobody ? new Int32Array() : this.lists.get(memberOf)!(m) }
  }

  /**
   * Lists, by topic name, the partitions that `memberOf` maps to a member. If `assigned` is true, lists only those that
   * the member is assigned in this rebalance. If it is false, lists only the others.
   */
  private named(memberId: string, memberOf: Int32Array, assigned: boolean): PartitionList[] {
    const { m, partitions } = this.shareOf(memberId, memberOf)
    const { topics, start } = this.outcome.group
    const result: PartitionList[] = []
    let ids: number[] = []
    let end = 0
    let t = -1
    for (const p of partitions) {
      if (isAssigned(this.outcome, p, m) !== assigned) continue
      if (p < end) {
        ids.push(p - start[t]!)
        continue
      }
      while (start[t + 1]! <= p) t++
      end = start[t + 1]!
      // The list starts as a literal with its first id, because `push` on an empty array would reserve room for more
      // ids. A large plan has a million lists with only one id, so this saves much memory.
      ids = [p - start[t]!]
      result.push({ topic: topics[t]!, partitions: ids })
    }
    return result
  }
}

const isAssigned = ({ owners, claims }: Outcome, p: number, m: number) => owners[p] === m && !isWithheld(claims, p, m)

/**
 * Groups the partitions by member. `owner` has each partition's member index. The returned function gives a member's
 * partitions in ascending order.
 */
function* listByMember({ members, topics, start }: NumberedGroup, owner: Int32Array): Work<(m: number) => Int32Array> {
  const end = new Int32Array(members.length + 1)
  yield* forEach(topics, (_, t) => {
    for (let p = start[t]!; p < start[t + 1]!; p++) if (owner[p]! >= 0) end[owner[p]! + 1]!++
  })
  for (let m = 0; m < members.length; m++) end[m + 1]! += end[m]!
  const first = end.slice()
  const lists = new Int32Array(end[members.length]!)
  yield* forEach(topics, (_, t) => {
    for (let p = start[t]!; p < start[t + 1]!; p++) if (owner[p]! >= 0) lists[end[owner[p]!]!++] = p
  })
  return m => lists.subarray(first[m], first[m + 1])
}
