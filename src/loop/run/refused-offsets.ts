import type { PartitionState } from '../records/partition-state'
import type { RunState } from '../records/state'

/** The partition's last turn before a refusal, and where the records lie that the service may have dropped or kept. */
type Refusal = { turn: number; droppedTo: number; keptFrom: number; keptTo: number }

/**
 * A service may drop the records of a refused transaction, and keep later ones in its buffer. Their offset would cover
 * the dropped records. So after a refusal a partition's offsets are in doubt, until one cannot be that of a kept record.
 */
export class RefusedOffsets {
  private readonly refusals = new Map<string, Refusal>()

  add(groupId: string, name: string, offset: number, run: RunState): void {
    const state = run.partitions.get(name)
    const earlier = this.refusals.get(keyOf(groupId, name))
    this.refusals.set(keyOf(groupId, name), {
      turn: state?.lastTurn ?? 0,
      droppedTo: Math.max(offset, earlier?.droppedTo ?? 0),
      keptFrom: Math.min(offset, earlier?.keptFrom ?? offset),
      keptTo: Math.max(Number(state?.committed.deliveredTo ?? 0), earlier?.keptTo ?? 0),
    })
  }

  /** Returns whether `offset` may be sent. The first that may ends the doubt. `runs` are the group's consumers. */
  admit(groupId: string, name: string, offset: number, runs: readonly RunState[]): boolean {
    const refusal = this.refusals.get(keyOf(groupId, name))
    if (!refusal) return true
    for (const { end, isTwice } of runs.flatMap(run => run.habits.buffered.get(name) ?? [])) {
      refusal.keptTo = Math.max(refusal.keptTo, end)
      // The refused transaction may have had records of both deliveries, so its offset does not tell what is left.
      if (isTwice) Object.assign(refusal, { keptFrom: 0, droppedTo: refusal.keptTo })
    }
    const isSafe = runs.flatMap(run => run.partitions.get(name) ?? []).some(state => endsDoubt(offset, refusal, state))
    if (isSafe) this.refusals.delete(keyOf(groupId, name))
    return isSafe
  }
}

const keyOf = (groupId: string, name: string) => `${groupId} ${name}`

function endsDoubt(offset: number, refusal: Refusal, { committed, cursor, lastTurn }: PartitionState): boolean {
  const isReached = [committed.deliveredTo, cursor.position].some(end => offset <= (end ?? -1))
  const hasComeAgain = isReached && committed.last !== null && lastTurn > refusal.turn
  const mayBeKept = refusal.keptFrom < offset && offset <= refusal.keptTo
  const othersHaveWritten = (committed.atAssignment ?? -1) >= refusal.droppedTo
  return hasComeAgain && (!mayBeKept || othersHaveWritten)
}
