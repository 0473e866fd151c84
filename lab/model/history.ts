/** What the live page remembers of a group, from the snapshots that it has seen since it was opened. */

import type { Snapshot } from '../../src/tools/lab/poller'
import { type Change, changeBetween, isBetweenRounds } from './changes'

const MAX_CHANGES = 200

export interface History {
  readonly latest: Snapshot
  /** The latest snapshot outside a rebalance. The page draws it, because brokers return no assignments during one. */
  readonly stable?: Snapshot
  /** The changes that lead to `stable`, the newest first. Between a rebalance's rounds, the newest is provisional. */
  readonly changes: readonly Change[]
  /** The moves of all changes, including those that are too old for `changes`. */
  readonly moved: number
  /** The history when the last rebalance had ended. The next change is measured from there. */
  readonly settled?: Required<Pick<History, 'stable' | 'changes' | 'moved'>> | undefined
}

export function observe(history: History | undefined, latest: Snapshot): History {
  if (latest.state !== 'Stable' && latest.state !== 'Empty') return { changes: [], moved: 0, ...history, latest }
  const { stable: before = latest, changes = [], moved = 0 } = history?.settled ?? {}
  const change = changeBetween(before, latest, changes[0]?.lastOwners)
  const now = {
    stable: latest,
    changes: change ? [change, ...changes].slice(0, MAX_CHANGES) : changes,
    moved: moved + (change?.moved ?? 0),
  }
  return { ...now, latest, settled: (isBetweenRounds(latest) && history?.settled) || now }
}
