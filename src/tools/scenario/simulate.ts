/** Runs a scenario with several strategies. Each strategy continues from its own last assignment, as a live group would. */

import type { Plan, TopicPartitions } from '../../planner/types'
import { type PartitionsByTopic, sizeOf } from '../../report/topics'
import { fewestMoves, type PlanRequest, plan, type Strategy } from '../kafka-sticky'
import { type Group, groupsOf, type Member, type Ownership, type Scenario, type Step, topicSpec } from './scenario'

/** The consumer that owns each partition, by topic and partition. Null: nobody. */
export type Owners = ReadonlyMap<string, readonly (string | null)[]>

/** One rebalance round: the plan request, the plan, and the resulting owners. */
export interface Round {
  readonly generation: number
  readonly request: PlanRequest
  readonly plan: Plan
  readonly owners: Owners
  /** Partitions that nobody owns yet, and the consumer that each is meant for. */
  readonly withheld: Owners
}

/** What rebalances cost, in partitions. */
export interface Cost {
  readonly moved: number
  /** The fewest moves needed to reach the best balance. */
  readonly minimum: number
  /** Partitions whose consumption paused, including those that returned to the same consumer. */
  readonly stopped: number
}

/** What one strategy did at one step. */
export interface Outcome extends Cost {
  readonly strategy: Strategy
  /** Usually one round. Two if cooperative-sticky withholds partitions; none for a given initial assignment. */
  readonly rounds: readonly Round[]
  readonly before: Owners
  readonly owners: Owners
}

export interface Simulation {
  readonly scenario: Scenario
  readonly groups: readonly Group[]
  /** By strategy: the outcome of the start and of each step. */
  readonly outcomes: ReadonlyMap<Strategy, readonly Outcome[]>
}

/** Runs the scenario with each strategy. Throws like `groupsOf` if a step is impossible. */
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

/** Computes the outcome of the scenario's start. The initial assignment does not count as moves. */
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
  // A consumer that left or crashed claims nothing, even if it rejoins under the same id in this step.
  const away = new Set(step.map(action => (action.do === 'leave' || action.do === 'crash' ? action.id : null)))
  const claims = new Map([...before].map(([topic, list]) => [topic, list.map(id => (away.has(id) ? null : id))]))
  const first = planRound(strategy, group, claims, last.rounds.at(-1)?.generation ?? 1)
  const rounds = [first]
  // The second round assigns all partitions that the first withheld.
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
      // A member claims its last assignment, limited to the topics that it still subscribes to.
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

/** The partitions of each running consumer, in the group's order. */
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

/** The partition count of each running consumer, in the group's order. */
export const countsOf = (group: Group, owners: Owners): Map<string, number> =>
  new Map([...sharesOf(group, owners)].map(([id, share]) => [id, sizeOf(share)]))

function ownersOf(group: Group, ids: readonly string[], of: (id: string) => TopicPartitions[]): Owners {
  const owners = new Map(
    group.topics.map(({ topic, partitions }) => [topic, Array<string | null>(partitions).fill(null)]),
  )
  for (const id of ids)
    for (const { topic, partitions } of of(id)) for (const p of partitions) owners.get(topic)![p] = id
  return owners
}

/** Counts paused partitions: all of them in an eager group, only the moved ones in a cooperative group. */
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

/** The members that take part in a rebalance. */
export const running = (group: Group): Member[] => group.consumers.filter(({ down }) => !down)

/** The existing topics that a member subscribes to. */
export function subscription(group: Group, consumer: Member): string[] {
  const existing = group.topics.map(({ topic }) => topic)
  return consumer.topics ? existing.filter(topic => consumer.topics!.includes(topic)) : existing
}
