import type { NumberedGroup } from '../input/numbered-group'
import { forEach, type Work } from '../work'

/** Returns the members that get partitions, in a group whose members subscribe to all topics or to none. */
export const membersWithTopics = ({ classes }: NumberedGroup) =>
  classes.find(({ topics }) => topics.length > 0)!.members

/**
 * Returns the names of the uneven topics. A topic is uneven if `plan` gives one subscriber at least two more of its
 * partitions than another subscriber.
 *
 * Even totals are not enough. When a deploy adds a topic, the first new member is its only subscriber, and gets all of
 * it. Later plans would find the totals even and leave it there, although it may carry most of the load. While
 * subscriptions differ, only the totals are balanced, so the topic is evened out when the deploy ends.
 */
export function* findUnevenTopics(group: NumberedGroup, plan: Int32Array): Work<string[]> {
  const { topics, start } = group
  // A single topic cannot be uneven once the members' totals are balanced.
  if (topics.length < 2) return []
  const members = membersWithTopics(group)
  const uneven: string[] = []
  const counts = new Int32Array(group.members.length)
  yield* forEach(topics, (topic, t) => {
    counts.fill(0)
    let hasAnySeveral = false
    for (let p = start[t]!, end = start[t + 1]!; p < end; p++) if (++counts[plan[p]!]! > 1) hasAnySeveral = true
    if (hasAnySeveral && !isEven(counts, members)) uneven.push(topic)
  })
  return uneven
}

function isEven(counts: Int32Array, members: readonly number[]): boolean {
  let min = counts[members[0]!]!
  let max = min
  for (let i = 1; i < members.length; i++) {
    const count = counts[members[i]!]!
    if (count < min) min = count
    else if (count > max) max = count
  }
  return max - min <= 1
}
