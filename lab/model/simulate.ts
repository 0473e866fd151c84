/** Plays a scenario with each setup, and compares the moves with the least possible. */

import { isSticky } from '../../src/planner'
import { namesOf } from '../../src/planner/partition-lists'
import { StickyAssignorError } from '../../src/support/errors'
import {
  begin,
  type Owners,
  type Picture,
  type Played,
  planRound,
  playStep,
  type Round,
} from '../../src/tools/scenario/play'
import { deployTo, partitionsOf, type Scenario, servicesOf } from '../../src/tools/scenario/scenario'
import { fewestMoves, movesForEvenTopics, planAny } from '../../src/tools/strategies'
import { loadsOf } from './loads'
import { type Setup, setups } from './setups'

export interface Outcome extends Played {
  /** The fewest moves that reach the best balance. A deploy counts as one change, which its first step carries. */
  readonly least: number
  /** The moves beyond `least` that it takes to spread each topic evenly, if the strategy does that. */
  readonly evening: number
  /** The moves of `least` that the same group would not need without racks. */
  readonly forRacks: number
}

const noMoves = { least: 0, evening: 0, forRacks: 0 }

/** What a strategy has not achieved at the end of a change, and so how it can get by with fewer moves than `least`. */
export type Shortfall = 'unread' | 'unfinished' | 'options' | 'uneven' | 'racks'

export interface Run {
  readonly setup: Setup
  /** The start (index 0) and each step. Empty if there is a `refusal`. */
  readonly outcomes: readonly Outcome[]
  /** Set if a change ends with fewer moves than its `least`, or if subscribed partitions have no reader. */
  readonly shortfall?: Shortfall | undefined
  /** Why the strategy has no answer for this scenario. */
  readonly refusal?: string
}

/**
 * Plays the scenario with each setup. Without a deploy, hand-overs change no figure, so that setup is left out.
 *
 * @param earlier a scenario with its runs. The steps with which both scenarios begin are not played again.
 */
export function simulate(scenario: Scenario, earlier?: { scenario: Scenario; runs: readonly Run[] }): Run[] {
  const shared = earlier ? sharedOutcomes(scenario, earlier.scenario) : 0
  const knownOf = (setup: Setup) => earlier?.runs.find(run => run.setup === setup)?.outcomes.slice(0, shared) ?? []
  return setups
    .filter(({ handsOver }) => !handsOver || scenario.steps.some(deployTo))
    .map(setup => runOf(setup, scenario, knownOf(setup)))
}

/** A deploy at the end of the common steps does not count, because its `least` depends on how it goes on. */
function sharedOutcomes({ start, steps }: Scenario, other: Scenario): number {
  const differsAt = steps.findIndex((step, i) => step !== other.steps[i])
  const common = differsAt < 0 ? steps : steps.slice(0, differsAt)
  return start === other.start ? common.findLastIndex(step => !deployTo(step)) + 2 : 0
}

function runOf(setup: Setup, scenario: Scenario, known: readonly Outcome[]): Run {
  const services = servicesOf(scenario)
  const { steps } = scenario
  // The last step of the change that each step belongs to. Adjacent steps of one deploy are one change.
  const versions = steps.map(deployTo)
  const endsChange = (i: number) => versions[i] === undefined || versions[i] !== versions[i + 1]
  const ends = steps.map((_, i) => steps.findIndex((_, end) => end >= i && endsChange(end)))
  try {
    const outcomes = known.length > 0 ? [...known] : [{ ...begin(setup, scenario.start), ...noMoves }]
    for (let i = outcomes.length - 1; i < steps.length; i++) {
      const last = outcomes[i]!
      const played = playStep(setup, last, steps[i]!)
      // The round that would make the whole change at once. Outside a deploy, that is the step's own first round.
      const whole = () => (versions[i] ? planRound(setup, services[ends[i]! + 1]!, last.owners) : played.rounds[0]!)
      const needed = ends[i] === ends[i - 1] ? noMoves : neededMoves(whole(), last)
      outcomes.push({ ...played, ...needed })
    }
    const changes = [...new Set(ends)].map(end => outcomes.slice(ends.indexOf(end) + 1, end + 2))
    const shortfall = outcomes.some(hasUnread) ? 'unread' : changes.map(shortfallOf).find(Boolean)
    return { setup, outcomes, shortfall }
  } catch (error) {
    if (!(error instanceof StickyAssignorError)) throw error
    return { setup, outcomes: [], refusal: error.message }
  }
}

function neededMoves({ request, plan, members }: Round, last: Played) {
  const fewest = fewestMoves(request, plan)
  const evening = movesForEvenTopics(request, fewest)
  const withoutRacks = { ...request, members: members.map(member => ({ ...member, rackId: undefined })) }
  const forRacks = members.some(({ rackId }) => rackId)
    ? Math.max(0, fewest - planAny({ ...withoutRacks, strategy: 'sticky' }).report.moved)
    : 0
  // The planner counts a first assignment as a move.
  const read = new Set(members.flatMap(({ topics }) => topics))
  const owned = partitionsOf(last.service.topics).filter(
    ({ topic, name }) => read.has(topic) && !last.neverOwned.has(name),
  )
  return { least: fewest - evening - (plan.report.partitions - owned.length), evening, forRacks }
}

/** Whether the step ends with a partition that has a subscriber, but no reader. */
export const hasUnread = ({ rounds, owners }: Played) => owners.size < (rounds.at(-1)?.plan.report.partitions ?? 0)

function shortfallOf(change: readonly Outcome[]): Shortfall | undefined {
  const { moved, least } = totalOf(change)
  if (moved >= least) return undefined
  const last = change.at(-1)!
  const { request, plan } = last.rounds.at(-1)!
  if (plan.report.handOver) return 'unfinished'
  if (last.service.options) return isSticky(request.strategy) ? 'uneven' : 'options'
  const best = planAny({ ...request, strategy: 'sticky' })
  const bestCounts = best.memberIds.map(id => namesOf(best.assignment(id)).length)
  return String(countsOf(last).sort()) === String(bestCounts.sort()) ? 'racks' : 'uneven'
}

export const shareOf = (id: string, owners: Owners) =>
  new Set([...owners.keys()].filter(name => owners.get(name) === id))

/** The number of partitions of each member, in the order of `members`. */
export function countsOf({ members, owners }: Picture): number[] {
  const counts = new Map<string, number>()
  for (const owner of owners.values()) counts.set(owner, (counts.get(owner) ?? 0) + 1)
  return members.map(({ memberId }) => counts.get(memberId) ?? 0)
}

/** Undefined if the group has no weights. `picture` is one of the step's rounds, or its end. */
export function loadsAfter(step: Played, { members, owners }: Picture = step) {
  const { options, topics } = step.service
  const ids = members.map(({ memberId }) => memberId)
  return options?.weights && loadsOf(options.weights, topics, ids, owners)
}

/** Sums up the steps. `peak` is the most partitions that any consumer had. */
export function totalOf(outcomes: readonly Outcome[]) {
  const sum = (figure: 'moved' | 'least' | 'evening' | 'stopped') =>
    outcomes.reduce((total, each) => total + each[figure], 0)
  const peak = Math.max(0, ...outcomes.flatMap(countsOf))
  return { moved: sum('moved'), least: sum('least'), evening: sum('evening'), stopped: sum('stopped'), peak }
}
