/** Checks the history of a consumer group against what any Kafka consumer should guarantee, whichever client it uses. */
import { type Handling, partitionKey, type RecordAt, recordKey } from '../ledger'
import type { Commit, LogEntry } from './offsets-log'

/** All times are milliseconds of the clock `now` in wait.ts. */
export interface History {
  /** From the producer: the records that the group has to handle. */
  acknowledged: (RecordAt & { at: number })[]
  /** From the handlers. `end` is missing if the process was killed during the call. */
  handlings: Handling[]
  /** From the brokers: the group's records in __consumer_offsets, in their order. */
  log: LogEntry[]
}

export const rules = {
  lost: 'acknowledged records never handled',
  twoOwners: 'handler calls beside another owner, without a lost session',
  foreignCommit: 'commits of records that the owner had not handled',
  commitWentBack: 'commits that went back',
  repeatedAfterCommit: 'records handled again after their commit',
}

export interface Violation {
  rule: keyof typeof rules
  at: number
  detail: string
}

/** Allowance for comparing a broker's timestamp (wall clock) with a handler's (monotonic clock). */
const clockToleranceMs = 100

/** The time from a partition's assignment to a member until its assignment to another, or to a new member id. */
interface Ownership {
  member: string
  memberId: string
  from: number
  until: number
  /** The member id was no longer in the group at `until`, so the member may not have known of the change. */
  sessionLost: boolean
}

type OwnedCommit = Commit & { owner: string | undefined }

export function check({ acknowledged, handlings, log }: History): Violation[] {
  const finished = handlings.filter(({ end }) => end !== undefined)
  const finishedByRecord = groupBy(finished, recordKey)
  const lost = acknowledged
    .filter(record => !finishedByRecord.has(recordKey(record)))
    .map((record): Violation => ({ rule: 'lost', at: record.at, detail: recordKey(record) }))
  const byPartition = groupBy(handlings, partitionKey)
  const committed = log.filter(entry => entry.type === 'commit').map(partitionKey)
  const others = [...new Set([...byPartition.keys(), ...committed])].flatMap(partition => {
    const { ownerships, commits } = replay(log, partition)
    const calls = (byPartition.get(partition) ?? [])
      .filter(call => !isPastLostSession(call, ownerships))
      .sort((a, b) => a.start - b.start)
    return [
      ...checkOwners(calls, ownerships),
      ...checkCommits(commits, finishedByRecord),
      ...checkRepeats(calls, commits),
    ]
  })
  return [...lost, ...others].sort((a, b) => a.at - b.at)
}

/** Reads from the log which member owned the partition at what time, and which member owned it at each commit. */
function replay(log: LogEntry[], partition: string): { ownerships: Ownership[]; commits: OwnedCommit[] } {
  const ownerships: Ownership[] = []
  const commits: OwnedCommit[] = []
  for (const entry of log) {
    const current = ownerships.at(-1)
    if (entry.type === 'commit') {
      if (partitionKey(entry) === partition) commits.push({ ...entry, owner: current?.member })
      continue
    }
    // A partition that is assigned to nobody is being revoked: its owner may still finish and commit.
    const next = entry.members.find(({ partitions }) => partitions.includes(partition))
    if (!next || next.memberId === current?.memberId) continue
    if (current) {
      current.until = entry.at
      current.sessionLost = !entry.members.some(({ memberId }) => memberId === current.memberId)
    }
    const { member, memberId } = next
    ownerships.push({ member, memberId, from: entry.at, until: Infinity, sessionLost: false })
  }
  return { ownerships, commits }
}

const endOf = (call: Handling): number => call.end ?? call.start
const describe = (call: Handling): string => `${recordKey(call)} by ${call.member}`

/** Returns the latest ownership that the member making this handler call had received by the start of the call. */
const ownershipOf = (call: Handling, ownerships: Ownership[]): Ownership | undefined =>
  ownerships.findLast(({ member, from }) => member === call.member && from - clockToleranceMs <= call.start)

function isPastLostSession(call: Handling, ownerships: Ownership[]): boolean {
  const ownership = ownershipOf(call, ownerships)
  return ownership?.sessionLost === true && endOf(call) > ownership.until - clockToleranceMs
}

function* checkOwners(calls: Handling[], ownerships: Ownership[]): Iterable<Violation> {
  let endsLast: Handling | undefined
  for (const call of calls) {
    const ownership = ownershipOf(call, ownerships)
    if (!ownership || endOf(call) > ownership.until + clockToleranceMs)
      yield { rule: 'twoOwners', at: call.start, detail: `${describe(call)}, which is not the owner` }
    else if (endsLast && endOf(endsLast) > call.start)
      yield { rule: 'twoOwners', at: call.start, detail: `${describe(call)} during ${describe(endsLast)}` }
    if (!endsLast || endOf(call) > endOf(endsLast)) endsLast = call
  }
}

/**
 * The log does not say who sent a commit. A commit that advances the offset counts as another member's (`foreignCommit`)
 * if the partition's owner had not handled the record just before the committed offset.
 */
function* checkCommits(commits: OwnedCommit[], finishedByRecord: Map<string, Handling[]>): Iterable<Violation> {
  let previous = 0
  for (const commit of commits) {
    const { at, offset, owner } = commit
    const detail = `${partitionKey(commit)} from ${previous} to ${offset}, owned by ${owner}`
    const calls = finishedByRecord.get(recordKey({ ...commit, offset: offset - 1 })) ?? []
    const isHandled = calls.some(call => call.member === owner && endOf(call) <= at + clockToleranceMs)
    if (offset < previous) yield { rule: 'commitWentBack', at, detail }
    if (offset > previous && !isHandled) yield { rule: 'foreignCommit', at, detail }
    previous = offset
  }
}

function* checkRepeats(calls: Handling[], commits: Commit[]): Iterable<Violation> {
  let committed = 0
  let next = 0
  for (const call of calls) {
    while (next < commits.length && commits[next]!.at + clockToleranceMs < call.start)
      committed = commits[next++]!.offset
    if (call.offset < committed)
      yield { rule: 'repeatedAfterCommit', at: call.start, detail: `${describe(call)}, committed ${committed}` }
  }
}

export function groupBy<T>(items: T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>()
  for (const item of items) {
    const key = keyOf(item)
    if (!groups.has(key)) groups.set(key, [])
    groups.get(key)!.push(item)
  }
  return groups
}

/** Why the members do not share the partitions evenly, each partition assigned once; undefined if they do. */
export function imbalance(partitions: string[], assignments: string[][]): string | undefined {
  for (const partition of partitions) {
    const owners = assignments.filter(assignment => assignment.includes(partition)).length
    if (owners !== 1) return `${partition} has ${owners} owners`
  }
  const sizes = assignments.map(assignment => assignment.filter(partition => partitions.includes(partition)).length)
  return Math.max(...sizes) - Math.min(...sizes) > 1 ? `the members have ${sizes.join(', ')} partitions` : undefined
}
