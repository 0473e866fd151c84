/** Compares the strategies' runs of a scenario: against one yardstick, and with a cause for each further move. */

import { isSticky } from '../../src/planner'
import { sumOf } from '../../src/support/lists'
import type { Service } from '../../src/tools/scenario/scenario'
import { type Cause, causeOf } from './causes'
import { hasUnread, loadsAfter, type Run, totalOf } from './simulate'

/** The planner leaves a member alone that is within 10 % of the mean, so such a difference decides nothing. */
const loadTolerance = 1.1

export function compare(runs: readonly Run[], options: Service['options']) {
  const totals = runs.map(run => ({ ...run, ...totalOf(run.outcomes) }))
  // Each strategy starts a step from its own last assignment, so their minima differ, and luck can beat them all.
  const sound = totals.filter(({ refusal, shortfall, setup }) => !refusal && (!shortfall || setup.name === 'sticky'))
  const needed = Math.min(...sound.flatMap(({ setup, least }) => (setup.reason ? [] : least)))
  const fewest = Math.min(needed, ...sound.map(({ moved }) => moved))
  // A plan by weight is good, but not the best possible, so its moves are no yardstick.
  const yardstick = options?.weights ? undefined : { moves: fewest, isLeast: fewest === needed }

  const rows = totals.map(run => {
    const { shortfall: kind, outcomes } = run
    const savesMoves = yardstick ? run.moved < Math.max(run.least, fewest) : kind === 'unfinished'
    const shortfall = savesMoves || kind === 'unread' ? kind : undefined
    const excess = yardstick && !shortfall ? excessOf(run, fewest) : []
    const last = outcomes.at(-1)
    // Partitions that nobody reads burden nobody, so they would make a strategy's figures look the best.
    const loads = last && !hasUnread(last) ? loadsAfter(last) : undefined
    return { ...run, shortfall, excess, loads, peak: kind === 'unread' ? undefined : run.peak }
  })

  // A strategy that saves moves by achieving less does not compete. Of equals, the last is the best.
  const competing = rows.filter(({ refusal, shortfall }) => !refusal && !shortfall)
  const lightest = Math.min(...competing.map(({ loads }) => loads?.heaviest ?? 0))
  const best = competing
    .filter(({ loads }) => !loads || loads.heaviest <= loadTolerance * lightest)
    .sort((a, b) => b.stopped - a.stopped || b.moved - a.moved)
    .at(-1)

  const rivals = competing.filter(({ setup }) => !isSticky(setup.strategy))
  const furtherMoves = competing
    .filter(({ setup }) => isSticky(setup.strategy))
    .flatMap(ours => furtherMovesOf(ours, rivals, options))
  return { yardstick, rows, best: best?.setup, furtherMoves, parting: partingOf(runs) }
}

/** Splits the moves above the yardstick by their causes. */
function excessOf({ setup, outcomes, moved, least, evening }: Run & ReturnType<typeof totalOf>, yardstick: number) {
  const limits = [
    ['waste', setup.reason ? moved : moved - least - evening],
    ['topics', evening],
    ['racks', sumOf(outcomes.map(({ forRacks }) => forRacks))],
    ['earlier', moved],
  ] as const
  let rest = moved - yardstick
  return limits.flatMap(([cause, limit]) => {
    const moves = Math.max(0, Math.min(rest, limit))
    rest -= moves
    return moves > 0 ? [[cause, moves] as const] : []
  })
}

type Row = Run & { readonly moved: number; readonly excess: ReturnType<typeof excessOf> }

/**
 * Lists the causes of a strategy's further moves, each with the rivals that save those moves. A move that has a mark
 * beside the figure gets no second cause from the comparison with a rival.
 */
function furtherMovesOf(ours: Row, rivals: readonly Row[], options: Service['options']) {
  const marks = new Map<Cause, number>()
  for (const [cause, moves] of ours.excess) if (cause !== 'waste') marks.set(cause, moves)
  const marked = sumOf([...marks.values()])
  const named = rivals
    .filter(({ moved }) => moved < ours.moved)
    .map(rival => ({ ...rival, cause: causeOf(ours, rival, options) }))
    .filter(({ cause, moved }) => marks.has(cause) || ours.moved - moved > marked)
  return [...new Set([...marks.keys(), ...named.map(({ cause }) => cause)])].map(cause => ({
    name: ours.setup.name,
    cause,
    rivals: named.flatMap(rival => (rival.cause === cause ? rival.setup.name : [])),
  }))
}

/** The first step in which sticky and cooperative-sticky move different numbers of partitions, if there is one. */
function partingOf(runs: readonly Run[]) {
  const movesOf = (name: string) => runs.find(({ setup }) => setup.name === name)!.outcomes.map(({ moved }) => moved)
  const [eager, cooperative] = [movesOf('sticky'), movesOf('cooperative-sticky')]
  const step = eager.findIndex((moved, i) => moved !== cooperative[i])
  return step < 0 ? undefined : { step, eager: eager[step]!, cooperative: cooperative[step]! }
}
