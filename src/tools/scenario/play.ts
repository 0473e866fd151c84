/** Plays a scenario through the planner. In each round, the consumers claim what the last round gave them. */

import { nameOf } from '../../cluster/by-topic'
import { append } from '../../planner/input/numbered-group'
import type { PartitionList, Plan, PlanMember, TopicSpec } from '../../planner/types'
import { planAny, type ToolRequest, type ToolStrategy } from '../strategies'
import { type Consumer, deployTo, partitionsOf, type Service, type Step, serviceAfter, type Topic } from './scenario'

/** A way to configure the consumers. */
export interface Way {
  readonly strategy: ToolStrategy
  /** Whether stopping consumers call `handOver()`, and new ones wait for them and warm up. */
  readonly handsOver?: boolean
}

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
export interface Played extends Picture {
  readonly service: Service
  /** Empty for a start that the scenario gives. */
  readonly rounds: readonly Round[]
  readonly before: Owners
  /** The partitions that have not had an owner yet. */
  readonly neverOwned: ReadonlySet<string>
  /** The partitions that get their first owner in this step. As in the leader's log, that is no move. */
  readonly firstOwned: ReadonlySet<string>
  /** The consumers that were told to stop, and still wait for a successor. */
  readonly leaving: readonly Consumer[]
  readonly moved: number
  /** Partitions whose consumption paused, including those that returned to the same consumer, or to none. */
  readonly stopped: number
}

const namesIn = ({ topics }: Service) => partitionsOf(topics).map(({ name }) => name)

export function begin(way: Way, service: Service): Played {
  const claimed = new Map(service.consumers.flatMap(({ id, owned = [] }) => owned.map(name => [name, id])))
  const existing = new Set(namesIn(service))
  const given = new Map([...claimed].filter(([name]) => existing.has(name)))
  const round = planRound(way, service, given)
  const start =
    given.size > 0 ? { ...round, owners: given, coming: new Map(), rounds: [] } : { ...round, rounds: [round] }
  const neverOwned = new Set([...existing].filter(name => !start.owners.has(name)))
  const still = { before: start.owners, firstOwned: new Set<string>(), leaving: [], moved: 0, stopped: 0 }
  return { ...start, ...still, service, neverOwned }
}

interface Deploy {
  readonly to: number
  readonly leaving: readonly Consumer[]
}

/** Plans rounds until no partition is on its way. */
export function playStep(way: Way, last: Played, step: Step): Played {
  const service = serviceAfter(last.service, step)
  const to = way.handsOver ? deployTo(step) : undefined
  const stopping = new Set(step.flatMap(action => (action.do === 'stop' ? action.consumer.id : [])))
  const leaving = [...last.leaving, ...last.service.consumers.filter(({ id }) => stopping.has(id))]
  const next = ({ owners, coming }: Omit<Picture, 'members'>) =>
    planRound(way, service, owners, to === undefined ? undefined : { to, leaving, coming })
  const before = last.owners
  let round = next({ owners: before, coming: new Map() })
  const rounds = [round]
  while (round.coming.size > 0) rounds.push((round = next(round)))

  const { owners, members } = round
  const names = namesIn(service)
  const existed = new Set(last.service.topics === service.topics ? names : namesIn(last.service))
  const fresh = names.filter(name => last.neverOwned.has(name) || !existed.has(name))
  const firstOwned = new Set(fresh.filter(name => owners.has(name)))
  const changed = names.filter(name => before.get(name) !== owners.get(name))
  const owning = new Set(owners.values())
  return {
    ...round,
    service,
    members: members.filter(member => !member.leaving || owning.has(member.memberId)),
    leaving: to === undefined ? [] : leaving.filter(({ id }) => owning.has(id)),
    rounds,
    before,
    neverOwned: new Set(fresh.filter(name => !owners.has(name))),
    firstOwned,
    moved: changed.filter(name => owners.has(name)).length - firstOwned.size,
    stopped: (way.strategy === 'cooperative-sticky' ? changed : names).filter(name => before.has(name)).length,
  }
}

export function planRound(
  { strategy }: Way,
  { topics, consumers, topicOrder = [], options }: Service,
  owners: Owners,
  deploy?: Deploy & Pick<Picture, 'coming'>,
): Round {
  const owned = sharesOf(topics, owners)
  const incoming = deploy && sharesOf(topics, deploy.coming)
  const existing = new Set(topics.map(({ topic }) => topic))
  const members = [...consumers, ...(deploy?.leaving ?? [])].map((consumer, i): PlanMember => {
    const { id, rackId, version = 1 } = consumer
    const read = new Set((consumer.topics ?? [...topicOrder, ...existing]).filter(topic => existing.has(topic)))
    const claims = (owned.get(id) ?? []).filter(({ topic }) => read.has(topic))
    const member = { memberId: id, topics: [...read], owned: claims, rackId }
    if (!incoming) return member
    // Each warm-up ends before the next round, and no wait times out during a deploy.
    const leaving = i >= consumers.length
    const waiting = version === deploy.to && !owned.has(id)
    return { ...member, version: `v${version}`, warmsUp: true, waiting, leaving, incoming: incoming.get(id) }
  })
  const specs = Object.fromEntries(topics.map(each => [each.topic, specOf(each)]))
  const request = { strategy, topics: specs, members, ...options }
  const plan = planAny(request)
  function ownersBy(listsOf: (id: string) => PartitionList[]): Owners {
    const found = new Map<string, string>()
    for (const id of plan.memberIds)
      for (const { topic, partitions } of listsOf(id)) for (const each of partitions) found.set(nameOf(topic, each), id)
    return found
  }
  const coming = ownersBy(id => [...plan.withheld(id), ...plan.incoming(id)])
  return { request, plan, members, owners: ownersBy(id => plan.assignment(id)), coming }
}

/** Inverts `owners`: returns the partitions of each consumer, by its id. */
function sharesOf(topics: readonly Topic[], owners: Owners): Map<string | undefined, readonly PartitionList[]> {
  const shares = new Map<string | undefined, { topic: string; partitions: number[] }[]>()
  for (const { topic, partition, name } of owners.size > 0 ? partitionsOf(topics) : []) {
    const id = owners.get(name)
    const last = shares.get(id)?.at(-1)
    if (last?.topic === topic) last.partitions.push(partition)
    else append(shares, id, { topic, partitions: [partition] })
  }
  return shares
}

const specOf = ({ partitions, racks = [], spec }: Topic): TopicSpec =>
  spec ?? (racks.length === 0 ? partitions : Array.from({ length: partitions }, (_, p) => [racks[p % racks.length]!]))
