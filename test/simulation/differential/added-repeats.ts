import type { Testbed } from './testbed'

/** For `breaks`: the known limit of a service that never commits, on the package's loop. */
export const readsAddedAgain = { repeatedAfterCommit: 'each owner reads a newly added partition from its beginning' }

/** Checks that only the partitions beyond the first `oldCount` have repeats, and that no record came over `times` times. */
export function expectRepeatsOfAdded(sim: Testbed, oldCount: number, times: number) {
  const counts = new Map<string, number>()
  const most = { old: 0, added: 0 }
  for (const { partition, offset } of sim.handled) {
    const [key, kind] = [`${partition}@${offset}`, partition < oldCount ? 'old' : 'added'] as const
    counts.set(key, (counts.get(key) ?? 0) + 1)
    most[kind] = Math.max(most[kind], counts.get(key)!)
  }
  sim.check('timesInOld', most.old, ours => ours <= 1)
  sim.check('timesInAdded', most.added, ours => ours <= times)
}
