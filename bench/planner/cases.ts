/** The groups on which `npm run bench:planner` times the planners. Most start balanced, then members leave or join. */

import { plan } from '../../src/planner'
import { partitionsByTopic } from '../../src/planner/partition-lists'
import { createRandom } from '../../test/simulation/runtime/random'

interface Change {
  leave?: number
  join?: number
  /** No member owns a partition yet. */
  isNew?: boolean
  /** So many members hand over, and those that join have a new version. The other planners ignore both. */
  handOver?: number
  /** A deploy has added the last topic, so a few members own all of it. */
  hasNewTopic?: boolean
  /** Members are in three racks, and each partition has replicas in two of them. The other planners are not told. */
  hasRacks?: boolean
  /** Whether member number `m` subscribes to topic number `t`. `luck` is a random number below 1. */
  subscribes?(m: number, t: number, luck: number): boolean
}

const replaced: Change = { leave: 1, join: 1 }
const halves: Change = { subscribes: (_m, _t, luck) => luck < 0.5 }
const disjoint: Change = { subscribes: (m, t) => (m % 4 === 0) === t < 50 }
const narrow: Change = { subscribes: (m, t) => m !== 1 || t === 0 }

export const cases: Record<string, [about: string, topics: number, partitions: number, members: number, Change]> = {
  deploy: ['3,000 partitions × 200 members, 50 hand over, 100 join', 1, 3000, 200, { join: 100, handOver: 50 }],
  '72x8-join': ['72 partitions × 8 members, one joins', 1, 72, 8, { join: 1 }],
  '3000x450': ['30 topics × 100, 450 members, one leaves, one joins', 30, 100, 450, replaced],
  uneven: ['30 topics × 100, 200 members, of which 7 own all of one topic', 30, 100, 200, { hasNewTopic: true }],
  'uneven-racks': ['the same in three racks, with two replicas', 30, 100, 200, { hasNewTopic: true, hasRacks: true }],
  U1: ['100 × 200, 100 members, one leaves, one joins', 100, 200, 100, replaced],
  million: ['500 × 2,000, 2,000 members, one joins', 500, 2000, 2000, { join: 1 }],
  disjoint: ['100 × 200 in two halves with 125 and 375 members, one joins', 100, 200, 500, { ...disjoint, join: 1 }],
  narrow: ['one owner of 100 × 200, 99 join, one of them on one topic only', 100, 200, 1, { ...narrow, join: 99 }],
  halves: ['100 × 500, 500 members on random halves, one is replaced', 100, 500, 500, { ...halves, ...replaced }],
  'halves-new': ['100 × 500, 500 members on random halves, all new', 100, 500, 500, { ...halves, isNew: true }],
}

/** Generates the `topics` and `members` of a case. The seed is fixed, so a case always gives the same group. */
export function buildGroup(name: string) {
  const [, topicCount, partitions, count, change] = cases[name]!
  const { subscribes = () => true, leave, join = 0, isNew, handOver, hasNewTopic, hasRacks } = change
  const { next, int } = createRandom(1)
  const names = Array.from({ length: topicCount }, (_, t) => `topic-${String(t).padStart(3, '0')}`)
  const topics = Object.fromEntries(names.map(topic => [topic, partitions]))
  const rack = (i: number) => `rack-${i % 3}`
  const replicasOf = (t: number) => Array.from({ length: partitions }, (_, p) => [rack(t + p), rack(t + p + 1)])
  const replicaRacks = hasRacks ? Object.fromEntries(names.map((topic, t) => [topic, replicasOf(t)])) : undefined
  const hex = (digits: number) => Array.from({ length: digits }, () => int(0, 15).toString(16)).join('')
  // The ids are random, because a real JoinGroup response lists the members in no particular order either.
  const all = Array.from({ length: count + join }, (_, m) => ({
    memberId: `app-${[8, 4, 4, 12].map(hex).join('-')}`,
    topics: names.filter((_, t) => subscribes(m, t, next())),
    ...(hasRacks && { rackId: rack(m) }),
  }))

  // The start is round robin, which favours no planner. Only unequal subscriptions and racks change it.
  const before = isNew ? [] : all.slice(0, count)
  if (hasNewTopic)
    for (let m = Math.ceil(count / topicCount); m < count; m++)
      before[m] = { ...before[m]!, topics: names.slice(0, -1) }
  const dealt = plan({ strategy: 'roundrobin', topics, members: before })
  const owners = before.map(member => ({ ...member, owned: dealt.assignment(member.memberId) }))
  const start = plan({ strategy: 'sticky', topics: replicaRacks ?? topics, members: owners })
  const members = all.slice(leave).map((member, m) => {
    const owned = start.assignment(member.memberId)
    const waiting = owned.length === 0
    const deploy = handOver ? { version: waiting ? '2' : '1', waiting, leaving: m < handOver, warmsUp: true } : {}
    return { ...member, owned: partitionsByTopic(owned), generation: waiting ? null : 7, ...deploy }
  })
  return { topics, replicaRacks, members }
}

export type Group = ReturnType<typeof buildGroup>
