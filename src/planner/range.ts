import { nobody } from './input/claims'
import { append, type NumberedGroup, subscribersOf } from './input/numbered-group'
import { doRacksMatter } from './input/racks'
import type { PlanRequest, TopicSpec } from './types'
import { forEach, type Work } from './work'

/**
 * Gives the assignments of Kafka's `range` strategy. Each topic is cut into consecutive ranges of partitions, one for
 * each subscriber. If the topic does not divide evenly, the first subscribers get one partition more.
 *
 * Topics with the same subscribers and partition count share one layout, so that applications can join their records by
 * partition. With racks (KIP-881), a layout starts with the partitions that are local in all its topics (KAFKA-14891).
 */
export function* range(group: NumberedGroup, specs: PlanRequest['topics']): Work<Int32Array> {
  const { ofTopic } = subscribersOf(group)
  const alike = new Map<string, Topic[]>()
  let anyRacksMatter = false
  yield* forEach(group.topics, (name, t) => {
    const [first, subscribers, replicas] = [group.start[t]!, ofTopic[t]!, replicaRacks(specs[name]!)]
    const size = group.start[t + 1]! - first
    const racks = subscribers.map(m => group.members[m]!.rackId || '')
    const racksMatter = doRacksMatter(racks, replicas)
    anyRacksMatter ||= racksMatter
    append(alike, `${size}:${subscribers.join()}`, { first, size, subscribers, racks, replicas, racksMatter })
  })
  const plan = new Int32Array(group.start.at(-1)!)
  for (const topics of alike.values()) {
    const layout = yield* layOut(topics, anyRacksMatter)
    for (const { first } of topics) plan.set(layout, first)
  }
  return plan
}

interface Topic {
  /** The index in the group of the topic's partition 0. */
  readonly first: number
  readonly size: number
  readonly subscribers: readonly number[]
  /** The rack of each entry of `subscribers`, or an empty string. */
  readonly racks: readonly string[]
  readonly replicas: readonly (readonly string[])[]
  readonly racksMatter: boolean
}

/** Returns the owner of each partition id, for topics that have the same subscribers and size. */
function* layOut(topics: readonly Topic[], anyRacksMatter: boolean): Work<Int32Array> {
  const { size, subscribers, racks, racksMatter } = topics[0]!
  const layout = new Int32Array(size).fill(nobody)
  // Each subscriber has `seats` for its equal share. The remainder goes to those that first ask for one partition more.
  const seats = subscribers.map(() => Math.floor(size / subscribers.length))
  let remainder = size % subscribers.length
  const isFull = (i: number) => seats[i]! < (remainder > 0 ? 0 : 1)
  const seat = (i: number, p: number) => {
    layout[p] = subscribers[i]!
    if (--seats[i]! < 0) remainder--
  }
  const isLocal = (i: number, p: number) =>
    !racks[i] || topics.every(({ replicas }) => replicas[p]?.includes(racks[i]!))

  // To agree with Kafka's results, partitions choose members if topics share the layout, and else members choose.
  if (topics.length > 1 && anyRacksMatter) {
    yield* forEach(layout, (_, p) => {
      const chosen = subscribers.findIndex((_, i) => !isFull(i) && isLocal(i, p))
      if (chosen >= 0) seat(chosen, p)
    })
  } else if (racksMatter) {
    yield* forEach(subscribers, (_, i) => {
      for (let p = 0; p < size && !isFull(i); p++) if (layout[p] === nobody && isLocal(i, p)) seat(i, p)
    })
  }
  for (let p = 0, i = 0; p < size; p++) {
    if (layout[p] !== nobody) continue
    while (isFull(i)) i++
    seat(i, p)
  }
  yield
  return layout
}

/** Returns the distinct replica racks of each partition of a topic. The result is empty if `spec` is only a count. */
const replicaRacks = (spec: TopicSpec): string[][] =>
  typeof spec === 'number' ? [] : spec.map(racks => [...new Set(racks.flatMap(rack => rack || []))])
