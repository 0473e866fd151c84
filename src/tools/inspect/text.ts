import { counted, describePartitions, type PartitionsByTopic, sizeOf } from '../../report/topics'
import { printable } from '../printable'
import type { GroupReport, Lag, MemberReport, Report } from './report'
import type { Verdict } from './verdict'
import type { MemberMove, WhatIf } from './what-if'

/** Renders the report for a terminal, with control characters in names escaped. */
export function renderText({ group, whatIf }: Report): string {
  const parts = [...(group ? groupLines(group) : []), ...(whatIf ? whatIfLines(whatIf) : [])]
  return `${parts.map(printable).join('\n').trimEnd()}\n`
}

function groupLines(group: GroupReport): string[] {
  const { groupId, state, protocol, members, verdict, lag, notes } = group
  const partitions = Object.values(group.topics).reduce((sum, count) => sum + count, 0)
  const topics = Object.keys(group.topics).length
  const facts = [
    state,
    ...(protocol ? [protocol] : []),
    counted(members.length, 'member'),
    `${counted(partitions, 'partition')} in ${counted(topics, 'topic')}`,
  ]
  return [
    `Group ${groupId}: ${facts.join(', ')}`,
    '',
    ...members.flatMap(member => [...memberLines(member, verdict !== null), '']),
    ...(verdict ? verdictLines(verdict, group) : []),
    field('Lag', lagText(lag)),
    ...notes.map(note => field('Note', note)),
    '',
  ]
}

function memberLines(member: MemberReport, isStable: boolean): string[] {
  const { memberId, instanceId, clientId, host, subscription, unreadable, claimed, assigned, lag } = member
  const { topics, rackId } = subscription
  const line = (name: string, text: string) => `  ${field(name, text)}`
  const lines = [memberId, line('Client', `${clientId} at ${host.replace(/^\//, '')}`)]
  if (instanceId !== null) lines.push(line('Instance', `${instanceId}, a static member`))
  if (!isStable) return lines
  if (member.version !== null) lines.push(line('Version', member.version))
  const rack = rackId === null ? '' : ` (rack ${rackId})`
  lines.push(line('Subscribes', `${topics.join(', ') || 'nothing'}${rack}`))
  const effect = unreadable?.startsWith('extension')
    ? 'the extension is ignored'
    : 'the member is treated as owning nothing'
  if (unreadable !== null) lines.push(line('Unreadable', `${unreadable}; ${effect}`))
  lines.push(line('Assigned', countAndList(assigned)))
  if (member.handOver) lines.push(line('Hand-over', handOverTexts[member.handOver]))
  if (sizeOf(member.incoming) > 0) lines.push(line('Incoming', countAndList(member.incoming)))
  // "Before" shows the partitions that the member reported as its own in its last JoinGroup, if they differ from "Assigned".
  if (sizeOf(claimed.partitions) > 0 && countAndList(claimed.partitions) !== countAndList(assigned)) {
    const generation = claimed.generation === null ? 'no generation' : `generation ${claimed.generation}`
    lines.push(
      line(
        'Before',
        `${countAndList(claimed.partitions)}; ${generation}, ${claimed.held ? 'held' : 'released'} when it last joined`,
      ),
    )
  }
  lines.push(line('Lag', lagText(lag)))
  return lines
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
  return `${names}; ${why}. A rebalance can separate them: if the service joins them, list them in coPartitioned`
}

function verdictLines(verdict: Verdict, { members, protocol }: GroupReport): string[] {
  const { balance, best, movesToBest, optimum, unassigned, assignedTwice, stray } = verdict
  const unreadable = members.filter(member => member.unreadable !== null).map(({ memberId }) => memberId)
  return [
    field(
      'Balance',
      optimum
        ? `${range(balance)} per member, which is optimal: no other assignment is more even`
        : `${range(balance)} per member, which is not optimal: ${counted(movesToBest, 'move')} would give ${range(best)}`,
    ),
    field('Unassigned', countAndList(unassigned)),
    ...(sizeOf(assignedTwice) > 0 ? [field('Twice', countAndList(assignedTwice))] : []),
    ...stray.map(({ memberId, partitions }) =>
      field('Stray', `${memberId} has ${countAndList(partitions)}, which are not subscribed or do not exist`),
    ),
    ...verdict.together.map(each => field('Together', togetherText(each, protocol))),
    field('Unreadable', unreadable.join(', ') || 'no member'),
  ]
}

function whatIfLines({ changes, answer, members }: WhatIf): string[] {
  const { strategy, assignment, kept, moved, minimumMoves, balance, withheld, rejectedClaims } = answer
  const waiting = Object.values(withheld).reduce((sum, each) => sum + sizeOf(each), 0)
  const given = Object.values(assignment).reduce((sum, each) => sum + sizeOf(each), 0)
  const deferred = answer.handOver?.deferred ?? 0
  const all = moved + waiting + deferred
  const ids = members.map(({ memberId }) => printable(memberId))
  const width = Math.max(0, ...ids.map(id => id.length))
  const lines = [
    `What if ${changes.length === 0 ? 'the group rebalances as it is' : changes.join(', ')}? With ${strategy}:`,
    field(
      'Moves',
      `${all} of ${counted(given + waiting, 'partition')}; the minimum for the best balance is ${minimumMoves}; ${kept - deferred} stay`,
    ),
    field('Balance', `${range(balance)} per member`),
    ...(deferred > 0 ? [field('Hand-over', `${deferred} of the moves wait until the next owner is ready`)] : []),
    ...rejectedClaims.map(({ memberId, topic, reason, count: n }) =>
      field('Rejected', `${counted(n, 'claim')} of ${memberId} on ${topic}: ${reason}`),
    ),
    ...answer.missingTopics.map(topic => field('Missing', `topic ${topic}`)),
    ...answer.metadataProblems.map(({ memberId, message }) => field('Unreadable', `${memberId}: ${message}`)),
    '',
    ...members.map((member, i) => `  ${ids[i]!.padEnd(width)}  ${moveText(member)}`),
  ]
  if (members.some(({ isNew }) => isNew))
    lines.push('', 'New members have placeholder ids. Their real ids decide which of them gets which partitions.')
  if (answer.reasons) lines.push('', ...answer.reasons.map(reason => `  ${reason}`))
  return lines
}

function moveText({ before, after, gains, givesUp }: MemberMove): string {
  const change = `${sizeOf(before)} → ${sizeOf(after)}`.padEnd(9)
  const parts = [
    ...(sizeOf(givesUp) > 0 ? [`gives up ${list(givesUp)}`] : []),
    ...(sizeOf(gains) > 0 ? [`gets ${list(gains)}`] : []),
  ]
  return `${change}  ${parts.join('; ') || 'stays as it is'}`
}

const field = (name: string, text: string) => `${name.padEnd(11)} ${text}`

const range = ({ min, max }: { min: number; max: number }) =>
  min === max ? counted(max, 'partition') : `${min} to ${max} partitions`

function lagText(lag: Lag | null): string {
  if (!lag) return 'unknown'
  const { records, partitionsWithoutCommit: without } = lag
  return `${counted(records, 'record')}${without === 0 ? '' : `; ${counted(without, 'partition')} without a committed offset`}`
}

const list = (byTopic: PartitionsByTopic) =>
  describePartitions(Object.entries(byTopic).map(([topic, partitions]) => ({ topic, partitions })))

const countAndList = (partitions: PartitionsByTopic) =>
  sizeOf(partitions) === 0 ? 'none' : `${sizeOf(partitions)}: ${list(partitions)}`
