import { type Claims, isWithheld } from './claims'
import type { NumberedGroup } from './numbered-group'
import { reasonsFor } from './reasons'
import type { Outcome } from './report'
import type { IncomingPartitions, PartitionList, Plan, PlanReport } from './types'
import { forEach, runAtOnce, type Work } from './work'

/** A plan that is stored as one member index per partition. A member's list with topic names is built only when requested. */
export class NumberedPlan implements Plan {
  readonly memberIds: readonly string[]
  private numbers: ReadonlyMap<string, number> | undefined
  private planned: ((m: number) => Int32Array) | undefined
  private owned: ((m: number) => Int32Array) | undefined
  private targeted: ((m: number) => Int32Array) | undefined
  private readonly group: NumberedGroup
  private readonly claims: Claims
  private readonly plan: Int32Array

  constructor(
    readonly report: PlanReport,
    private readonly outcome: Outcome,
  ) {
    const { group, claims, owners } = outcome
    this.group = group
    this.claims = claims
    this.plan = owners
    this.memberIds = group.members.map(({ memberId }) => memberId)
  }

  /** Groups the partitions by member in small steps, so that the first call of `assignment` need not block the event loop. */
  *listAssignments(): Work<void> {
    this.planned = yield* listByMember(this.group, this.plan)
  }

  assignment(memberId: string): PartitionList[] {
    this.planned ??= runAtOnce(listByMember(this.group, this.plan))
    return this.named(memberId, this.planned, (p, m) => !isWithheld(this.claims, p, m))
  }

  withheld(memberId: string): PartitionList[] {
    if (this.report.withheld === 0) return []
    this.planned ??= runAtOnce(listByMember(this.group, this.plan))
    return this.named(memberId, this.planned, (p, m) => isWithheld(this.claims, p, m))
  }

  revoked(memberId: string): PartitionList[] {
    this.owned ??= runAtOnce(listByMember(this.group, this.claims.owner))
    return this.named(memberId, this.owned, (p, m) => this.plan[p] !== m || isWithheld(this.claims, p, m))
  }

  incoming(memberId: string): IncomingPartitions[] {
    const { group, claims, plan } = this
    const { handOvers } = this.outcome
    if (!handOvers) return []
    this.targeted ??= runAtOnce(listByMember(group, handOvers.target))
    const firstOf = new Map<string, number>()
    const found = new Map<string, IncomingPartitions & { partitions: number[] }>()
    const lists = this.named(memberId, this.targeted, (p, m) => plan[p] !== m || isWithheld(claims, p, m))
    if (lists.length > 0) for (const [t, topic] of group.topics.entries()) firstOf.set(topic, group.start[t]!)
    for (const { topic, partitions } of lists)
      for (const id of partitions) {
        const p = firstOf.get(topic)! + id
        const from = this.memberIds[claims.holder[p]!] ?? ''
        const isRevoked = plan[p] === handOvers.target[p]
        const key = `${firstOf.get(topic)} ${isRevoked} ${from}`
        if (!found.get(key)?.partitions.push(id)) found.set(key, { topic, partitions: [id], from, isRevoked })
      }
    return [...found.values()]
  }

  reasons(): string[] {
    return reasonsFor(this.group, this.claims, this.outcome.racks, this.plan)
  }

  /** Lists a member's partitions by topic. `listOf` gives their indexes in `plan`. Those that fail `test` are left out. */
  private named(
    memberId: string,
    listOf: (m: number) => Int32Array,
    test: (p: number, m: number) => boolean,
  ): PartitionList[] {
    this.numbers ??= new Map(this.memberIds.map((id, m) => [id, m]))
    const m = this.numbers.get(memberId)
    if (m === undefined) return []
    const { topics, start } = this.group
    const result: PartitionList[] = []
    let ids: number[] = []
    let end = 0
    let t = -1
    for (const p of listOf(m)) {
      if (!test(p, m)) continue
      if (p < end) {
        ids.push(p - start[t]!)
        continue
      }
      while (start[t + 1]! <= p) t++
      end = start[t + 1]!
      // The list starts as a literal with its first id, because `push` on an empty array would reserve room for more ids. A
      // large plan has a million lists with only one id, so this saves much memory.
      ids = [p - start[t]!]
      result.push({ topic: topics[t]!, partitions: ids })
    }
    return result
  }
}

/** Inverts `owner`, which gives each partition's member. Returns a function that gives a member's partitions, ascending. */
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
