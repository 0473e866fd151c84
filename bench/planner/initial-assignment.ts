/** `counts[topic]` is how many partitions of that topic the member gets, and `load` is its total over all topics. */
type Member = { topics: number[]; counts: number[]; load: number; owned: [topic: number, partitions: number[]][] }
type Step = { from: Member; topic: number; to: Member }

/**
 * Computes the balanced assignment that a benchmark's group has before members join or leave. This is separate code, so that
 * the starting point favours none of the compared planners. Each topic is first split evenly over its subscribers. Then
 * partitions are passed along chains of members, from members with many to members with few ("cost-reducing paths" in Harvey,
 * Ladner, Lovász, Tamir 2006).
 *
 * @param sizes the partition count of each topic
 * @param subscriptions for each member, the indexes of the topics to which it subscribes
 * @returns for each member, its partition ids in each topic
 */
export function initialAssignment(sizes: number[], subscriptions: number[][]) {
  const members: Member[] = subscriptions.map(topics => ({ topics, counts: sizes.map(() => 0), load: 0, owned: [] }))
  const subscribers = sizes.map((_, topic) => members.filter(({ topics }) => topics.includes(topic)))
  const rarestFirst = [...sizes.keys()].sort((a, b) => subscribers[a]!.length - subscribers[b]!.length)
  for (const topic of rarestFirst)
    for (const [rank, member] of subscribers[topic]!.toSorted((a, b) => a.load - b.load).entries())
      give(member, topic, Math.ceil((sizes[topic]! - rank) / subscribers[topic]!.length))
  balance(members, subscribers)
  for (const topic of sizes.keys()) dealPartitionIds(topic, subscribers[topic]!)
  return members.map(({ owned }) => owned)
}

function give(member: Member, topic: number, count: number) {
  member.counts[topic]! += count
  member.load += count
}

function balance(members: Member[], subscribers: Member[][]) {
  for (let open = members; open.length > 0; ) {
    const receiver = open.reduce((least, member) => (member.load < least.load ? member : least))
    const { donor, stepFrom } = findDonor(receiver, subscribers)
    if (!donor) {
      // Nobody can give `receiver` a partition. The same then holds for all members that the search reached, so skip them too.
      open = open.filter(member => !stepFrom.has(member))
      continue
    }
    const steps = []
    for (let step = stepFrom.get(donor); step; step = stepFrom.get(step.to)) steps.push(step)
    const count = Math.min((donor.load - receiver.load) >> 1, ...steps.map(({ from, topic }) => from.counts[topic]!))
    for (const { from, topic, to } of steps) {
      give(from, topic, -count)
      give(to, topic, count)
    }
  }
}

/**
 * Searches breadth first for a donor: a member that has at least two partitions more than `receiver`, and can pass one to
 * `receiver` directly or through a chain of other members. The returned `stepFrom` maps each member that the search has
 * reached to the next move of its chain towards `receiver`.
 */
function findDonor(receiver: Member, subscribers: Member[][]) {
  const stepFrom = new Map<Member, Step | null>([[receiver, null]])
  const topicsSeen = new Set()
  // `stepFrom` is also the queue of the search: iterating over a Map visits the keys that the loop adds too.
  for (const to of stepFrom.keys())
    for (const topic of to.topics) {
      if (topicsSeen.has(topic)) continue
      topicsSeen.add(topic)
      for (const from of subscribers[topic]!) {
        if (stepFrom.has(from) || from.counts[topic]! === 0) continue
        stepFrom.set(from, { from, topic, to })
        if (from.load >= receiver.load + 2) return { donor: from, stepFrom }
      }
    }
  return { stepFrom }
}

/** Gives each subscriber `counts[topic]` partition ids of the topic. The ids are dealt round robin, as Kafka's assignors do. */
function dealPartitionIds(topic: number, subscribers: Member[]) {
  let nextId = 0
  let owners = subscribers.filter(({ counts }) => counts[topic]! > 0)
  const idsOf = new Map<Member, number[]>(owners.map(owner => [owner, []]))
  while (owners.length > 0) {
    for (const owner of owners) idsOf.get(owner)!.push(nextId++)
    owners = owners.filter(owner => idsOf.get(owner)!.length < owner.counts[topic]!)
  }
  for (const [owner, ids] of idsOf) owner.owned.push([topic, ids])
}
