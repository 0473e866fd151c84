import { listsOf } from '../../planner/input/claims'
import { numberGroup, partitionsOf } from '../../planner/input/numbered-group'
import { namesOf, partitionsByTopic, partitionsWhere, sizeOf, subtract } from '../../planner/partition-lists'
import type { ClaimedPartitions, PlanMember } from '../../planner/types'
import { canonicalPartitions, canonicalTopics } from '../../protocol/canonical'
import { counted } from '../../report/wording'
import { groupBy } from '../../support/lists'
import { InputError, invalidFlag, matchFlag } from '../command'
import { type PlanAnswer, responseTo } from '../plan/plan-request'
import { checkPartitionCount, type DryRunRequest } from '../plan/read-request'
import { movesForEvenTopics } from '../strategies'
import { surplusOf } from './surplus'

/** Reads hypothetical changes to a group from their flags. */
export const changesOf = (flags: Record<'add' | 'remove' | 'partitions', string[]>) => ({
  add: flags.add.map(text => {
    const [, count, topics] = matchFlag('--add', 'N or N=topic,…', /^([1-9]\d{0,4})(?:=([^=]+))?$/, text)
    return { count: Number(count), topics: topics === undefined ? undefined : itemsOf(topics) }
  }),
  // An empty `--remove`, as from an unset shell variable, would be a prefix of every member id.
  remove: flags.remove.map(text => matchFlag('--remove', 'a member id or its prefix', /.+/s, text)[0]),
  partitions: partitionCounts(flags.partitions.flatMap(itemsOf)),
})

/** Spaces separate items too: no topic name has one, and PowerShell can turn the commas of `a=1,b=2` into spaces. */
const itemsOf = (list: string) => list.trim().split(/[\s,]+/)

function partitionCounts(items: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const item of items) {
    const [, topic = '', count] = matchFlag('--partitions', 'topic=N,…', /^([^=]+)=(\d{1,7})$/, item)
    if (counts.has(topic)) throw invalidFlag('--partitions', 'each topic at most once')
    counts.set(topic, Number(count))
  }
  return counts
}

/** The prediction of `inspect`: the plan after hypothetical changes, and what each member would gain or give up. */
export type WhatIf = ReturnType<typeof whatIf>

const impossible = (message: string) => new InputError('STICKY_ERR_IMPOSSIBLE_CHANGE', message)

/**
 * Plans the group after the changes. Throws an InputError for an impossible change, like removing an unknown member.
 */
export function whatIf(request: DryRunRequest, { add, remove, partitions }: ReturnType<typeof changesOf>) {
  const changes: string[] = []
  const members = [...request.members]
  const formerOwners = new Map<string, string>()
  for (const wanted of remove) {
    const [leaver] = members.splice(members.indexOf(findMember(members, wanted)), 1)
    const { memberId, owned, released } = leaver!
    changes.push(`${memberId} leaves`)
    for (const name of namesOf(merged(owned, released))) formerOwners.set(name, memberId)
  }
  const topics = new Map(Object.entries(request.topics))
  const read = new Set([...request.members, ...add].flatMap(each => each.topics ?? []))
  for (const [topic, count] of partitions)
    changes.push(`${resize(topics, topic, count)}${read.has(topic) ? '' : ' (no member reads it)'}`)
  const taken = new Set(request.members.map(({ memberId }) => memberId))
  const ids = newIds(taken)
  for (const { count, topics: given } of add) {
    const missing = given?.find(topic => !topics.has(topic))
    if (missing !== undefined) throw impossible(`a new member cannot read topic "${missing}", which does not exist`)
    const subscribed = given ?? commonTopics(request.members)
    for (let i = 0; i < count; i++) members.push({ memberId: ids.next().value, topics: subscribed })
    changes.push(
      `${count} ${count === 1 ? 'member joins and reads' : 'members join and read'} ${subscribed.join(', ')}`,
    )
  }
  const changed = { ...request, topics: Object.fromEntries(topics), members }
  checkPartitionCount(changed.topics)
  const answer = responseTo(changed, name => formerOwners.get(name))
  const moves = members.map(member => moveOf(member, !taken.has(member.memberId), answer))
  const gains = moves.flatMap(({ gains }) => listsOf(gains))
  return {
    changes,
    answer,
    /** How many subscribed partitions nobody would read. */
    unread: changed.strategy === 'kafkajs' ? numberGroup(changed).start.at(-1)! - answer.kept - answer.moved : 0,
    /** How many of the `minimumMoves` only spread topics evenly. */
    evening: answer.handOver ? 0 : movesForEvenTopics(changed, answer.minimumMoves),
    surplus: answer.balance.min === 0 ? surplusOf(changed) : null,
    /** How many of the planner's moves give a partition that the changes add its first owner. */
    added: sizeOf(partitionsWhere(gains, (topic, id) => id >= partitionsOf(request.topics, topic))),
    members: moves,
  }
}

function* newIds(taken: ReadonlySet<string>): Generator<string, never> {
  for (let n = 1; ; n++) if (!taken.has(`new-${n}`)) yield `new-${n}`
}

function moveOf({ memberId, owned, released }: PlanMember, isNew: boolean, answer: PlanAnswer) {
  const before = merged(owned, released)
  const incoming = new Map(Object.entries(answer.handOver?.incoming ?? {}))
  const staying = subtract(merged(answer.assignment[memberId]), merged([...incoming.values()].flatMap(listsOf)))
  const after = merged(staying, answer.withheld[memberId], incoming.get(memberId))
  return {
    memberId,
    isNew,
    before: partitionsByTopic(before),
    /** Includes the partitions that a cooperative group assigns in a later rebalance. */
    after: partitionsByTopic(after),
    gains: partitionsByTopic(subtract(after, before)),
    givesUp: partitionsByTopic(subtract(before, after)),
  }
}

const merged = (...all: (ClaimedPartitions | undefined)[]) => canonicalPartitions(all.flatMap(listsOf))

function findMember(members: readonly PlanMember[], wanted: string): PlanMember {
  const found = members.filter(({ memberId }) => memberId.startsWith(wanted))
  const only = found.length === 1 ? found[0] : found.find(({ memberId }) => memberId === wanted)
  if (only) return only
  const why = found.length === 0 ? 'it matches none of' : 'it matches several members:'
  const ids = (found.length === 0 ? members : found).map(({ memberId }) => memberId)
  const advice = found.length === 0 && /[\s,]/.test(wanted) ? '; to remove several members, repeat --remove' : ''
  throw impossible(`cannot remove "${wanted}": ${why} ${ids.join(', ')}${advice}`)
}

/** Sets a topic's partition count and returns a description of the change. */
function resize(topics: Map<string, DryRunRequest['topics'][string]>, topic: string, count: number): string {
  const spec = topics.get(topic) ?? 0
  const before = typeof spec === 'number' ? spec : spec.length
  if (count === 0) {
    if (!topics.delete(topic)) throw impossible(`cannot delete topic "${topic}", which the group does not read`)
    return `topic ${topic} is deleted`
  }
  if (count < before) throw impossible(`topic "${topic}" has ${before} partitions and cannot shrink to ${count}`)
  // An array `spec` lists each partition's replica racks. Added partitions get an empty list, as theirs are unknown.
  topics.set(topic, typeof spec === 'number' ? count : Array.from({ length: count }, (_, p) => spec[p] ?? []))
  const how = before === 0 ? 'appears with' : count === before ? 'keeps its' : `grows from ${before} to`
  return `topic ${topic} ${how} ${counted(count, 'partition')}`
}

/** Returns the set of topics with the most subscribers. In a tie, the set whose topic names sort first wins. */
function commonTopics(members: readonly PlanMember[]): readonly string[] {
  const subscribers = members.filter(({ topics }) => topics.length > 0)
  const alike = groupBy(subscribers, ({ topics }) => canonicalTopics(topics).join('\n'))
  const [common] = [...alike].sort(([a, x], [b, y]) => y.length - x.length || (a < b ? -1 : 1))
  if (!common) throw impossible('there is no subscription to copy: name the topics with --add N=topic,…')
  return common[0].split('\n')
}
