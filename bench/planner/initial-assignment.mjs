/**
 * The balanced assignment from which a benchmark group starts. None of the compared planners computes it, so none is favoured.
 * Each topic is split evenly over its subscribers, and then cost-reducing paths (Harvey, Ladner, Lovász, Tamir 2006)
 * balance the totals.
 *
 * @param {number[]} sizes partitions by topic
 * @param {number[][]} subscriptions topic indexes by member
 * @returns {[topic: number, partitions: number[]][][]} by member
 */
export function initialAssignment(sizes, subscriptions) {
  // `counts` are the member's partition counts by topic, and `load` is their sum.
  const members = subscriptions.map(topics => ({ topics, counts: sizes.map(() => 0), load: 0, owned: [] }))
  const subscribers = sizes.map((_, topic) => members.filter(({ topics }) => topics.includes(topic)))
  const rarestFirst = [...sizes.keys()].sort((a, b) => subscribers[a].length - subscribers[b].length)
  for (const topic of rarestFirst)
    for (const [rank, member] of subscribers[topic].toSorted((a, b) => a.load - b.load).entries())
      give(member, topic, Math.ceil((sizes[topic] - rank) / subscribers[topic].length))
  balance(members, subscribers)
  for (const topic of sizes.keys()) dealPartitionIds(topic, subscribers[topic])
  return members.map(({ owned }) => owned)
}

function give(member, topic, count) {
  member.counts[topic] += count
  member.load += count
}

function balance(members, subscribers) {
  for (let open = members; open.length > 0; ) {
    const receiver = open.reduce((least, member) => (member.load < least.load ? member : least))
    const { donor, stepFrom } = findDonor(receiver, subscribers)
    if (!donor) {
      // The members reached differ by at most one partition, and no other member has a partition that they could take.
      open = open.filter(member => !stepFrom.has(member))
      continue
    }
    const steps = []
    for (let step = stepFrom.get(donor); step; step = stepFrom.get(step.to)) steps.push(step)
    const count = Math.min((donor.load - receiver.load) >> 1, ...steps.map(({ from, topic }) => from.counts[topic]))
    for (const { from, topic, to } of steps) {
      give(from, topic, -count)
      give(to, topic, count)
    }
  }
}

/** Searches breadth first from `receiver` for a member to take a partition from. `stepFrom` has the moves on the way. */
function findDonor(receiver, subscribers) {
  const stepFrom = new Map([[receiver, null]])
  const topicsSeen = new Set()
  // The iterator of a Map also visits the keys that are added meanwhile.
  for (const to of stepFrom.keys())
    for (const topic of to.topics) {
      if (topicsSeen.has(topic)) continue
      topicsSeen.add(topic)
      for (const from of subscribers[topic]) {
        if (stepFrom.has(from) || from.counts[topic] === 0) continue
        stepFrom.set(from, { from, topic, to })
        if (from.load >= receiver.load + 2) return { donor: from, stepFrom }
      }
    }
  return { stepFrom }
}

/** Turns the counts of a topic into partition ids, round robin as Kafka's own assignors do. */
function dealPartitionIds(topic, subscribers) {
  let nextId = 0
  let owners = subscribers.filter(({ counts }) => counts[topic] > 0)
  const idsOf = new Map(owners.map(owner => [owner, []]))
  while (owners.length > 0) {
    for (const owner of owners) idsOf.get(owner).push(nextId++)
    owners = owners.filter(owner => idsOf.get(owner).length < owner.counts[topic])
  }
  for (const [owner, ids] of idsOf) owner.owned.push([topic, ids])
}
