import { maxOf } from '../../support/lists'
import { type Input, readInput } from '../input'
import { isWithheld, listsOf } from '../input/claims'
import { append, partitionsOf } from '../input/numbered-group'
import { areUnequal, weightOf } from '../input/weights'
import type { Outcome } from '../output/report'
import type { ClaimedPartitions, PartitionList, PlanRequest, TopicSpec } from '../types'
import { forEach, type Work } from '../work'

/**
 * Maps each co-partitioned topic to the sorted list of all topics that it is joined with, including itself.
 *
 * A *unit* is the set of the partitions with the same id in these topics, such as orders-3 and payments-3. A unit
 * always goes to one member. To achieve that, `fold` replaces the topics with a single topic that has the first of
 * their names and one partition per unit. After planning, `unfold` converts the units back to real partitions.
 */
export type CoPartitioning = ReadonlyMap<string, readonly string[]>

/**
 * Combines the `coPartitioned` lists of the request and its members. Lists that share a topic are merged; members can
 * have different lists while a deploy changes the option. A list is ignored if no member subscribes to all the topics
 * of the merged list.
 */
export function readCoPartitioning(request: Omit<PlanRequest, 'strategy'>): CoPartitioning {
  const all = [request, ...request.members].flatMap(({ coPartitioned }) => coPartitioned ?? [])
  const distinct = new Set(all.map(list => JSON.stringify([...new Set(list)].sort())))
  const together = new Map<string, readonly string[]>()
  if (distinct.size === 0) return together
  const subscriptions = [...new Set(request.members.map(({ topics }) => topics))].map(topics => new Set(topics))
  for (const key of [...distinct].sort()) {
    const list = (JSON.parse(key) as string[]).filter(topic => partitionsOf(request.topics, topic) > 0)
    const merged = [...new Set(list.map(topic => together.get(topic) ?? topic))].flat().sort()
    if (merged.length > 1 && subscriptions.some(subscribed => hasAll(subscribed, merged)))
      for (const topic of merged) together.set(topic, merged)
  }
  return together
}

const hasAll = (subscribed: ReadonlySet<string>, topics: readonly string[]) =>
  topics.every(topic => subscribed.has(topic))

/** Reads a request with units in place of co-partitioned partitions. A unit weighs the sum of its partitions. */
export function* readUnits(request: PlanRequest, together: CoPartitioning): Work<Input> {
  const input = yield* readInput(together.size > 0 ? fold(request, together) : request)
  const { group, weights } = input
  if (!weights) return input
  yield* forEach(group.topics, (name, t) => {
    if (!together.has(name)) return
    const units = weights.subarray(group.start[t], group.start[t + 1]).fill(0)
    for (const topic of together.get(name)!)
      for (let id = partitionsOf(request.topics, topic) - 1; id >= 0; id--)
        units[id]! += weightOf(request.weights, topic, id)
  })
  if (!areUnequal(weights)) return input
  // `unfold` withholds a unit of which another member holds a part. A plan by weight has to know that beforehand.
  const { owner, holder, ownerMustWait } = input.claims
  for (const [t, name] of group.topics.entries())
    for (let p = group.start[t]!; together.has(name) && p < group.start[t + 1]!; p++)
      if (holder[p] !== owner[p]) ownerMustWait[p] = 1
  return input
}

/**
 * Replaces each list of co-partitioned topics with one topic whose partitions are the units (see `CoPartitioning`). A
 * claim on any partition of a unit becomes a claim on the unit. A member subscribes to the new topic only if it
 * subscribes to all the topics of the list.
 */
function fold(request: PlanRequest, together: CoPartitioning): PlanRequest {
  const nameOf = (topic: string) => together.get(topic)?.[0] ?? topic
  const foldClaims = (claims: ClaimedPartitions | undefined) =>
    listsOf(claims).map(({ topic, partitions }) => ({ topic: nameOf(topic), partitions }))
  const foldTopics = (subscribed: ReadonlySet<string>) =>
    [...subscribed].filter(topic => nameOf(topic) === topic && hasAll(subscribed, together.get(topic) ?? []))
  const topics = Object.entries(request.topics)
    .filter(([topic]) => nameOf(topic) === topic)
    .map(([topic, spec]) => [topic, together.has(topic) ? foldSpecs(request.topics, together.get(topic)!) : spec])
  const members = request.members.map(member => ({
    ...member,
    topics: foldTopics(new Set(member.topics)),
    owned: foldClaims(member.owned),
    released: foldClaims(member.released),
    revoked: foldClaims(member.revoked),
    incoming: foldClaims(member.incoming),
    warming: foldClaims(member.warming),
  }))
  return { ...request, topics: Object.fromEntries(topics), members }
}

/**
 * Describes the topic that replaces `topics`. A unit has a replica in a rack only if each of its partitions has one.
 */
function foldSpecs(specs: PlanRequest['topics'], topics: readonly string[]): TopicSpec {
  const units = maxOf(topics.map(topic => partitionsOf(specs, topic)))
  const withRacks = topics.map(topic => specs[topic]!).filter(spec => typeof spec !== 'number')
  if (withRacks.length === 0) return units
  return Array.from({ length: units }, (_, id) => {
    const all = withRacks.map(spec => spec[id] ?? [])
    const known = all.filter(racks => racks.length > 0 && !racks.includes(null))
    return known[0]?.filter(rack => known.every(racks => racks.includes(rack))) ?? all[0]!
  })
}

/**
 * Converts the outcome of a folded request from units back to partitions. If one partition of a unit has to wait for a
 * revocation, all partitions of the unit wait.
 */
export function unfold(units: Outcome, { group, claims, racks, weights }: Input, together: CoPartitioning): Outcome {
  const firstUnit = new Map(units.group.topics.map((topic, t) => [topic, units.group.start[t]!]))
  const unitOf = new Int32Array(group.start.at(-1)!)
  group.topics.forEach((topic, t) => {
    const shift = firstUnit.get(together.get(topic)?.[0] ?? topic)! - group.start[t]!
    for (let p = group.start[t]!; p < group.start[t + 1]!; p++) unitOf[p] = p + shift
  })
  const byPartition = (byUnit: Int32Array) => unitOf.map(unit => byUnit[unit]!)
  const owners = byPartition(units.owners)
  const holders = units.owners.map((m, unit) => (isWithheld(units.claims, unit, m) ? units.claims.holder[unit]! : m))
  // Two members can hold different partitions of one unit. The member with the newer generation then owns the unit, but
  // must not get it before the other member has revoked its partition.
  unitOf.forEach((unit, p) => {
    if (isWithheld(claims, p, owners[p]!)) holders[unit] = units.claims.holder[unit]!
  })
  const withholding = { ...claims, holder: byPartition(holders), ownerMustWait: claims.ownerMustWait.map(() => 1) }
  const handOvers = units.handOvers && { ...units.handOvers, target: byPartition(units.handOvers.target) }
  const evened = () => units.evened?.().flatMap(topic => together.get(topic) ?? topic) ?? []
  return { ...units, group, claims: withholding, racks, weights, owners, handOvers, evened }
}

/**
 * Finds the sets of topics that are co-partitioned in the given assignment: they have the same partition count, and
 * each member has the same partition ids of all of them.
 *
 * @param shares the partitions of each member
 */
export function topicsTogether(
  shares: readonly (readonly PartitionList[])[],
  specs: PlanRequest['topics'],
): string[][] {
  const places = new Map<string, string[]>()
  shares.forEach((share, m) => {
    for (const { topic, partitions } of share) for (const id of partitions) append(places, topic, `${id}:${m}`)
  })
  const alike = new Map<string, string[]>()
  for (const [topic, each] of places) append(alike, `${partitionsOf(specs, topic)} ${each.sort().join()}`, topic)
  return [...alike.values()].filter(topics => topics.length > 1).map(topics => topics.sort())
}
