import { listsOf } from '../../planner/input/claims'
import { sizeOf, subtract } from '../../planner/partition-lists'
import type { ClaimedPartitions, PartitionList, Plan, PlanMember } from '../../planner/types'
import type { Work } from '../../planner/work'
import type { OwnerChanges } from '../../report/rebalance-report'
import { countedByNewOwner, neverOwned } from './who-counts'

/** A member, with what its subscription says about its earlier rounds. */
export interface MemberHistory extends PlanMember {
  /** The generation of the last assignment that it has received, even an empty one. Null if this is its first round. */
  readonly lastGeneration: number | null
  /** Whether `released` is an assignment that the leader remembers, and not a claim that the member has sent. */
  readonly isRemembered?: boolean
}

interface Owner {
  /** The instance id of a static member, otherwise the member id. */
  readonly id: string
  /** The earliest generation in which this owner is known to have had the partition. */
  readonly since: number
}

/** Stands for an unknown member that has left the group, as the owner of a partition that no member claims. */
const departed: Owner = { id: '', since: Number.NEGATIVE_INFINITY }

/** The owners by topic and partition id. A partition that has never been assigned has no owner. */
type Table = Map<string, (Owner | undefined)[]>

const idOf = ({ instanceId, memberId }: PlanMember) => instanceId ?? memberId

/**
 * The last owner of each partition, as far as the leader knows, for counting the moves in a plan. The planner's `moved`
 * is not enough for that. It does not distinguish a change of owner from a first assignment, from a revoked partition
 * that returns to its owner, or from an assignment that is repeated for a member that missed it.
 */
export class LastOwners {
  constructor(
    /** The generation of the plan that has led to these owners. */
    private readonly generation = Number.NEGATIVE_INFINITY,
    private readonly byTopic: Table = new Map(),
  ) {}

  /**
   * Counts the changes of owner in a plan, and returns the counts together with the `owners` after that plan.
   *
   * @param sizes the partition count of each planned topic
   * @param isNew whether a partition was added after this member's last round. Used only if another member has led the
   * group since this member's last plan.
   */
  *after(
    plan: Plan,
    generation: number,
    members: readonly MemberHistory[],
    sizes: ReadonlyMap<string, number>,
    isNew: (topic: string, id: number) => boolean,
  ): Work<OwnerChanges & { owners: LastOwners }> {
    const table = yield* this.before(generation, members, sizes, isNew)
    const counts = { ownerChanges: 0, ownerChangesCountedByLeader: 0, firstAssigned: 0 }
    for (const member of members) {
      const owner = { id: idOf(member), since: generation }
      const moved: PartitionList[] = []
      for (const { topic, partitions } of plan.assignment(member.memberId)) {
        const owners = table.get(topic)!
        const movedIds: number[] = []
        for (const id of partitions) {
          if (owners[id]?.id === owner.id) continue
          if (owners[id]) movedIds.push(id)
          else counts.firstAssigned++
          owners[id] = owner
        }
        if (movedIds.length > 0) moved.push({ topic, partitions: movedIds })
      }
      counts.ownerChanges += sizeOf(moved)
      if (moved.length > 0)
        counts.ownerChangesCountedByLeader += sizeOf(moved) - countedByNewOwner(moved, claimsOf(member))
      yield
    }
    return { ...counts, owners: new LastOwners(generation, table) }
  }

  /** Returns the owners before the plan, from the members' claims and from what this leader remembers. */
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
      if (since !== neverOwned) claim(table, member.released, { id, since })
      claim(table, member.revoked, { id, since: since - 1 })
      // If a successor has missed a round, that round gave it the partitions for which it was ready. So it counts as
      // their owner, unless another member claims them.
      if (isOutdated && member.lastGeneration !== null && member.lastGeneration < generation - 1)
        claim(table, subtract(listsOf(member.incoming), listsOf(member.warming)), { ...departed, id })
      yield
    }
    if (!isOutdated) return yield* this.recall(table)
    // An unclaimed partition of a topic that the group was already reading is either new, or its owner has left.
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
   * Adds the remembered owners to `table`, except where another member's claim is at least as new. So a member that has
   * rejoined under a new id, or has restarted after a crash, still counts as the owner, unless the
   * partitions were assigned to somebody else in between.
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

/** What a member has claimed in its subscription; null in its first round. */
function claimsOf({ lastGeneration, owned, released, revoked, isRemembered }: MemberHistory) {
  return lastGeneration === null ? null : (isRemembered ? [owned, revoked] : [owned, released, revoked]).map(listsOf)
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
