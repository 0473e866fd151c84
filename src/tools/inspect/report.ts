import { describeProblem } from '../../protocol'
import { stockName } from '../../report/rebalance-report'
import { partitionsByTopic } from '../../report/topics'
import type { LiveGroup, LiveMember, LiveTopic } from '../cluster/group'
import { strategies } from '../kafka-sticky'
import type { PartitionsByTopic } from '../plan/plan-request'
import { type Verdict, verdictOn } from './verdict'
import type { WhatIf } from './what-if'

/** The result of `inspect`, as `--format json` prints it. The text format is rendered from it too. */
export interface Report {
  /** Null with `--replay`, which reads no live group. */
  readonly group: GroupReport | null
  readonly whatIf: WhatIf | null
}

export interface GroupReport extends Pick<LiveGroup, 'groupId' | 'state' | 'protocol' | 'notes'> {
  /** Partition counts; 0 for a topic that does not exist. */
  readonly topics: Readonly<Record<string, number>>
  readonly members: readonly MemberReport[]
  /** Null while the group rebalances, and for an empty group. */
  readonly verdict: Verdict | null
  /** The total lag over all topics, or null if offsets could not be read. */
  readonly lag: Lag | null
}

export interface MemberReport extends Pick<LiveMember, 'memberId' | 'clientId' | 'host' | 'instanceId'> {
  readonly subscription: { readonly topics: readonly string[]; readonly rackId: string | null }
  /** Why the member's metadata could not be decoded, or null. */
  readonly unreadable: string | null
  /** The member's claims at its last join. `held` is true if it kept consuming them during the rebalance. */
  readonly claimed: {
    readonly partitions: PartitionsByTopic
    readonly generation: number | null
    readonly held: boolean
  }
  readonly assigned: PartitionsByTopic
  readonly lag: Lag | null
}

export interface Lag {
  /** The number of records between the committed offsets and the end offsets. */
  readonly records: number
  /** Partitions for which the group has committed nothing; they are not in `records`. */
  readonly partitionsWithoutCommit: number
}

export function reportOn(group: LiveGroup): GroupReport {
  const { groupId, state, protocol, topics } = group
  // Brokers return subscriptions and assignments only for a stable group.
  const isStable = state === 'Stable'
  const verdict = isStable ? verdictOn(group) : null
  const notes = [...group.notes, ...notesOn(group, isStable)]
  if (protocol === 'cooperative-sticky' && Object.keys(verdict?.unassigned ?? {}).length > 0) {
    notes.push('moving partitions are unassigned between the two rounds of a cooperative rebalance: try again')
  }
  return {
    groupId,
    state,
    protocol,
    topics: Object.fromEntries(topics.map(({ topic, partitions }) => [topic, partitions])),
    members: group.members.map(member => memberReport(member, group, isStable)),
    verdict,
    lag: sumOfLags(topics.filter(({ partitions }) => partitions > 0).map(({ lag }) => lag)),
    notes,
  }
}

function memberReport(member: LiveMember, { topics }: LiveGroup, isStable: boolean): MemberReport {
  const { memberId, clientId, instanceId, host, subscription, claims, assignment } = member
  const held = claims.owned.length > 0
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
    // Empty bytes are normal: a stock kafkajs leader sends them to a member without partitions.
    if (problem && problem.reason !== 'empty')
      notes.push(`the assignment of ${memberId} cannot be read: ${describeProblem(problem)}`)
  }
  if (protocol === stockName)
    notes.push('stock kafkajs stops the whole group at each rebalance; predictions assume this package instead')
  else if (members.length > 0 && !(strategies as readonly string[]).includes(protocol))
    notes.push(`the strategy ${protocol} is not supported; predictions use cooperative-sticky instead`)
  if (members.some(({ subscription }) => subscription.rackId)) {
    notes.push('members have racks, but predictions ignore them because replica racks are not read')
  }
  return notes
}

/** Sums lags that are given by topic and partition. Null if the offsets of any topic could not be read. */
function sumOfLags(lagsByTopic: readonly LiveTopic['lag'][]): Lag | null {
  if (lagsByTopic.includes(null)) return null
  const lags = lagsByTopic.flat()
  const known = lags.filter(lag => lag !== null)
  return { records: known.reduce((sum, lag) => sum + lag, 0), partitionsWithoutCommit: lags.length - known.length }
}
