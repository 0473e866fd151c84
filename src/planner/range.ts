import { nobody } from './input/claims'
import { append, type NumberedGroup, subscribersOf } from './input/numbered-group'
import { doRacksMatter } from './input/racks'
import type { PlanRequest, TopicSpec } from './types'
import { forEach, type Work } from './work'

/**
 * Gives the assignments of Kafka's `range` strategy. Each topic is cut into consecutive ranges of partitions, one for
 * each subscriber. If the topic does not divide evenly, the first subscribers get one partition more.
 *
 * Topics with the same subscribers and partition count share one *layout*: equal partition ids go to the same member,
 * so that applications can join these topics by key. With racks (KIP-881), a partition id is first offered to members
 * whose rack has a replica of that partition in every one of these topics (KAFKA-14891).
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
  // `seats` counts how many partitions each subscriber still lacks for an equal share. The partitions that remain after
  // an equal division go, one each, to the first subscribers that take more than their seats.
  const seats = subscribers.map(() => Math.floor(size / subscribers.length))
  let remainder = size % subscribers.length
  const isFull = (i: number) => seats[i]! < (remainder > 0 ? 0 : 1)
  const seat = (i: number, p: number) => {
    layout[p] = subscribers[i]!
    if (--seats[i]! < 0) remainder--
  }
  const isLocal = (i: number, p: number) =>
    !racks[i] || topics.every(({ replicas }) => replicas[p]?.includes(racks[i]!))

  // The two loops follow Kafka's order, to give the same results. If several topics share the layout, each partition
  // takes the first member in a suitable rack. For a single topic, each member takes the first partitions in its rack.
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
