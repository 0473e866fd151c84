/**
 * Tracks who owns each partition, from the members' callbacks. All members run in one process, so the callbacks arrive
 * in their true order.
 */
export class ObservedOwners {
  /** How often a partition has gone to another member than its last owner. */
  moves = 0
  /** How often a member has had to give up a partition that then came back to it. */
  interruptions = 0
  /** How often a member has got a partition that another one still had. */
  overlaps = 0
  private readonly current = new Map<object, Set<number>>()
  private readonly last = new Map<number, object>()

  heldBy(member: object): ReadonlySet<number> {
    return this.current.get(member) ?? new Set()
  }

  assigned(member: object, ids: readonly number[]): void {
    for (const id of ids) {
      if ([...this.current].some(([other, held]) => other !== member && held.has(id))) this.overlaps++
      if (this.last.get(id) === member) this.interruptions++
      else if (this.last.has(id)) this.moves++
      this.last.set(id, member)
    }
    this.current.set(member, new Set([...this.heldBy(member), ...ids]))
  }

  released(member: object, ids: Iterable<number>): void {
    for (const id of ids) this.current.get(member)?.delete(id)
  }
}
