import { type PartitionsByTopic, sizeOf } from '../../planner/partition-lists'
import { counted, describePartitions, rounded } from '../../report/wording'
import { maxOf, sumOf } from '../../support/lists'
import { printable } from '../../support/printable'
import { unreadReason } from '../kafkajs-round-robin'
import { deployLines } from './deploy-text'
import { literal } from './load'
import { loadLines } from './load-text'
import type { GroupReport, MemberReport, Report, Verdict } from './report'
import type { Surplus } from './surplus'
import type { WhatIf } from './what-if'

/** Renders the report for a terminal, with control characters in names escaped. */
export function renderText({ group, load, whatIf, deploy }: Report): string {
  const parts = [
    group && groupLines(group),
    load && loadLines(load, group!),
    whatIf && whatIfLines(whatIf),
    deploy && deployLines(deploy),
  ].flatMap(lines => (lines ? [...lines, ''] : []))
  return `${parts.map(printable).join('\n').trimEnd()}\n`
}

/**
 * Formats labelled fields, one line each. A field whose value is a list gets one line per item. An empty field is
 * omitted.
 */
const fields = (all: Record<string, string | readonly string[] | false | null>, indent = ''): string[] =>
  Object.entries(all).flatMap(([name, texts]) =>
    [texts || []].flat().map(text => `${indent}${name.padEnd(11)} ${text}`),
  )

function groupLines(group: GroupReport): string[] {
  const { groupId, state, protocol, members, verdict, lag, notes } = group
  const counts = Object.values(group.topics)
  const partitions = sumOf(counts)
  const size = `${counted(partitions, 'partition')} in ${counted(counts.length, 'topic')}`
  return [
    `Group ${groupId}: ${[state, protocol, counted(members.length, 'member'), size].filter(Boolean).join(', ')}`,
    '',
    ...members.flatMap(member => [member.memberId, ...fields(memberFields(member, group), '  '), '']),
    ...fields({
      ...(verdict && verdictFields(verdict, group)),
      Lag: lagText(lag),
      Behind: group.behind.map(behindText),
      Note: notes,
    }),
  ]
}

function memberFields(member: MemberReport, { verdict, isMeasured }: GroupReport) {
  const { instanceId, clientId, host, subscription, unreadable, claimed, assigned, handOver, incoming } = member
  const { topics, rackId } = subscription
  const identity = {
    Client: `${clientId} at ${host.replace(/^\//, '')}`,
    Instance: instanceId && `${instanceId}, a static member`,
  }
  if (!verdict) return identity
  const effect = unreadable?.startsWith('extension')
    ? 'the extension is ignored'
    : 'the member is treated as owning nothing'
  const before = countAndList(claimed.partitions)
  const generation = claimed.generation === null ? 'no generation' : `generation ${claimed.generation}`
  const hasChanged = sizeOf(claimed.partitions) > 0 && before !== countAndList(assigned)
  return {
    ...identity,
    Version: member.version,
    Subscribes: `${topics.join(', ') || 'nothing'}${rackId ? ` (rack ${rackId})` : ''}`,
    Unreadable: unreadable && `${unreadable}; ${effect}`,
    Assigned: countAndList(assigned),
    Load:
      member.workers === null
        ? member.load !== null && `${rounded(member.load)}, by ${isMeasured ? 'measured ' : ''}weights`
        : `${Math.round(100 * member.workers)}% of a worker, as measured by the last rebalance`,
    'Hand-over': handOver && handOverTexts[handOver],
    Incoming: sizeOf(incoming) > 0 && countAndList(incoming),
    Before: hasChanged && `${before}; ${generation}, ${claimed.held ? 'held' : 'released'} when it last joined`,
    Lag: lagText(member.lag),
  }
}

const handOverTexts = {
  waiting: 'waits for a member of another version to stop',
  'warming-up': 'warms up, while the owner of its next partitions consumes them',
  leaving: 'is leaving, and consumes until a successor is ready',
}

function togetherText({ topics, coPartitioned }: Verdict['together'][number], protocol: string): string {
  const names = topics.join(', ')
  if (protocol === 'range') return `${names}; range keeps them so`
  if (coPartitioned[0]?.length === topics.length) return `${names}; coPartitioned keeps them so`
  const only = coPartitioned.map(list => `[${list.join(', ')}]`).join(' and ')
  const why = only ? `coPartitioned has only ${only}` : 'by chance'
  return `${names}; ${why}. A rebalance can separate them: if your application joins them, list them in coPartitioned`
}

function judgementOf({ best, movesToBest, weight, unevenTopics, evensTopics, optimum, surplus }: Verdict): string {
  if (movesToBest === null) return 'which cannot be judged: the group has weights that cannot be read'
  const moves = counted(movesToBest, 'move')
  if (weight)
    return movesToBest === 0
      ? 'which is balanced by the group’s weights'
      : `which is not balanced by the group’s weights: ${moves} would leave the heaviest member with ${rounded(weight.best)}`
  if (!optimum)
    return `which is not optimal: ${moves} would give ${range(best)}${evensTopics ? ' and even topics' : ''}`
  if (surplus) return 'which is as even as it can be, but there are more members than partitions'
  return `which is balanced in ${unevenTopics.length > 0 ? 'the total ' : ''}number of partitions; --load compares their traffic`
}

const weightText = ({ heaviest, mean }: { heaviest: number; mean: number }) =>
  `the heaviest member has ${rounded(heaviest)}, and the mean is ${rounded(mean)}`

const noMeasuredWeights = ({ unmeasured }: GroupReport) =>
  `no weights${unmeasured.length > 0 ? '' : ', as no rebalance has found a partition that stands out'}`

const behindText = ({ topic, partition, records, memberId }: GroupReport['behind'][number]) =>
  `${topic}-${partition}: ${counted(records, 'record')}${memberId === null ? '' : `, on ${memberId}`}`

function verdictFields(verdict: Verdict, group: GroupReport) {
  const { members, protocol, weights, isMeasured } = group
  const { balance, unevenTopics, unassigned, assignedTwice, stray, weight } = verdict
  return {
    Balance: `${range(balance)} per member, ${judgementOf(verdict)}`,
    Weights: weight && weightText(weight),
    Measured: isMeasured && weights !== 'unknown' && (weights ? literal(weights) : noMeasuredWeights(group)),
    Idle: surplusText(verdict.surplus),
    Uneven: unevenTopics.map(shares => `topic ${shares.topic}: ${range(shares)} per member`),
    Unassigned: countAndList(unassigned),
    Twice: sizeOf(assignedTwice) > 0 && countAndList(assignedTwice),
    Stray: stray.map(
      ({ memberId, partitions }) =>
        `${memberId} has ${countAndList(partitions)}, which are not subscribed or do not exist`,
    ),
    Together: verdict.together.map(each => togetherText(each, protocol)),
    Unreadable: members.flatMap(({ memberId, unreadable }) => (unreadable ? memberId : [])).join(', ') || 'no member',
  }
}

function surplusText(surplus: Surplus | null): string | null {
  if (!surplus) return null
  const { idle, members, topics, coPartitioned } = surplus
  const where = `${topics.join(', ')}${coPartitioned ? ', where co-partitioned topics count as one' : ''}`
  return `at least ${idle} of ${counted(members, 'member')}: there are more members than partitions of ${where}`
}

function whatIfLines({ changes, answer, unread, evening, added, surplus, members }: WhatIf): string[] {
  const minimumMoves = Math.max(0, answer.minimumMoves - added)
  const { strategy, kept, moved, balance, withheld, rejectedClaims } = answer
  const waiting = sumOf(Object.values(withheld).map(sizeOf))
  const deferred = answer.handOver?.deferred ?? 0
  const moves = `${moved + waiting + deferred - added} of ${counted(kept + moved + waiting, 'partition')}`
  const minimum = evening > 0 ? `${minimumMoves - evening}, and even topics take ${evening} more` : minimumMoves
  const ids = members.map(({ memberId }) => printable(memberId))
  const width = maxOf(
    ids.map(id => id.length),
    0,
  )
  const lines = [
    `What if ${changes.join(', ') || 'the group rebalances as it is'}? With ${strategy}:`,
    ...fields({
      Moves: `${moves}; ${answer.load ? `the weights call for ${minimumMoves}` : `the minimum for the best balance is ${minimum}`}; ${kept - deferred} stay`,
      New: added > 0 && `${counted(added, 'partition')} with a first owner, which is no move`,
      Unread: unread > 0 && `${counted(unread, 'partition')}: ${unreadReason}`,
      Balance: `${range(balance)} per member`,
      Weights: answer.load ? weightText(answer.load) : null,
      Idle: surplusText(surplus),
      'Hand-over': deferred > 0 && `${deferred} of the moves wait until the next owner is ready`,
      Rejected: rejectedClaims.map(
        ({ memberId, topic, reason, count }) => `${counted(count, 'claim')} of ${memberId} on ${topic}: ${reason}`,
      ),
      Missing: answer.missingTopics.map(topic => `topic ${topic}`),
      Unreadable: answer.metadataProblems.map(({ memberId, message }) => `${memberId}: ${message}`),
    }),
    '',
    ...members.map((member, i) => `  ${ids[i]!.padEnd(width)}  ${moveText(member)}`),
  ]
  if (members.some(({ isNew }) => isNew))
    lines.push('', 'New members have placeholder ids. Their real ids decide which of them gets which partitions.')
  return answer.reasons ? [...lines, '', ...answer.reasons.map(reason => `  ${reason}`)] : lines
}

function moveText({ before, after, gains, givesUp }: WhatIf['members'][number]): string {
  const change = `${sizeOf(before)} → ${sizeOf(after)}`.padEnd(9)
  const parts = Object.entries({ 'gives up': givesUp, gets: gains }).filter(([, all]) => sizeOf(all) > 0)
  return `${change}  ${parts.map(([verb, all]) => `${verb} ${describePartitions(all)}`).join('; ') || 'stays as it is'}`
}

const range = ({ min, max }: { min: number; max: number }) =>
  min === max ? counted(max, 'partition') : `${min} to ${max} partitions`

function lagText(lag: GroupReport['lag']): string {
  if (!lag) return 'unknown'
  const { records, partitionsWithoutCommit: without } = lag
  if (without === 0) return counted(records, 'record')
  const others = records > 0 ? `; ${counted(records, 'record')} in the others` : ''
  return `unknown in ${counted(without, 'partition')} without a committed offset${others}`
}

const countAndList = (partitions: PartitionsByTopic) =>
  sizeOf(partitions) === 0 ? 'none' : `${sizeOf(partitions)}: ${describePartitions(partitions)}`
