/** Compares the strategies' runs of a scenario: against one yardstick, and with a cause for each further move. */

import { isSticky } from '../../src/planner'
import type { PlanReport } from '../../src/planner/types'
import { sumOf } from '../../src/support/lists'
import type { Service } from '../../src/tools/scenario/scenario'
import { loadsAfter, type Run, totalOf } from './simulate'

/** Why the package makes a move that another strategy does without. */
export type Cause = 'load' | 'together' | 'balance' | 'topics' | 'racks' | 'earlier'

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
    return { ...run, shortfall, excess, loads: last && loadsAfter(last) }
  })

  // A strategy that saves moves by achieving less does not compete. Of equals, the last is the best.
  const competing = rows.filter(({ refusal, shortfall }) => !refusal && !shortfall)
  const lightest = Math.min(...competing.map(({ loads }) => loads?.heaviest ?? 0))
  const best = competing
    .filter(({ loads }) => !loads || loads.heaviest <= loadTolerance * lightest)
    .sort((a, b) => b.stopped - a.stopped || b.moved - a.moved)
    .at(-1)

  const isOurs = ({ setup }: Run) => isSticky(setup.strategy)
  const furtherMoves = competing.filter(isOurs).flatMap(ours => {
    const { name } = ours.setup
    const rivals = competing.filter(other => !isOurs(other) && other.moved < ours.moved)
    return [
      ...ours.excess.flatMap(([cause]) => (cause === 'waste' ? [] : { name, cause, rival: undefined })),
      ...rivals.map(rival => ({ name, cause: causeOf(ours, rival, options), rival: rival.setup.name })),
    ]
  })
  return { yardstick, rows, best: best?.setup, furtherMoves }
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

/** The first of the package's goals that the rival misses in some step. */
function causeOf(ours: Run, rival: Run, options: Service['options']): Cause {
  const isAhead = (cost: (report: PlanReport) => number) =>
    ours.outcomes.some(({ rounds }, step) => {
      const [own, other] = [rounds.at(-1), rival.outcomes[step]!.rounds.at(-1)]
      return own && other && cost(own.plan.report) < cost(other.plan.report)
    })
  if (options?.weights) return 'load'
  if (options?.coPartitioned) return 'together'
  if (isAhead(({ balance }) => balance.max - balance.min)) return 'balance'
  if (isAhead(({ spread }) => spread.sumOfSquares)) return 'topics'
  return isAhead(({ rackMismatches }) => rackMismatches) ? 'racks' : 'earlier'
}
