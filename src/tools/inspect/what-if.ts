import type { ClaimedPartitions, PartitionList, PlanMember, TopicSpec } from '../../planner/types'
import { canonicalPartitions } from '../../protocol'
import { counted, type PartitionsByTopic, partitionsByTopic, subtract } from '../../report/topics'
import { CommandError } from '../command'
import { type PlanAnswer, responseTo } from '../plan/plan-request'
import type { DryRunRequest } from '../plan/read-request'
import type { ToolRequest } from '../strategies'

/** One `--add` flag: `count` members join and subscribe to `topics`, or to the group's most common subscription if that is null. */
export interface NewMembers {
  readonly count: number
  readonly topics: readonly string[] | null
}

/** Hypothetical changes to a group. `inspect` predicts the rebalance that they would cause. */
export interface Changes {
  readonly add: readonly NewMembers[]
  /** Ids, or unique id prefixes, of the members to remove. */
  readonly remove: readonly string[]
  /** The new partition count by topic name. A count of 0 deletes the topic. */
  readonly partitions: ReadonlyMap<string, number>
}

const impossible = (message: string) => new CommandError('STICKY_ERR_IMPOSSIBLE_CHANGE', message)

/** The prediction of `inspect`: the plan for the group after hypothetical changes, and what each member would gain or give up. */
export interface WhatIf {
  /** A description of each change, such as `api-3 leaves`. Empty if the prediction is for a rebalance of the unchanged group. */
  readonly changes: readonly string[]
  readonly answer: PlanAnswer
  readonly members: readonly MemberMove[]
}

export interface MemberMove {
  readonly memberId: string
  readonly isNew: boolean
  /** The member's partitions before the rebalance, according to its claims. */
  readonly before: PartitionsByTopic
  /** The member's partitions after the rebalance, including those that a cooperative group assigns in a later round. */
  readonly after: PartitionsByTopic
  readonly gains: PartitionsByTopic
  readonly givesUp: PartitionsByTopic
}

/** Plans the group as it would be after `changes`. Throws a CommandError for an impossible one, such as an unknown member. */
export function whatIf({ request, reasons, metadataProblems }: DryRunRequest, changes: Changes): WhatIf {
  const descriptions: string[] = []
  let staying = [...request.members]
  for (const wanted of changes.remove) {
    const leaver = findMember(staying, wanted)
    staying = staying.filter(member => member !== leaver)
    descriptions.push(`${leaver.memberId} leaves`)
  }
  const topics = new Map(Object.entries(request.topics))
  for (const [topic, count] of changes.partitions) descriptions.push(resize(topics, topic, count))
  const joining: PlanMember[] = []
  const ids = newIds(request)
  for (const newcomers of changes.add) {
    const subscribed = newcomers.topics ?? commonTopics(request)
    const missing = newcomers.topics?.find(topic => !topics.has(topic))
    if (missing !== undefined) throw impossible(`a new member cannot read topic "${missing}", which does not exist`)
    for (let i = 0; i < newcomers.count; i++) joining.push({ memberId: ids.next().value, topics: subscribed })
    const [join, read] = newcomers.count === 1 ? ['member joins', 'reads'] : ['members join', 'read']
    descriptions.push(`${newcomers.count} ${join} and ${read} ${subscribed.join(', ')}`)
  }
  const members = [...staying, ...joining]
  const answer = responseTo({
    request: { ...request, topics: Object.fromEntries(topics), members },
    reasons,
    metadataProblems: metadataProblems.filter(problem => staying.some(({ memberId }) => memberId === problem.memberId)),
  })
  const moves = members.map((member, i) => moveOf(member, i >= staying.length, answer))
  return { changes: descriptions, answer, members: moves }
}

function* newIds({ members }: ToolRequest): Generator<string, never> {
  const taken = new Set(members.map(({ memberId }) => memberId))
  for (let n = 1; ; n++) if (!taken.has(`new-${n}`)) yield `new-${n}`
}

function moveOf(member: PlanMember, isNew: boolean, { assignment, withheld, handOver }: PlanAnswer): MemberMove {
  const { memberId } = member
  const before = merged(member.owned, member.released)
  const incoming = new Map(Object.entries(handOver?.incoming ?? {}))
  const staying = subtract(merged(assignment[memberId]), merged(...incoming.values()))
  const after = merged(staying, withheld[memberId], incoming.get(memberId))
  return {
    memberId,
    isNew,
    before: partitionsByTopic(before),
    after: partitionsByTopic(after),
    gains: partitionsByTopic(subtract(after, before)),
    givesUp: partitionsByTopic(subtract(before, after)),
  }
}

const merged = (...all: (ClaimedPartitions | undefined)[]): readonly PartitionList[] =>
  canonicalPartitions(
    all.flatMap(claims =>
      Array.isArray(claims)
        ? claims
        : Object.entries(claims ?? {}).map(([topic, partitions]) => ({ topic, partitions })),
    ),
  )

function findMember(members: readonly PlanMember[], wanted: string): PlanMember {
  const exact = members.find(({ memberId }) => memberId === wanted)
  if (exact) return exact
  const found = members.filter(({ memberId }) => memberId.startsWith(wanted))
  if (found.length === 1) return found[0]!
  const why = found.length === 0 ? 'it matches none of' : 'it matches several members:'
  const ids = (found.length === 0 ? members : found).map(({ memberId }) => memberId)
  throw impossible(`cannot remove "${wanted}": ${why} ${ids.join(', ')}`)
}

/** Sets a topic's partition count and returns a description of the change. */
function resize(topics: Map<string, TopicSpec>, topic: string, count: number): string {
  const spec = topics.get(topic)
  const before = typeof spec === 'object' ? spec.length : (spec ?? 0)
  if (count === 0) {
    if (!topics.delete(topic)) throw impossible(`cannot delete topic "${topic}", which the group does not read`)
    return `topic ${topic} is deleted`
  }
  if (count < before) {
    throw impossible(`topic "${topic}" has ${before} partitions and cannot shrink to ${count}`)
  }
  // An array `spec` lists each partition's replica racks. Added partitions get an empty list, as their racks are unknown.
  const grown = typeof spec === 'object' ? [...spec, ...Array.from({ length: count - before }, () => [])] : count
  topics.set(topic, grown)
  const how = before === 0 ? 'appears with' : count === before ? 'keeps its' : `grows from ${before} to`
  return `topic ${topic} ${how} ${counted(count, 'partition')}`
}

/** Returns the set of topics that the most members subscribe to. In a tie, the set whose topic names sort first is chosen. */
function commonTopics({ members }: ToolRequest): readonly string[] {
  const counts = new Map<string, number>()
  for (const member of members) {
    if (member.topics.length === 0) continue
    const subscription = [...new Set(member.topics)].sort().join('\n')
    counts.set(subscription, (counts.get(subscription) ?? 0) + 1)
  }
  const [common] = [...counts].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1))
  if (!common) throw impossible('there is no subscription to copy: name the topics with --add N=topic,…')
  return common[0].split('\n')
}
