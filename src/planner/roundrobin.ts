import { type NumberedGroup, subscribersOf } from './numbered-group'
import type { Work } from './work'

/**
 * Implements Kafka's RoundRobinAssignor: the members take turns to get the next partition, and a member that does not subscribe
 * to the partition's topic is skipped. Racks and previous owners are ignored. Returns the member index for each partition.
 */
export function* roundRobin(group: NumberedGroup): Work<Int32Array> {
  const { order, ofTopic } = subscribersOf(group)
  const place = new Int32Array(order.length)
  order.forEach((m, i) => {
    place[m] = i
  })
  const plan = new Int32Array(group.start.at(-1)!)
  let next = 0
  for (let t = 0; t < group.topics.length; t++) {
    // Cycle through the topic's subscribers only, which is faster than skipping the other members. Start with the first
    // subscriber at or after `next`, the position in `order` of the member whose turn it is.
    const ring = ofTopic[t]!
    let i = Math.max(
      ring.findIndex(m => place[m]! >= next),
      0,
    )
    for (let p = group.start[t]!; p < group.start[t + 1]!; p++) {
      plan[p] = ring[i]!
      next = (place[ring[i]!]! + 1) % order.length
      i = (i + 1) % ring.length
    }
    yield
  }
  return plan
}
