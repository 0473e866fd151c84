import type { PartitionList, Plan, PlanMember, PlanRequest, Strategy } from '../types'

export type Topics = PlanRequest['topics']
export type Members = Record<string, Partial<PlanMember>>

/** Builds a request from members keyed by id. By default a member subscribes to all topics and has generation 1. */
export function group(topics: Topics, byId: Members, strategy: Strategy = 'sticky'): PlanRequest {
  const defaults = { topics: Object.keys(topics), generation: 1 }
  const members = Object.entries(byId).map(([memberId, fields]) => ({ memberId, ...defaults, ...fields }))
  return { strategy, topics, members }
}

/** Names each partition of claims in either form, like `t-0`. An id that is a string is quoted. */
export function namesOf(claims: PlanMember['owned'] = []): string[] {
  const lists: readonly PartitionList[] = Array.isArray(claims)
    ? claims
    : Object.entries(claims).map(([topic, partitions]) => ({ topic, partitions }))
  const names: string[] = []
  for (const { topic, partitions } of lists)
    for (const id of partitions) names.push(typeof id === 'string' ? `${topic}-'${id}'` : `${topic}-${id}`)
  return names
}

/** Formats partitions for tests: `t-0,1 u-2` means partitions 0 and 1 of topic t, and partition 2 of topic u. */
export const text = (lists: readonly PartitionList[]): string =>
  lists.map(({ topic, partitions }) => `${topic}-${partitions.join()}`).join(' ')

/** Maps each member id to the member's assignment, written like `t-0,1 u-2`. */
export function assignments(plan: Plan): Record<string, string> {
  return Object.fromEntries(plan.memberIds.map(id => [id, text(plan.assignment(id))]))
}

/** Builds the plan request for the next rebalance round, in which every member claims what `plan` assigned to it. */
export function nextRequest(request: PlanRequest, plan: Plan): PlanRequest {
  const generation = 1 + Math.max(0, ...request.members.map(member => member.generation ?? 0))
  const members = request.members.map(({ released, ...member }) => member)
  return { ...request, members: members.map(each => ({ ...each, owned: plan.assignment(each.memberId), generation })) }
}

/**
 * Parses a plan request from a short notation such as `t=4 u=1 | A: t: t-0 t-3 @2 | B: t u: t-1 | C: *:`. The first
 * part gives each topic's partition count. Each further part is a member, written `id: topics: claims @generation`. So
 * member A subscribes to topic t, and claims its partitions 0 and 3 with generation 2. `*` subscribes to all topics.
 * The generation defaults to 1, and `@-` means that the member sends none.
 */
export function oneLine(text: string, strategy: PlanRequest['strategy'] = 'sticky'): PlanRequest {
  const [counts, ...members] = text.split('|').map(part => part.trim())
  const pairs = words(counts!).map(word => word.split('='))
  const topics = Object.fromEntries(pairs.map(([topic, count]) => [topic!, Number(count)]))
  return group(topics, Object.fromEntries(members.map(readMember)), strategy)
}

function readMember(text: string): [string, Partial<PlanMember>] {
  const [member = '', generation = '1'] = text.split('@')
  const [id = '', topics = '', claims = ''] = member.split(':')
  const fields = { owned: words(claims).map(readClaim), generation: generation === '-' ? null : Number(generation) }
  return [id.trim(), topics.trim() === '*' ? fields : { ...fields, topics: words(topics) }]
}

/** Parses a claim: `t-3` is partition 3 of topic t, `t-3..5` partitions 3 to 5, and `t--1` the invalid partition -1. */
export function readClaim(text: string): PartitionList {
  const [, topic = '', first = '', last = first] = /^(.*?)-(-?\d+)(?:\.\.(\d+))?$/.exec(text) ?? []
  const count = Number(last) - Number(first) + 1
  return { topic, partitions: Array.from({ length: count }, (_, i) => Number(first) + i) }
}

const words = (text: string): string[] => text.split(' ').filter(word => word !== '')
