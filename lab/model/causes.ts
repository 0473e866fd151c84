/** Finds out what the package has gained by moving more partitions than another strategy, from the runs of both. */

import { NumberedPlan } from '../../src/planner/output/numbered-plan'
import type { PlanReport } from '../../src/planner/types'
import { rounded } from '../../src/report/wording'
import { sumOf } from '../../src/support/lists'
import { partitionsOf, type Service } from '../../src/tools/scenario/scenario'
import { loadsAfter, type Outcome, type Run } from './simulate'

type CauseByCount = 'together' | 'balance' | 'topics' | 'racks' | 'earlier'
type CauseByWeight = 'load' | 'together' | 'earlierLoad' | 'lighter' | 'spread' | 'search'

/** Why the package makes a move that another strategy does without. */
export type Cause = CauseByCount | CauseByWeight

/** How far a step ends from a goal. Lower is better. */
type Cost = (outcome: Outcome) => number

/** The first of the package's goals that the rival misses. A goal that the rival reaches as well explains nothing. */
export function causeOf(ours: Run, rival: Run, options: Service['options']): Cause {
  const isAheadAt = (step: number, cost: Cost) => cost(ours.outcomes.at(step)!) < cost(rival.outcomes.at(step)!)
  // The first assignment moves nothing, so a better one explains no move.
  const isAhead = (cost: Cost) => ours.outcomes.some((_, step) => step > 0 && isAheadAt(step, cost))
  if (options?.weights && isAheadAt(-1, heaviest)) return 'load'
  if (isAhead(separated)) return 'together'
  if (options?.weights) {
    if (isAhead(heaviest)) return 'earlierLoad'
    if (isAhead(unevenLoads)) return 'lighter'
    return isAhead(unevenTopics) ? 'spread' : 'search'
  }
  if (isAhead(reported(({ balance }) => balance.max - balance.min))) return 'balance'
  if (isAhead(unevenTopics) && ours.outcomes.some(evensTopics)) return 'topics'
  return isAhead(reported(({ rackMismatches }) => rackMismatches)) ? 'racks' : 'earlier'
}

/** The figure is rounded as in the table, because a gain that the table hides would contradict it. */
const heaviest: Cost = outcome => rounded(loadsAfter(outcome)!.heaviest)

const unevenLoads: Cost = outcome => rounded(sumOf(loadsAfter(outcome)!.all.map(load => load ** 2)))

/** A start that the scenario gives has no report. It is the same for all strategies, so it costs nothing. */
function reported(cost: (report: PlanReport) => number): Cost {
  return ({ rounds }) => (rounds.length > 0 ? cost(rounds.at(-1)!.plan.report) : 0)
}

const unevenTopics = reported(({ spread }) => spread.sumOfSquares)

/** Counts the partitions that have another owner than their counterpart in the first of their coPartitioned topics. */
const separated: Cost = ({ service: { topics, options }, owners }) =>
  partitionsOf(topics).filter(({ topic, partition, name }) => {
    const first = options?.coPartitioned?.find(together => together.includes(topic))?.[0] ?? topic
    return owners.get(name) !== owners.get(`${first}-${partition}`)
  }).length

/** Whether `evenTopics` has changed a plan of the step. Topics also come out even by themselves, which costs no move. */
const evensTopics = ({ rounds }: Outcome) =>
  rounds.some(({ plan }) => plan instanceof NumberedPlan && plan.outcome.evened?.().length)
