import { partitionsOf } from '../planner/input/numbered-group'
import type { PlanRequest } from '../planner/types'
import { isOfInstance } from '../protocol/member-ids'

/** The members and topics that a plan was computed for. The leader compares two of these to report what has changed. */
export interface PlannedGroup {
  /**
   * Each member's topics, sorted and joined. A static member's key is its instance id, which survives restarts.
   */
  readonly members: ReadonlyMap<string, string>
  /** How many partitions each topic had. */
  readonly topics: ReadonlyMap<string, number>
}

export function plannedGroup({ members, topics }: PlanRequest): PlannedGroup {
  // Members with equal subscriptions usually share one `topics` array. This cache sorts and joins each array only once.
  const joinedNames = new Map<readonly string[], string>()
  const subscribed = new Map<string, string>()
  for (const { memberId, instanceId, topics: own } of members) {
    if (!joinedNames.has(own)) joinedNames.set(own, [...new Set(own)].sort().join('\n'))
    subscribed.set(instanceId ?? memberId, joinedNames.get(own)!)
  }
  return {
    members: subscribed,
    topics: new Map(Object.keys(topics).map(topic => [topic, partitionsOf(topics, topic)])),
  }
}

/**
 * Lists the members and topics that have changed since this leader's previous plan, `before`. A new leader has no such
 * plan, and followers never see the member list. So a new leader can report only whether `formerLeader` has left.
 */
export function changesSince(before: PlannedGroup | null, current: PlannedGroup, formerLeader = '') {
  const { members, topics } = current
  const { members: had, topics: hadTopics } = before ?? current
  const isFormerLeader = (id: string) => id === formerLeader || isOfInstance(formerLeader, id)
  const hasLeaderLeft = !before && formerLeader && ![...members.keys()].some(isFormerLeader)
  // Kafka cannot remove partitions from a topic. So a topic with fewer partitions than before was deleted and
  // recreated, and is reported as both vanished and appeared.
  const hasNotShrunk = (topic: string) => (hadTopics.get(topic) ?? 0) <= (topics.get(topic) ?? 0)
  return {
    joined: [...members.keys()].filter(id => !had.has(id)).sort(),
    left: hasLeaderLeft ? [formerLeader] : [...had.keys()].filter(id => !members.has(id)).sort(),
    resubscribed: [...members.keys()].filter(id => had.has(id) && had.get(id) !== members.get(id)).sort(),
    topicsAppeared: [...topics.keys()].filter(topic => !hadTopics.has(topic) || !hasNotShrunk(topic)).sort(),
    topicsGrown: [...topics.keys()].filter(topic => (hadTopics.get(topic) ?? Infinity) < topics.get(topic)!).sort(),
    topicsVanished: [...hadTopics.keys()].filter(topic => !topics.has(topic) || !hasNotShrunk(topic)).sort(),
  }
}
