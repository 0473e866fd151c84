import type { PlanMember, PlanRequest } from '../types'

/**
 * A *class* is a set of members that subscribe to the same topics. Both lists hold ascending indexes into the lists of
 * `NumberedGroup`.
 */
export interface Class {
  readonly topics: readonly number[]
  readonly members: readonly number[]
}

/** The planner's view of a group: everything has an index. `members` and `topics` are sorted by name, as in Kafka. */
export interface NumberedGroup {
  readonly members: readonly PlanMember[]
  /** The names of the topics that have at least one partition and one subscriber. */
  readonly topics: readonly string[]
  /**
   * The partitions of all topics are numbered consecutively, and this array holds each topic's first index, followed by
   * the total. Two topics with 3 and 2 partitions give [0, 3, 5], so partition 1 of the second topic has the index 4.
   */
  readonly start: Int32Array
  readonly classes: readonly Class[]
  /** Topics that a member subscribes to, but that are missing from the request or have no partitions. */
  readonly missingTopics: readonly string[]
}

export function numberGroup(request: Pick<PlanRequest, 'topics' | 'members'>): NumberedGroup {
  const members = sortMembers(request.members)
  const names = Object.keys(request.topics)
    .filter(name => partitionsOf(request.topics, name) > 0)
    .sort()
  const { classes, missing } = classify(members, names)

  // Drop the topics that no member subscribes to, and renumber the others so that topic indexes have no gaps.
  const isSubscribed = new Uint8Array(names.length)
  for (const each of classes) mark(isSubscribed, each.topics)
  const topics = names.filter((_, t) => isSubscribed[t] === 1)
  if (topics.length < names.length) {
    const numberOf = names.map(finderOf(topics))
    for (const each of classes) each.topics = each.topics.map(t => numberOf[t]!)
  }
  const start = new Int32Array(topics.length + 1)
  for (let t = 0; t < topics.length; t++) start[t + 1] = start[t]! + partitionsOf(request.topics, topics[t]!)
  return { members, topics, start, classes, missingTopics: [...missing].sort() }
}

/** Sorts members by id. If an id occurs twice, the entry with the newest generation wins. */
function sortMembers(members: readonly PlanMember[]): PlanMember[] {
  return [...members]
    .sort((a, b) => (a.memberId < b.memberId ? -1 : a.memberId > b.memberId ? 1 : generationOf(b) - generationOf(a)))
    .filter(({ memberId }, i, sorted) => i === 0 || memberId !== sorted[i - 1]!.memberId)
}

function classify(members: readonly PlanMember[], names: readonly string[]) {
  const classes: { topics: readonly number[]; members: number[] }[] = []
  const byHash = new Map<number, typeof classes>()
  const missing = new Set<string>()
  const find = finderOf(names)
  let current: number[] = []
  members.forEach((member, m) => {
    // Most members subscribe to the same topics as the previous member. They are added to its `Class` without a lookup.
    if (m === 0 || !areEqual(members[m - 1]!.topics, member.topics)) {
      const topics = numbersOf(member.topics, find, missing)
      const hash = topics.reduce((sum, t) => (Math.imul(sum, 16_777_619) + t + 1) | 0, 0)
      const known = byHash.get(hash)?.find(each => areEqual(each.topics, topics))
      current = known?.members ?? []
      if (!known) {
        classes.push({ topics, members: current })
        append(byHash, hash, classes.at(-1)!)
      }
    }
    current.push(m)
  })
  return { classes, missing }
}

export function mark(flags: Uint8Array, indexes: readonly number[]): void {
  for (let i = 0; i < indexes.length; i++) flags[indexes[i]!] = 1
}

/** Counts each member's partitions. `memberOf` has a member index for each partition, or a negative number for none. */
export function countByMember({ members }: NumberedGroup, memberOf: Int32Array): Int32Array {
  const counts = new Int32Array(members.length)
  for (const m of memberOf) if (m >= 0) counts[m]!++
  return counts
}

/** Maps each partition's index in the group to the index of its topic. */
export function topicsByPartition({ topics, start }: Pick<NumberedGroup, 'topics' | 'start'>): Int32Array {
  const topicOf = new Int32Array(start.at(-1)!)
  for (let t = 0; t < topics.length; t++) topicOf.fill(t, start[t], start[t + 1])
  return topicOf
}

/**
 * Returns a function that finds a name's index in `names`, or -1. Callers mostly look names up in sorted order, so the
 * function first tries the index after its previous result, which saves a map lookup.
 */
export function finderOf(names: readonly string[]): (name: string) => number {
  const numbers = new Map(names.map((name, n) => [name, n]))
  let next = 0
  return name => {
    const found = names[next] === name ? next : (numbers.get(name) ?? -1)
    next = found + 1
    return found
  }
}

export function append<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = lists.get(key)
  if (list) list.push(item)
  else lists.set(key, [item])
}

/**
 * Returns a topic's partition count, or 0 if the topic is unknown. Uses `hasOwn`, because a topic may be named
 * `__proto__`.
 */
export function partitionsOf(topics: PlanRequest['topics'], name: string): number {
  const spec = Object.hasOwn(topics, name) ? topics[name] : 0
  const count = Array.isArray(spec) ? spec.length : spec
  return Number.isInteger(count) && (count as number) > 0 ? (count as number) : 0
}

/**
 * Returns a member's generation, or -1 if it is missing or invalid. A claim with -1 loses to any valid generation
 * (KIP-792).
 */
export const generationOf = ({ generation }: PlanMember): number =>
  Number.isInteger(generation) && generation! >= 0 ? generation! : -1

/** Converts topic names to unique, ascending topic indexes. A name unknown to `find` goes to `missing` instead. */
function numbersOf(names: readonly string[], find: (name: string) => number, missing: Set<string>): number[] {
  const numbers: number[] = []
  let isAscending = true
  let last = -1
  for (let i = 0; i < names.length; i++) {
    const n = find(names[i]!)
    if (n < 0) {
      missing.add(names[i]!)
      continue
    }
    if (n <= last) isAscending = false
    last = n
    numbers.push(n)
  }
  return isAscending ? numbers : [...new Set(numbers)].sort((a, b) => a - b)
}

function areEqual<Item>(a: readonly Item[], b: readonly Item[]): boolean {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

/**
 * Orders the members for `range` and `roundrobin`: static members by instance id, then the others by member id. A
 * restart changes a static member's member id but not its position, so it gets the same partitions again (KIP-345).
 * @returns member indexes: `order` lists all members, and `ofTopic[t]` those that subscribe to topic `t`
 */
export function subscribersOf({ members, topics, classes }: NumberedGroup) {
  const instanceOf = (m: number) => members[m]!.instanceId || null
  const order = [...members.keys()].sort((a, b) => {
    const [x, y] = [instanceOf(a), instanceOf(b)]
    if (x === y) return a - b
    if (x === null || y === null) return x === null ? 1 : -1
    return x < y ? -1 : 1
  })
  const subscription = new Map(classes.flatMap(each => each.members.map(m => [m, each.topics])))
  const ofTopic = topics.map((): number[] => [])
  for (const m of order) for (const t of subscription.get(m)!) ofTopic[t]!.push(m)
  return { order, ofTopic }
}
