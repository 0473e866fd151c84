/** Checks the history of a consumer group against what any Kafka consumer should guarantee, whichever client it uses. */
import { type Handling, partitionKey, type RecordAt, recordKey } from '../ledger'
import type { Commit, LogEntry } from './offsets-log'

/** What happened to one consumer group during a chaos run. All times are milliseconds of the clock `now()` in ../wait.ts. */
export interface History {
  /** The records that the brokers have acknowledged to the producer. The group has to handle every one of them. */
  acknowledged: (RecordAt & { at: number })[]
  /** The handler calls that the members have reported. A call has no `end` if its process was killed during the call. */
  handlings: Handling[]
  /** The group's commits and assignments, in the order in which the coordinator has stored them in __consumer_offsets. */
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

/** The error allowed when a broker's time (wall clock) is compared with a handler's time (monotonic clock). */
const clockToleranceMs = 100

/** The period from a partition's assignment to one member id until its assignment to another (maybe the restarted client's). */
interface Ownership {
  member: string
  memberId: string
  from: number
  until: number
  /** Whether the owner's member id had left the group by `until`. If so, the owner may not have known that the partition moved. */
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

/** Returns the periods of ownership of `partition`, and its commits, each with the member that owned the partition then. */
function replay(log: LogEntry[], partition: string): { ownerships: Ownership[]; commits: OwnedCommit[] } {
  const ownerships: Ownership[] = []
  const commits: OwnedCommit[] = []
  for (const entry of log) {
    const current = ownerships.at(-1)
    if (entry.type === 'commit') {
      if (partitionKey(entry) === partition) commits.push({ ...entry, owner: current?.member })
      continue
    }
    // An assignment that gives the partition to nobody does not end the current ownership: the partition is being revoked,
    // and its owner may still finish a handler call and commit.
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

/** Finds the period of ownership that a handler call belongs to: its member's latest one that began before the call. */
const ownershipOf = (call: Handling, ownerships: Ownership[]): Ownership | undefined =>
  ownerships.findLast(({ member, from }) => member === call.member && from - clockToleranceMs <= call.start)

/** Whether the call ended after an evicted member's partition had moved. Such calls are excused: eviction can go unnoticed. */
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
 * Finds commits that move the offset back, and commits by a member that was not the owner (`foreignCommit`).
 * __consumer_offsets does not say who sent a commit, so the sender is inferred: a commit that advances the offset to 8 counts
 * as foreign if the partition's owner had not handled record 7 by then.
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

/** Checks that each partition has one owner, and that partition counts differ by at most one. Returns the problem, if any. */
export function imbalance(partitions: string[], assignments: string[][]): string | undefined {
  for (const partition of partitions) {
    const owners = assignments.filter(assignment => assignment.includes(partition)).length
    if (owners !== 1) return `${partition} has ${owners} owners`
  }
  const sizes = assignments.map(assignment => assignment.filter(partition => partitions.includes(partition)).length)
  return Math.max(...sizes) - Math.min(...sizes) > 1 ? `the members have ${sizes.join(', ')} partitions` : undefined
}
