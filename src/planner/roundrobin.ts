import { type NumberedGroup, subscribersOf } from './input/numbered-group'
import type { Work } from './work'

/**
 * Implements Kafka's RoundRobinAssignor: the members take turns to get the next partition, skipping those that do not
 * subscribe to its topic. Racks and previous owners are ignored. Returns the member index for each partition.
 */
export function* roundRobin(group: NumberedGroup): Work<Int32Array> {
  const { order, ofTopic } = subscribersOf(group)
  const place = new Int32Array(order.length)
  for (let i = 0; i < order.length; i++) place[order[i]!] = i
  const plan = new Int32Array(group.start.at(-1)!)
  let next = 0
  for (let t = 0; t < group.topics.length; t++) {
    // Cycle through the topic's subscribers only, which is faster than skipping the other members. `next` is the
    // position in `order` after the member that got the previous partition. Start with the first subscriber from there.
    const ring = ofTopic[t]!
    const first = ring.findIndex(m => place[m]! >= next)
    for (let p = group.start[t]!, i = Math.max(first, 0); p < group.start[t + 1]!; p++, i++)
      plan[p] = ring[i % ring.length]!
    next = place[plan[group.start[t + 1]! - 1]!]! + 1
    yield
  }
  return plan
}
