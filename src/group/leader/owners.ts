import { subtract } from '../../partition-lists'
import { listsOf } from '../../planner/input/claims'
import type { ClaimedPartitions, Plan, PlanMember } from '../../planner/types'
import type { Work } from '../../planner/work'
import type { OwnerChanges } from '../../report/rebalance-report'

/** A member, with what its subscription says about the past. */
export interface MemberHistory extends PlanMember {
  /** The generation of the last assignment that it has received, even an empty one. Null if this is its first round. */
  readonly lastGeneration: number | null
}

interface Owner {
  /** The instance id of a static member, otherwise the member id. */
  readonly id: string
  /** A generation in which it had the partition: the first one, as far as that is known. */
  readonly since: number
}

/** The owner of a partition that no member claims. */
const departed: Owner = { id: '', since: Number.NEGATIVE_INFINITY }

/** By topic and partition id. A partition that has never been assigned has no owner. */
type Table = Map<string, (Owner | undefined)[]>

const idOf = ({ instanceId, memberId }: PlanMember) => instanceId ?? memberId

/**
 * Who had each partition last, as far as the leader knows. The planner's `moved` cannot tell a change of owner from a
 * first assignment, from a revoked partition that returns, or from a repeated assignment to a member that missed it.
 */
export class Owners {
  constructor(
    /** The generation of the plan that has led to these owners. */
    private readonly generation = Number.NEGATIVE_INFINITY,
    private readonly byTopic: Table = new Map(),
  ) {}

  /**
   * Counts the changes of owner in a plan, and returns them with the `owners` that it leads to.
   *
   * @param sizes the partition count of each planned topic
   * @param isNew whether a partition was added after this member's last round; asked only if another member led that
   */
  *after(
    plan: Plan,
    generation: number,
    members: readonly MemberHistory[],
    sizes: ReadonlyMap<string, number>,
    isNew: (topic: string, id: number) => boolean,
  ): Work<OwnerChanges & { owners: Owners }> {
    const table = yield* this.before(generation, members, sizes, isNew)
    const counts = { ownerChanges: 0, ownerChangesToNewcomers: 0, firstAssigned: 0 }
    for (const member of members) {
      const owner = { id: idOf(member), since: generation }
      for (const { topic, partitions } of plan.assignment(member.memberId)) {
        const owners = table.get(topic)!
        for (const id of partitions) {
          if (owners[id]?.id === owner.id) continue
          counts[owners[id] ? 'ownerChanges' : 'firstAssigned']++
          if (owners[id] && member.lastGeneration === null) counts.ownerChangesToNewcomers++
          owners[id] = owner
        }
      }
      yield
    }
    return { ...counts, owners: new Owners(generation, table) }
  }

  /** Combines what this member remembers with what the members say. */
  private *before(
    generation: number,
    members: readonly MemberHistory[],
    sizes: ReadonlyMap<string, number>,
    isNew: (topic: string, id: number) => boolean,
  ): Work<Table> {
    const established = members.filter(({ lastGeneration }) => lastGeneration !== null)
    const isOutdated = established.some(({ lastGeneration }) => lastGeneration! > this.generation)
    const table: Table = new Map([...sizes].map(([topic, size]) => [topic, new Array(size).fill(undefined)]))
    for (const member of members) {
      const [id, since] = [idOf(member), member.generation ?? member.lastGeneration ?? -1]
      claim(table, member.owned, { id, since })
      claim(table, member.released, { id, since })
      claim(table, member.revoked, { id, since: since - 1 })
      // A successor that has missed a round was given in it what it was ready for, if nobody else claims that now.
      if (isOutdated && member.lastGeneration !== null && member.lastGeneration < generation - 1)
        claim(table, subtract(listsOf(member.incoming), listsOf(member.warming)), { ...departed, id })
      yield
    }
    if (!isOutdated) return yield* this.recall(table)
    // In a topic that the group has been reading, an unclaimed partition is that of a departed member, or it is new.
    const consumed = new Set([...new Set(established.map(({ topics }) => topics))].flat())
    for (const [topic, owners] of table) {
      const lastClaimed = owners.findLastIndex(Boolean)
      for (let id = 0; id < owners.length && consumed.has(topic); id++)
        if (id < lastClaimed || !isNew(topic, id)) owners[id] ??= departed
      yield
    }
    return table
  }

  /**
   * Enters the remembered owners among the claims, unless a claim is at least as new. So a member that is back under a
   * new id, or has taken over the claims of a dead member, is still the owner if nobody has got them since.
   */
  private *recall(table: Table): Work<Table> {
    for (const [topic, owners] of table) {
      const remembered = this.byTopic.get(topic) ?? []
      // A topic that has shrunk was deleted and created again.
      if (remembered.length > owners.length) continue
      remembered.forEach((known, id) => {
        const claimed = owners[id]
        if (known && (!claimed || claimed.id === known.id || claimed.since < known.since)) owners[id] = known
      })
      yield
    }
    return table
  }
}

/** Enters `owner` for the claimed partitions, except those on which another member has a newer claim. */
function claim(table: Table, claimed: ClaimedPartitions | undefined, owner: Owner): void {
  for (const { topic, partitions } of listsOf(claimed)) {
    const owners = table.get(topic) ?? []
    for (const id of partitions) {
      const known = owners[id] ?? departed
      if (id >= 0 && id < owners.length && known.id !== owner.id && known.since <= owner.since) owners[id] = owner
    }
  }
}
