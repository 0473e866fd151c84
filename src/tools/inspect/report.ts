import { canonicalPartitions, describeProblem } from '../../protocol'
import { stockName } from '../../report/rebalance-report'
import { type PartitionsByTopic, partitionsByTopic } from '../../report/topics'
import type { LiveGroup, LiveMember, LiveTopic } from '../cluster/live-group'
import { strategies } from '../strategies'
import { type Verdict, verdictOn } from './verdict'
import type { WhatIf } from './what-if'

/** The result of the `inspect` command. `--format json` prints this object, and text.ts renders it for `--format text`. */
export interface Report {
  /** The current state of the group. Null with `--replay`, which reads a saved request instead of a live group. */
  readonly group: GroupReport | null
  /** The predicted rebalance. Null if no flag, such as `--add`, asked for a prediction. */
  readonly whatIf: WhatIf | null
}

export interface GroupReport extends Pick<LiveGroup, 'groupId' | 'state' | 'protocol' | 'notes'> {
  /** The partition count of each topic of the group, by topic name. It is 0 for a topic that does not exist. */
  readonly topics: Readonly<Record<string, number>>
  readonly members: readonly MemberReport[]
  /** Whether the assignment is complete and balanced. Null if the group is rebalancing or has no members. */
  readonly verdict: Verdict | null
  /** The total lag over all topics, or null if offsets could not be read. */
  readonly lag: Lag | null
}

export interface MemberReport extends Pick<LiveMember, 'memberId' | 'clientId' | 'host' | 'instanceId'> {
  readonly subscription: { readonly topics: readonly string[]; readonly rackId: string | null }
  /** Why the bytes that the member sent in JoinGroup could not be decoded, or null if they could. */
  readonly unreadable: string | null
  /**
   * The partitions that the member claimed in its last JoinGroup. `held` is true if the member kept consuming them
   * during the rebalance (cooperative), and false if it had released them first (eager).
   */
  readonly claimed: {
    readonly partitions: PartitionsByTopic
    readonly generation: number | null
    readonly held: boolean
  }
  readonly assigned: PartitionsByTopic
  /** The version of the member's application, if it runs this package and has one. */
  readonly version: string | null
  /** The member's part in a hand-over, as of the last rebalance. */
  readonly handOver: 'waiting' | 'warming-up' | 'leaving' | null
  /** The partitions that are on their way to the member. */
  readonly incoming: PartitionsByTopic
  readonly lag: Lag | null
}

export interface Lag {
  /** The number of records that are still to be consumed: end offset minus committed offset, summed over the partitions. */
  readonly records: number
  /** The number of partitions for which the group has committed no offset. Their records are not counted in `records`. */
  readonly partitionsWithoutCommit: number
}

export function reportOn(group: LiveGroup): GroupReport {
  const { groupId, state, protocol, topics } = group
  // Brokers return subscriptions and assignments only for a stable group, so the assignment is judged only in that state.
  const isStable = state === 'Stable'
  const verdict = isStable ? verdictOn(group) : null
  const notes = [...group.notes, ...notesOn(group, isStable)]
  const members = group.members.map(member => memberReport(member, group, isStable))
  if (members.some(({ handOver }) => handOver)) notes.push('a hand-over is under way, so the balance is not final')
  if (protocol === 'cooperative-sticky' && Object.keys(verdict?.unassigned ?? {}).length > 0) {
    notes.push('moving partitions are unassigned between the two rounds of a cooperative rebalance: try again')
  }
  return {
    groupId,
    state,
    protocol,
    topics: Object.fromEntries(topics.map(({ topic, partitions }) => [topic, partitions])),
    members,
    verdict,
    lag: sumOfLags(topics.filter(({ partitions }) => partitions > 0).map(({ lag }) => lag)),
    notes,
  }
}

function memberReport(member: LiveMember, { topics }: LiveGroup, isStable: boolean): MemberReport {
  const { memberId, clientId, instanceId, host, subscription, claims, assignment } = member
  const held = claims.owned.length > 0
  const { waiting, incoming = [] } = assignment.extension ?? {}
  const lagByTopic = new Map(topics.map(({ topic, lag }) => [topic, lag]))
  const lags = assignment.partitions.map(({ topic, partitions }) => {
    const lag = lagByTopic.get(topic)
    return lag ? partitions.map(partition => lag[partition] ?? null) : null
  })
  return {
    memberId,
    clientId,
    host,
    instanceId,
    subscription: { topics: [...new Set(subscription.topics)].sort(), rackId: subscription.rackId || null },
    unreadable: isStable && claims.problem ? describeProblem(claims.problem) : null,
    claimed: {
      partitions: partitionsByTopic(held ? claims.owned : claims.released),
      generation: claims.generation,
      held,
    },
    assigned: partitionsByTopic(assignment.partitions),
    version: claims.version ?? null,
    handOver: claims.leaving ? 'leaving' : incoming.length > 0 ? 'warming-up' : waiting ? 'waiting' : null,
    incoming: partitionsByTopic(canonicalPartitions(incoming)),
    lag: sumOfLags(lags),
  }
}

function notesOn({ state, protocol, members }: LiveGroup, isStable: boolean): string[] {
  if (!isStable && members.length > 0) {
    return [`the group is rebalancing (${state}); brokers return assignments only for a stable group`]
  }
  const notes: string[] = []
  for (const { memberId, assignment } of members) {
    const { problem } = assignment
    // An assignment of zero bytes is normal: a stock kafkajs leader sends it to a member without partitions.
    if (problem && problem.reason !== 'empty')
      notes.push(`the assignment of ${memberId} cannot be read: ${describeProblem(problem)}`)
  }
  if (protocol === stockName)
    notes.push('stock kafkajs stops the whole group at each rebalance; predictions assume this package instead')
  else if (members.length > 0 && !(strategies as readonly string[]).includes(protocol))
    notes.push(`the strategy ${protocol} is not supported; predictions use cooperative-sticky instead`)
  return notes
}

/** Adds up the lag of all partitions. Returns null if the offsets of any topic could not be read. */
function sumOfLags(lagsByTopic: readonly LiveTopic['lag'][]): Lag | null {
  if (lagsByTopic.includes(null)) return null
  const lags = lagsByTopic.flat()
  const known = lags.filter(lag => lag !== null)
  return { records: known.reduce((sum, lag) => sum + lag, 0), partitionsWithoutCommit: lags.length - known.length }
}
