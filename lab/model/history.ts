/** What the live page remembers of a group, from the snapshots that it has seen in its tab. */

import type { Snapshot } from '../../src/tools/lab/poller'
import { type Change, changeBetween, isBetweenRounds } from './changes'

const MAX_CHANGES = 200

export interface History {
  /** The Unix time in milliseconds of the first snapshot. */
  readonly since: number
  readonly latest: Snapshot
  /** The latest snapshot outside a rebalance. The page draws it, because brokers return no assignments during one. */
  readonly stable?: Snapshot
  /** The change that has led to `stable`. Between a rebalance's rounds, it is provisional. */
  readonly change?: Change | undefined
  /** That change and the earlier ones, the newest first. */
  readonly log: readonly Pick<Change, 'at' | 'text'>[]
  /** The moves of all changes, including those that are too old for the `log`. */
  readonly moved: number
  /** The history when the last rebalance had ended. The next change is measured from there. */
  readonly settled?: Pick<History, 'stable' | 'change' | 'log' | 'moved'> | undefined
}

export function observe(history: History | undefined, latest: Snapshot): History {
  const since = history?.since ?? latest.at
  if (latest.state !== 'Stable' && latest.state !== 'Empty') return { log: [], moved: 0, ...history, since, latest }
  const { stable: before = latest, change: earlier, log = [], moved = 0 } = history?.settled ?? {}
  const change = changeBetween(before, latest, earlier?.lastOwners)
  const now = {
    stable: latest,
    change: change ?? earlier,
    log: change ? [{ at: change.at, text: change.text }, ...log].slice(0, MAX_CHANGES) : log,
    moved: moved + (change?.moved ?? 0),
  }
  return { ...now, since, latest, settled: (isBetweenRounds(latest) && history?.settled) || now }
}

/** What a tab keeps while it shows another page. The next snapshot is compared with the last settled one. */
export function serialize({ since, settled }: History): string {
  const { change } = settled ?? {}
  const lists = change && {
    movedFrom: [...change.movedFrom],
    reasons: [...change.reasons],
    lastOwners: [...change.lastOwners],
  }
  return JSON.stringify({ since, settled, lists })
}

export function deserialize(text: string, latest: Snapshot): History {
  const { since, settled, lists = {} } = JSON.parse(text)
  for (const [name, entries] of Object.entries<[string, unknown][]>(lists)) settled.change[name] = new Map(entries)
  return { log: [], moved: 0, ...settled, since, latest, settled }
}
