/** Runs a scenario through the planner, once for each strategy. At each step the consumers claim their previous assignment. */

import type { PartitionList, Plan } from '../../planner/types'
import { type PartitionsByTopic, sizeOf } from '../../report/topics'
import { fewestMoves, type PlanRequest, plan, type Strategy } from '../kafka-sticky'
import { type Group, groupsOf, type Member, type Ownership, type Scenario, type Step, topicSpec } from './scenario'

/** An assignment, as a map from each topic to a list with the owner's id for each partition. Null marks an unassigned partition. */
export type Owners = ReadonlyMap<string, readonly (string | null)[]>

export interface Round {
  readonly generation: number
  readonly request: PlanRequest
  readonly plan: Plan
  readonly owners: Owners
  /** For each partition that this round withholds, the consumer that gets it in the next round. Null for all other partitions. */
  readonly withheld: Owners
}

/** The cost of one rebalance, or the sum over several. Every field is a number of partitions. */
export interface Cost {
  readonly moved: number
  /** The fewest partitions that any strategy would have had to move to reach the best balance. */
  readonly minimum: number
  /** Partitions whose consumption paused, including those that returned to the same consumer. */
  readonly stopped: number
}

/** The result of one step of a scenario under one strategy. */
export interface Outcome extends Cost {
  readonly strategy: Strategy
  /** Usually one round, or two if cooperative-sticky withholds partitions. Empty for an initial assignment given in `owned`. */
  readonly rounds: readonly Round[]
  readonly before: Owners
  readonly owners: Owners
}

export interface Simulation {
  readonly scenario: Scenario
  readonly groups: readonly Group[]
  /** For each strategy, the outcome of the scenario's start (index 0) and of each step. */
  readonly outcomes: ReadonlyMap<Strategy, readonly Outcome[]>
}

/** Runs the scenario with each strategy. Throws a StickyAssignorError if a step is impossible. */
export function simulate(scenario: Scenario, strategies: readonly Strategy[]): Simulation {
  const groups = groupsOf(scenario)
  const run = (strategy: Strategy) => {
    const outcomes = [begin(strategy, groups[0]!, scenario.start.owned)]
    for (const [i, step] of scenario.steps.entries())
      outcomes.push(rebalance(strategy, groups[i + 1]!, outcomes[i]!, step))
    return outcomes
  }
  return { scenario, groups, outcomes: new Map(strategies.map(strategy => [strategy, run(strategy)])) }
}

/** Returns the initial assignment: `owned` if given, or else a planned one. Its `Cost` is zero. */
function begin(strategy: Strategy, group: Group, owned: Ownership | undefined): Outcome {
  const nothing = { strategy, before: new Map(), moved: 0, minimum: 0, stopped: 0 }
  if (!owned) {
    const round = planRound(strategy, group, new Map(), 0)
    return { ...nothing, rounds: [round], owners: round.owners }
  }
  const given = (id: string) => Object.entries(owned[id]!).map(([topic, partitions]) => ({ topic, partitions }))
  return { ...nothing, rounds: [], owners: ownersOf(group, Object.keys(owned), given) }
}

function rebalance(strategy: Strategy, group: Group, last: Outcome, step: Step): Outcome {
  const before = last.owners
  // A consumer that leaves or crashes claims no partitions, even if it rejoins in the same step: it is a new process.
  const away = new Set(step.map(action => (action.do === 'leave' || action.do === 'crash' ? action.id : null)))
  const claims = new Map([...before].map(([topic, list]) => [topic, list.map(id => (away.has(id) ? null : id))]))
  const first = planRound(strategy, group, claims, last.rounds.at(-1)?.generation ?? 1)
  const rounds = [first]
  // A second round assigns the withheld partitions. Their old owners have revoked them all by then, so no third is needed.
  if (first.plan.report.withheld > 0) rounds.push(planRound(strategy, group, first.owners, first.generation))
  const { owners } = rounds.at(-1)!
  return {
    strategy,
    rounds,
    before,
    owners,
    moved: rounds.reduce((total, { plan }) => total + plan.report.moved, 0),
    minimum: fewestMoves(first.request, first.plan),
    stopped: countStopped(strategy, claims, owners),
  }
}

function planRound(strategy: Strategy, group: Group, claims: Owners, generation: number): Round {
  const shares = sharesOf(group, claims)
  const request: PlanRequest = {
    strategy,
    topics: Object.fromEntries(group.topics.map(topic => [topic.topic, topicSpec(topic)])),
    members: running(group).map(member => {
      const topics = subscription(group, member)
      const subscribed = new Set(topics)
      const share = Object.entries(shares.get(member.id)!).filter(([topic]) => subscribed.has(topic))
      return {
        memberId: member.id,
        topics,
        owned: Object.fromEntries(share),
        generation: share.length > 0 ? generation : null,
        rackId: member.rackId || null,
      }
    }),
  }
  const result = plan(request)
  return {
    generation: generation + 1,
    request,
    plan: result,
    owners: ownersOf(group, result.memberIds, id => result.assignment(id)),
    withheld: ownersOf(group, result.memberIds, id => result.withheld(id)),
  }
}

/** Returns the partitions of each consumer that is not down, by consumer id, in the order of `group.consumers`. */
export function sharesOf(group: Group, owners: Owners): Map<string, PartitionsByTopic> {
  const shares = new Map<string, PartitionsByTopic>(running(group).map(({ id }) => [id, Object.create(null)]))
  for (const [topic, list] of owners) {
    list.forEach((id, partition) => {
      const share = id === null ? undefined : shares.get(id)
      if (share) (share[topic] ??= []).push(partition)
    })
  }
  return shares
}

/** Returns the partition count of each consumer that is not down, by consumer id, in the order of `group.consumers`. */
export const countsOf = (group: Group, owners: Owners): Map<string, number> =>
  new Map([...sharesOf(group, owners)].map(([id, share]) => [id, sizeOf(share)]))

function ownersOf(group: Group, ids: readonly string[], of: (id: string) => PartitionList[]): Owners {
  const owners = new Map(
    group.topics.map(({ topic, partitions }) => [topic, Array<string | null>(partitions).fill(null)]),
  )
  for (const id of ids)
    for (const { topic, partitions } of of(id)) for (const p of partitions) owners.get(topic)![p] = id
  return owners
}

/** Counts the partitions that pause in a rebalance: all assigned ones if it is eager, and otherwise those that change owner. */
function countStopped(strategy: Strategy, before: Owners, after: Owners): number {
  let stopped = 0
  for (const [topic, owners] of after) {
    owners.forEach((to, p) => {
      const from = before.get(topic)?.[p] ?? null
      if (from !== to || (to !== null && strategy !== 'cooperative-sticky')) stopped++
    })
  }
  return stopped
}

export function sumOf(outcomes: readonly Outcome[]): Cost {
  const sum = (figure: keyof Cost) => outcomes.reduce((total, outcome) => total + outcome[figure], 0)
  return { moved: sum('moved'), minimum: sum('minimum'), stopped: sum('stopped') }
}

/** Returns the consumers that are not down after a crash. Only these take part in a rebalance. */
export const running = (group: Group): Member[] => group.consumers.filter(({ down }) => !down)

/** The existing topics that a member subscribes to. */
export function subscription(group: Group, consumer: Member): string[] {
  const existing = group.topics.map(({ topic }) => topic)
  return consumer.topics ? existing.filter(topic => consumer.topics!.includes(topic)) : existing
}
