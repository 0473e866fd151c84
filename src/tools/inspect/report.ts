import { plan, unevenTopics } from '../../planner'
import { weightOf } from '../../planner/input/weights'
import { namesOf, partitionsByTopic, partitionsWhere, sizeOf, subtract } from '../../planner/partition-lists'
import { topicsTogether } from '../../planner/sticky/co-partitioning'
import type { PartitionList, Weights } from '../../planner/types'
import { canonicalPartitions, describeProblem, stockName } from '../../protocol'
import { needsMoreThanAWorker } from '../../report/falling-behind'
import { list } from '../../report/log-lines'
import { maxOf, minOf, sumOf } from '../../support/lists'
import type { LiveGroup, LiveMember } from '../cluster/live-group'
import { strategies } from '../strategies'
import type { Deploy } from './deploy'
import type { Load } from './load'
import { sharesOf, tooBusyIn } from './measured'
import { coPartitionedIn, stockLeaderOf } from './request'
import { surplusOf } from './surplus'
import { notesOnUnassigned, whyUnassigned } from './unassigned'
import type { WhatIf } from './what-if'

/** The result of the `inspect` command. `--format json` prints it, and text.ts renders it for `--format text`. */
export interface Report {
  /** The current state of the group. Null with `--replay`, which reads a saved request instead of a live group. */
  readonly group: GroupReport | null
  /** The traffic of the members. Null without `--load`. */
  readonly load: Load | null
  /** The predicted rebalance. Null if no flag, such as `--add`, asked for a prediction. */
  readonly whatIf: WhatIf | null
  /** The predicted rolling deploy. Null without `--deploy`. */
  readonly deploy: Deploy | null
}

export type GroupReport = ReturnType<typeof reportOn>
export type Verdict = ReturnType<typeof verdictOn>
export type MemberReport = ReturnType<typeof memberReport>

export function reportOn(group: LiveGroup, evenTopics = true) {
  const { groupId, state, protocol, topics, lags } = group
  // Brokers return subscriptions and assignments only for a stable group, so the assignment is judged only then.
  const verdict = state === 'Stable' ? verdictOn(group, evenTopics) : null
  const shares = sharesOf(group)
  const members = group.members.map(member => memberReport(member, group, shares))
  const notes = [...group.notes, ...notesOn(group)]
  if (members.some(({ handOver }) => handOver)) notes.push('a hand-over is under way, so the balance is not final')
  for (const note of verdict ? notesOnUnassigned(verdict) : []) notes.push(note)
  const isMeasured = isMeasuredIn(group)
  const unmeasured = group.members.flatMap(({ memberId, claims }) => (isMeasured && !claims.load ? memberId : []))
  if (unmeasured.length > 0)
    notes.push(
      `weights: 'measured' is missing on ${list(unmeasured)}. The load of such a member is guessed, and as the leader it ignores all measurements`,
    )
  const tooBusy = tooBusyIn(group)
  if (tooBusy.length > 0) notes.push(`as of the last rebalance, ${needsMoreThanAWorker(tooBusy)}`)
  const lag = sumOfLags(Object.entries(topics).map(([topic, count]) => (count > 0 ? lags.get(topic) : [])))
  const weights = group.weights ?? null
  const leader = stockLeaderOf(group)
  return {
    groupId,
    state,
    protocol,
    topics,
    weights,
    /** Whether the group has `weights: 'measured'`. Its `weights` are then null until it has found some. */
    isMeasured,
    /** In such a group, the members that lack the option. */
    unmeasured,
    /** The partitions that are behind, and needed more than one worker at the last rebalance. */
    tooBusy,
    /** The topics that the members' option of this name keeps together. */
    coPartitioned: coPartitionedIn({ topics: group.specs, members: readersOf(group) }),
    /** In a stock group, a member whose order of topics gives the current assignment. */
    stockLeader: leader ? { memberId: leader.memberId, topics: leader.subscription.topics } : null,
    members,
    verdict,
    lag,
    behind: furthestBehind(group),
    notes,
  }
}

/**
 * Whether the group follows measured weights. A member without that option gets weights in its assignment only if it is
 * the leader, and the group then follows that member's own weights.
 */
const isMeasuredIn = ({ members }: LiveGroup) =>
  members.some(({ claims }) => claims.load) &&
  members.every(({ claims, assignment }) => claims.load || assignment.extension?.weights === undefined)

const maxBehind = 5

/** The partitions with the most lag, each with its owner, if it has one. */
function furthestBehind({ lags, members }: LiveGroup) {
  const owns = (topic: string, id: number) => (member: LiveMember) =>
    member.assignment.partitions.some(list => list.topic === topic && list.partitions.includes(id))
  return [...lags]
    .flatMap(([topic, all]) => all.flatMap((records, partition) => (records ? { topic, partition, records } : [])))
    .sort((a, b) => b.records - a.records)
    .slice(0, maxBehind)
    .map(each => ({ ...each, memberId: members.find(owns(each.topic, each.partition))?.memberId ?? null }))
}

function memberReport(
  { metadata, subscription, claims, assignment, ...ids }: LiveMember,
  { state, lags, weights }: LiveGroup,
  shares: ReadonlyMap<string, number> | null,
) {
  const held = claims.owned.length > 0
  const claimed = partitionsByTopic(held ? claims.owned : claims.released)
  const { waiting, incoming = [] } = assignment.extension ?? {}
  const ownLags = assignment.partitions.map(({ topic, partitions }) => {
    const lag = lags.get(topic)
    return lag && partitions.map(partition => lag[partition] ?? null)
  })
  return {
    ...ids,
    subscription: { topics: [...new Set(subscription.topics)].sort(), rackId: subscription.rackId || null },
    /** Why the bytes that the member sent in JoinGroup could not be decoded, or null if they could. */
    unreadable: state === 'Stable' && claims.problem ? describeProblem(claims.problem) : null,
    /**
     * The partitions that the member reported as its own in its last JoinGroup. `held` is true if the member kept
     * consuming them during the rebalance.
     */
    claimed: { partitions: claimed, generation: claims.generation, held },
    assigned: partitionsByTopic(assignment.partitions),
    /** The sum of the weights of `assigned`. Null unless the group has readable weights. */
    load: weights && weights !== 'unknown' ? weightOfAll(weights, assignment.partitions) : null,
    /** The workers that `assigned` needs, as measured by the last rebalance. Null without measurements. */
    workers: shares && sumOf(namesOf(assignment.partitions).map(name => shares.get(name) ?? 0)),
    /** The version of the member's application, if it runs this package and has one. */
    version: claims.version ?? null,
    /** The member's part in a hand-over, as of the last rebalance. */
    handOver: claims.leaving ? 'leaving' : incoming.length > 0 ? 'warming-up' : waiting ? 'waiting' : null,
    incoming: partitionsByTopic(canonicalPartitions(incoming)),
    lag: sumOfLags(ownLags),
  } as const
}

/** The members as the planner takes them. Each owns the part of its assignment that it can read; the rest is `stray`. */
export const readersOf = ({ topics: sizes, members }: LiveGroup) =>
  members.map(({ memberId, subscription, claims: { coPartitioned }, assignment }) => {
    const subscribed = new Set(subscription.topics.filter(topic => sizes[topic]! > 0))
    const owned = partitionsWhere(assignment.partitions, (topic, id) => subscribed.has(topic) && id < sizes[topic]!)
    return { memberId, topics: [...subscribed], owned, coPartitioned, stray: subtract(assignment.partitions, owned) }
  })

/** Checks whether a stable group's assignment covers every partition once, and compares it with the best possible. */
function verdictOn(group: LiveGroup, evenTopics: boolean) {
  const { topics: sizes, specs } = group
  const members = readersOf(group)
  const shares = members.map(({ owned }) => owned)
  const loads = members.filter(({ topics }) => topics.length > 0).map(({ owned }) => sizeOf(owned))
  loads.sort((a, b) => a - b)
  const read = new Set(members.flatMap(({ topics }) => topics))
  const owners = new Map([...read].map(topic => [topic, Array<number>(sizes[topic]!).fill(0)]))
  for (const { topic, partitions } of shares.flat()) for (const p of partitions) owners.get(topic)![p]!++
  const withOwners = (test: (count: number) => boolean) =>
    partitionsByTopic(
      [...owners].map(([topic, counts]) => ({ topic, partitions: counts.flatMap((n, p) => (test(n) ? p : [])) })),
    )
  const unassigned = withOwners(count => count === 0)
  const assignedTwice = withOwners(count => count > 1)
  const stray = members.flatMap(({ memberId, stray }) =>
    stray.length > 0 ? { memberId, partitions: partitionsByTopic(stray) } : [],
  )
  // The request omits the members' racks. Racks affect neither the best balance nor whether a topic is even.
  const weights = group.weights === 'unknown' ? undefined : group.weights
  const request = { strategy: 'sticky', topics: specs, members, weights } as const
  const isJudged = group.weights !== 'unknown'
  const uneven = (isJudged ? unevenTopics(request) : []).map(topic => {
    const counts = shares.map(share => sizeOf(share.filter(list => list.topic === topic)))
    return { topic, min: minOf(counts), max: maxOf(counts) }
  })
  const evensTopics = evenTopics && uneven.length > 0
  const best = plan({ ...request, evenTopics: evensTopics }).report
  const lists = coPartitionedIn(request)
  return {
    /** The lowest and highest partition count among members that subscribe to an existing topic. */
    balance: { min: loads[0] ?? 0, max: loads.at(-1) ?? 0 },
    /** The lowest and highest partition count in the best assignment that the subscriptions allow. */
    best: best.balance,
    /** Null if the group has weights that cannot be read. */
    movesToBest: isJudged ? best.moved : null,
    /** Null without weights. The heaviest member's weight now and after `movesToBest`, and the members' mean. */
    weight:
      weights && best.load
        ? {
            heaviest: maxOf(
              shares.map(share => weightOfAll(weights, share)),
              0,
            ),
            best: best.load.heaviest,
            mean: best.load.mean,
          }
        : null,
    /**
     * The topics that `evenTopics` would even out, each with the fewest and the most partitions that a member has of
     * it.
     */
    unevenTopics: uneven,
    /** Whether `movesToBest` includes the moves that even out the `unevenTopics`. */
    evensTopics,
    /** Whether nothing needs to move, going by the numbers of partitions or by the weights, not by the traffic. */
    optimum: (!isJudged || best.moved === 0) && sizeOf(assignedTwice) === 0 && stray.length === 0,
    /** Null unless there are more members than partitions, so that even the best assignment leaves some idle. */
    surplus: best.balance.min === 0 ? surplusOf(request) : null,
    unassigned,
    ...whyUnassigned(group, unassigned),
    assignedTwice,
    /** Assigned partitions that do not exist, or belong to a topic that their member does not subscribe to. */
    stray,
    /**
     * The sets of topics whose equal partition ids are currently on the same member. In each set, `coPartitioned` lists
     * the topics that the members' option of that name keeps together.
     */
    together: topicsTogether(shares, specs).map(topics => ({
      topics,
      coPartitioned: lists.map(list => list.filter(topic => topics.includes(topic))).filter(list => list.length > 1),
    })),
  }
}

const weightOfAll = (weights: Weights, share: readonly PartitionList[]): number =>
  sumOf(share.flatMap(({ topic, partitions }) => partitions.map(id => weightOf(weights, topic, id))))

function notesOn({ state, protocol, members }: LiveGroup): string[] {
  if (state !== 'Stable' && members.length > 0)
    return [`the group is rebalancing (${state}); brokers return assignments only for a stable group`]
  // An assignment of zero bytes is normal: a stock kafkajs leader sends it to a member without partitions.
  const notes = members.flatMap(({ memberId, assignment: { problem } }) =>
    problem && problem.reason !== 'empty'
      ? `the assignment of ${memberId} cannot be read: ${describeProblem(problem)}`
      : [],
  )
  if (protocol === stockName)
    notes.push(
      'this protocol stops the whole group at each rebalance; inspect --deploy shows what this package would save',
    )
  else if (members.length > 0 && !strategies.some(each => each === protocol))
    notes.push(`the strategy ${protocol} is not supported; predictions use cooperative-sticky instead`)
  return notes
}

/**
 * Sums the lag of the partitions that have a committed offset. Returns null if any topic's offsets could not be read.
 */
function sumOfLags(lagsByTopic: ((number | null)[] | undefined)[]) {
  if (lagsByTopic.includes(undefined)) return null
  const lags = lagsByTopic.flat()
  const known = lags.filter(lag => typeof lag === 'number')
  return { records: sumOf(known), partitionsWithoutCommit: lags.length - known.length }
}
