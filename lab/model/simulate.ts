/** Plays a scenario through the planner. In each round, the consumers claim what the last round gave them. */

import { append } from '../../src/planner/input/numbered-group'
import { namesOf } from '../../src/planner/partition-lists'
import type { PartitionList, Plan, PlanMember, TopicSpec } from '../../src/planner/types'
import { canonicalPartitions } from '../../src/protocol/canonical'
import { StickyAssignorError } from '../../src/support/errors'
import { fewestMoves, planAny, type ToolRequest } from '../../src/tools/strategies'
import type { Consumer, Scenario, Service, Step, Topic } from './scenario'
import { deployTo, partitionsOf, servicesOf } from './scenario'
import { type Setup, setups } from './setups'

/** Consumer ids by the name of a partition, such as `orders-3`. */
export type Owners = ReadonlyMap<string, string>

/** The group at one moment. */
export interface Picture {
  readonly members: readonly PlanMember[]
  readonly owners: Owners
  /** The next owners of the partitions that are on their way. */
  readonly coming: Owners
}

export interface Round extends Picture {
  readonly request: ToolRequest
  readonly plan: Plan
}

/** What one step of a scenario leads to. Its figures count partitions. */
export interface Outcome extends Picture {
  /** Empty for a start that the scenario gives. */
  readonly rounds: readonly Round[]
  readonly before: Owners
  /** The consumers that were told to stop, and still wait for a successor. */
  readonly leaving: readonly Consumer[]
  readonly moved: number
  /** The fewest moves that reach the best balance. A deploy counts as one change, which its first step carries. */
  readonly least: number
  /** Partitions whose consumption paused, including those that returned to the same consumer. */
  readonly stopped: number
}

/** How a strategy gets by with fewer moves than `least`: what it has not achieved at the end of a change. */
export type Shortfall = 'unfinished' | 'uneven' | 'racks'

export interface Run {
  readonly setup: Setup
  /** The start (index 0) and each step. Empty if there is a `refusal`. */
  readonly outcomes: readonly Outcome[]
  /** Set if a change ends with fewer moves than its `least`. */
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
    const outcomes = known.length > 0 ? [...known] : [begin(setup, scenario.start)]
    for (let i = outcomes.length - 1; i < steps.length; i++) {
      const [step, last] = [steps[i]!, outcomes[i]!]
      const to = setup.handsOver ? versions[i] : undefined
      const deploy = to === undefined ? undefined : { to, leaving: [...last.leaving, ...stoppedBy(step, services[i]!)] }
      const outcome = rebalance(setup, services[i + 1]!, last.owners, deploy)
      // The round that would make the whole change at once. Outside a deploy, that is the step's own first round.
      const whole = () => (versions[i] ? planRound(setup, services[ends[i]! + 1]!, last.owners) : outcome.rounds[0]!)
      outcomes.push({ ...outcome, least: ends[i] === ends[i - 1] ? 0 : leastMoves(whole()) })
    }
    const changes = [...new Set(ends)].map(end => outcomes.slice(ends.indexOf(end) + 1, end + 2))
    return { setup, outcomes, shortfall: changes.map(shortfallOf).find(Boolean) }
  } catch (error) {
    if (!(error instanceof StickyAssignorError)) throw error
    return { setup, outcomes: [], refusal: error.message }
  }
}

const leastMoves = ({ request, plan }: Round): number => fewestMoves(request, plan)

function shortfallOf(change: readonly Outcome[]): Shortfall | undefined {
  const { moved, least } = totalOf(change)
  if (moved >= least) return undefined
  const last = change.at(-1)!
  const { request, plan } = last.rounds.at(-1)!
  if (plan.report.handOver) return 'unfinished'
  const best = planAny({ ...request, strategy: 'sticky' })
  const bestCounts = best.memberIds.map(id => namesOf(best.assignment(id)).length)
  return String(countsOf(last).sort()) === String(bestCounts.sort()) ? 'racks' : 'uneven'
}

function begin(setup: Setup, service: Service): Outcome {
  const claimed = new Map(service.consumers.flatMap(({ id, owned = [] }) => owned.map(name => [name, id])))
  const existing = new Set(partitionsOf(service.topics).map(({ name }) => name))
  const given = new Map([...claimed].filter(([name]) => existing.has(name)))
  const round = planRound(setup, service, given)
  const start =
    given.size > 0 ? { ...round, owners: given, coming: new Map(), rounds: [] } : { ...round, rounds: [round] }
  return { ...start, before: start.owners, leaving: [], moved: 0, least: 0, stopped: 0 }
}

const stoppedBy = (step: Step, { consumers }: Service): Consumer[] =>
  consumers.filter(({ id }) => step.some(action => action.do === 'stop' && action.consumer.id === id))

interface Deploy {
  readonly to: number
  readonly leaving: readonly Consumer[]
}

/** Plans rounds until no partition is on its way. `deploy` is undefined unless the step is played with hand-overs. */
function rebalance(setup: Setup, service: Service, before: Owners, deploy?: Deploy): Omit<Outcome, 'least'> {
  const next = ({ owners, coming }: Omit<Picture, 'members'>) =>
    planRound(setup, service, owners, deploy && { ...deploy, coming })
  let round = next({ owners: before, coming: new Map() })
  const rounds = [round]
  while (round.coming.size > 0) rounds.push((round = next(round)))
  const { owners, members } = round
  const moved = [...owners].filter(([name, owner]) => before.get(name) !== owner).length
  const owning = new Set(owners.values())
  return {
    ...round,
    members: members.filter(member => !member.leaving || owning.has(member.memberId)),
    leaving: deploy?.leaving.filter(({ id }) => owning.has(id)) ?? [],
    rounds,
    before,
    moved,
    stopped: setup.strategy === 'cooperative-sticky' ? moved : owners.size,
  }
}

function planRound(
  { strategy }: Setup,
  { topics, consumers }: Service,
  owners: Owners,
  deploy?: Deploy & Pick<Picture, 'coming'>,
): Round {
  const owned = sharesOf(topics, owners)
  const incoming = deploy && sharesOf(topics, deploy.coming)
  const members = [...consumers, ...(deploy?.leaving ?? [])].map((consumer): PlanMember => {
    const { id, rackId, version = 1 } = consumer
    const read = topics.map(({ topic }) => topic).filter(topic => consumer.topics?.includes(topic) ?? true)
    const claims = (owned.get(id) ?? []).filter(({ topic }) => read.includes(topic))
    const member = { memberId: id, topics: read, owned: claims, rackId }
    if (!incoming) return member
    // Each warm-up ends before the next round, and no wait times out during a deploy.
    const leaving = !consumers.includes(consumer)
    const waiting = version === deploy.to && !owned.has(id)
    return { ...member, version: `v${version}`, warmsUp: true, waiting, leaving, incoming: incoming.get(id) }
  })
  const request = { strategy, topics: Object.fromEntries(topics.map(each => [each.topic, specOf(each)])), members }
  const plan = planAny(request)
  const ownersBy = (claimsOf: (id: string) => PartitionList[]): Owners =>
    new Map(plan.memberIds.flatMap(id => namesOf(claimsOf(id)).map(name => [name, id])))
  const coming = ownersBy(id => [...plan.withheld(id), ...plan.incoming(id)])
  return { request, plan, members, owners: ownersBy(id => plan.assignment(id)), coming }
}

/** Inverts `owners`: returns the partitions of each consumer, by its id. */
function sharesOf(topics: readonly Topic[], owners: Owners): Map<string | undefined, readonly PartitionList[]> {
  const shares = new Map<string | undefined, PartitionList[]>()
  for (const { topic, partition, name } of partitionsOf(topics))
    append(shares, owners.get(name), { topic, partitions: [partition] })
  return new Map([...shares].map(([id, share]) => [id, canonicalPartitions(share)]))
}

const specOf = ({ partitions, racks = [] }: Topic): TopicSpec =>
  racks.length === 0 ? partitions : Array.from({ length: partitions }, (_, p) => [racks[p % racks.length]!])

export const shareOf = (id: string, owners: Owners) =>
  new Set([...owners.keys()].filter(name => owners.get(name) === id))

/** The number of partitions of each member, in the order of `members`. */
export function countsOf({ members, owners }: Picture): number[] {
  const counts = new Map<string, number>()
  for (const owner of owners.values()) counts.set(owner, (counts.get(owner) ?? 0) + 1)
  return members.map(({ memberId }) => counts.get(memberId) ?? 0)
}

/** Sums up the steps. `peak` is the most partitions that any consumer had. */
export function totalOf(outcomes: readonly Outcome[]) {
  const sum = (figure: 'moved' | 'least' | 'stopped') => outcomes.reduce((total, each) => total + each[figure], 0)
  const peak = Math.max(0, ...outcomes.flatMap(countsOf))
  return { moved: sum('moved'), least: sum('least'), stopped: sum('stopped'), peak }
}
