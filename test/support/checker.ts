/**
 * Checks the history of a consumer group against what any Kafka consumer should guarantee, partition by partition.
 *
 * A member reads a partition in order, alone, and commits only what it has handled. It goes back only to an offset that
 * it has sought, or to the commit when it starts to read anew. And even then nothing is repeated, unless the previous
 * reader had no chance or no duty to commit.
 */
import { countWhile } from './count-while'
import { groupBy, type History, type LogEntry, type Ownership, ownershipsOf, partitionKey, recordKey } from './history'

export const rules = {
  lost: 'acknowledged records never handled',
  twoOwners: 'handler calls beside another owner, without a lost session',
  splitUnit: 'handler calls while another member owns a co-partitioned partition',
  foreignCommit: 'commits of records that the owner had not handled',
  commitWentBack: 'commits that went back',
  repeatedAfterCommit: 'records handled again after their commit',
  repeatedWithoutCause: 'records handled again without a fault or a seek',
  skipped: 'records passed over',
  seekIgnored: 'seeks that had no effect',
  aborted: 'records of aborted transactions handled',
}

export interface Violation {
  rule: keyof typeof rules
  at: number
  /** The partition, such as "orders-3". */
  partition: string
  /** The members involved. */
  members: string[]
  detail: string
}

type Entry<Type extends LogEntry['type']> = Extract<LogEntry, { type: Type }>
type Call = History['handlings'][number] & { calledAt: number; ownership: Ownership | undefined }

/** The history of one partition, from the creation of its topic to the deletion. Lists are sorted by time. */
interface Partition {
  name: string
  acknowledged: History['acknowledged']
  /** The offsets that are known to have a record, in order. */
  offsets: number[]
  calls: Call[]
  entries: Entry<'commit' | 'reset' | 'seek'>[]
  ownerships: Ownership[]
  deletedAt: number
  /** From this time on an offset may stand for two records, so order and commits cannot be judged by offsets. */
  truncatedAt: number
  toleranceMs: number
}

/** Returns the violations, earliest first. */
export function check(history: History): Violation[] {
  const log = history.log.toSorted((a, b) => a.at - b.at)
  const restartEntries = log.filter(entry => entry.type === 'assigned' || entry.type === 'restart')
  const restarts = groupBy(restartEntries, ({ member }) => member)
  const aborted = new Set(history.aborted?.map(recordKey))
  const partitions = [...partitionsOf(history, log)]
  return partitions
    .flatMap(partition => [
      ...checkLosses(partition),
      ...checkOwners(partition),
      ...checkUnit(partition, partitions, history.coPartitioned),
      ...[...checkCommits(partition), ...checkOrder(partition, restarts, history.mayLeaveUncommitted)].filter(
        ({ at }) => at < partition.truncatedAt,
      ),
      ...partition.calls.filter(call => aborted.has(recordKey(call))).map(call => blame('aborted', call, '')),
    ])
    .sort((a, b) => a.at - b.at)
}

function* partitionsOf(history: History, log: LogEntry[]): Iterable<Partition> {
  const { toleranceMs = 0 } = history
  const allOwnerships = ownershipsOf(log)
  const allRecords = groupBy(history.acknowledged, partitionKey)
  const allCalls = groupBy(history.handlings, partitionKey)
  const withOffsets = log.filter(entry => entry.type === 'commit' || entry.type === 'reset' || entry.type === 'seek')
  const truncations = groupBy(
    log.filter(entry => entry.type === 'truncated'),
    partitionKey,
  )
  const allEntries = groupBy(withOffsets, partitionKey)
  const deletions = log.filter(entry => entry.type === 'deleted')
  for (const name of new Set([...allRecords.keys(), ...allCalls.keys(), ...allEntries.keys()])) {
    const ownerships = allOwnerships.get(name) ?? []
    const records = (allRecords.get(name) ?? []).toSorted((a, b) => a.at - b.at)
    const ofMembers = groupBy(ownerships, ({ member }) => member)
    const everyCall = (allCalls.get(name) ?? [])
      .toSorted((a, b) => a.start - b.start)
      .map(handling => {
        const { member, start, end, calledAt = start } = handling
        const own = ofMembers.get(member) ?? []
        // A call that a kill has cut off may have begun before its partition was revoked and came back.
        const killed = end === undefined ? own.find(({ expelledAt = -Infinity }) => expelledAt > start) : undefined
        const atCall = own.findLast(({ from }) => from - toleranceMs <= calledAt)
        const ownership =
          atCall && killed && atCall.expelledAt === undefined ? { ...killed, from: atCall.from } : atCall
        return { calledAt, ownership, ...handling }
      })
    for (let from = -Infinity; from < Infinity; ) {
      const deletedAt = deletions.find(({ topic, at }) => at > from && topic === records[0]?.topic)?.at ?? Infinity
      // Fetched records are still handled after the deletion, so the next topic begins with its first record.
      const until = records.find(({ at }) => at > deletedAt)?.at ?? Infinity
      const isWithin = (at: number) => at >= from && at < until
      const acknowledged = records.filter(({ at }) => isWithin(at))
      const calls = everyCall.filter(({ calledAt }) => isWithin(calledAt))
      const entries = (allEntries.get(name) ?? []).filter(({ at }) => isWithin(at))
      const offsets = [...new Set([...acknowledged, ...calls].map(({ offset }) => offset))].sort((a, b) => a - b)
      const truncatedAt = truncations.get(name)?.find(({ at }) => isWithin(at))?.at ?? Infinity
      yield { name, acknowledged, offsets, calls, entries, ownerships, deletedAt, truncatedAt, toleranceMs }
      from = until
    }
  }
}

/** The number of records before `offset`. Two offsets with the same rank differ only by a gap in the log. */
const rankIn = ({ offsets }: Partition, offset: number): number => countWhile(offsets, each => each < offset)
const isFinished = (call: Call): boolean => call.end !== undefined && !call.failed
const endOf = ({ start, end, ownership }: Call): number =>
  end ?? (ownership?.expelledAt === undefined ? Infinity : start)

/** Whether the call outlasted an expelled member's ownership. No client can prevent that: eviction can go unnoticed. */
function isZombie(call: Call, { toleranceMs }: Partition): boolean {
  const { ownership } = call
  return ownership?.expelledAt !== undefined && endOf(call) > ownership.until - toleranceMs
}

function blame(rule: Violation['rule'], call: Call, more: string, other?: Call): Violation {
  const members = other ? [call.member, other.member] : [call.member]
  const detail = `${recordKey(call)} by ${call.member}${more}`
  return { rule, at: call.start, partition: partitionKey(call), members, detail }
}

function* checkLosses({ name, acknowledged, calls, entries, deletedAt }: Partition): Iterable<Violation> {
  if (deletedAt < Infinity) return
  const finished = new Set(calls.filter(isFinished).map(({ offset }) => offset))
  const jumps = entries
    .filter(({ type }) => type !== 'commit')
    .map(({ at, offset }) => {
      const last = calls[countWhile(calls, ({ start }) => start < at) - 1]
      return { from: last ? last.offset - (last.failed ? 1 : 0) : -1, offset }
    })
  for (const record of acknowledged)
    if (
      !finished.has(record.offset) &&
      !jumps.some(({ from, offset }) => from < record.offset && record.offset < offset)
    )
      yield { rule: 'lost', at: record.at, partition: name, members: [], detail: recordKey(record) }
}

function* checkOwners(partition: Partition): Iterable<Violation> {
  let endsLast: Call | undefined
  for (const call of partition.calls) {
    const { ownership } = call
    if (isZombie(call, partition)) {
      if (call.calledAt > (ownership?.noticedAt ?? Infinity)) yield blame('twoOwners', call, ', which knows it is out')
      continue
    }
    // A call may outlast its ownership if the revoked partition has come back to the same member.
    const hasMoved = ({ member, from }: Ownership) =>
      member !== call.member && from > ownership!.from && (call.end ?? call.start) > from + partition.toleranceMs
    if (!ownership || partition.ownerships.some(hasMoved)) yield blame('twoOwners', call, ', which is not the owner')
    else if (endsLast && endOf(endsLast) > call.start)
      yield blame('twoOwners', call, ` during ${recordKey(endsLast)} by ${endsLast.member}`, endsLast)
    if (!endsLast || endOf(call) > endOf(endsLast)) endsLast = call
  }
}

/** While a member works on a partition, no other member may own that number of a co-partitioned topic. */
function* checkUnit(partition: Partition, all: Partition[], lists: History['coPartitioned'] = []): Iterable<Violation> {
  const { calls, toleranceMs, deletedAt } = partition
  const [first] = calls
  const unit =
    first && lists.find(topics => topics.includes(first.topic))?.map(topic => partitionKey({ ...first, topic }))
  for (const other of unit ? all.filter(({ name }) => unit.includes(name)) : [])
    for (const call of calls) {
      if (isZombie(call, partition) || call.start > Math.min(deletedAt, other.deletedAt)) continue
      const isMeanwhile = ({ from, until }: Ownership) =>
        from + toleranceMs < endOf(call) && call.start < until - toleranceMs
      const rival = other.ownerships.find(each => each.member !== call.member && isMeanwhile(each))
      if (rival) yield blame('splitUnit', call, `, while ${rival.member} owns ${other.name}`)
    }
}

/**
 * Each commit needs a cause: the owner has finished the record before that offset, or has sought the offset. A commit
 * may go back only if its cause is newer than that of the previous commit, and no work of an expelled member.
 */
function* checkCommits(partition: Partition): Iterable<Violation> {
  const { name, calls, entries, ownerships, toleranceMs } = partition
  const rank = (offset: number) => rankIn(partition, offset)
  const handled = calls.filter(isFinished).map(call => {
    const { member, offset, start } = call
    return { member, offset: offset + 1, start, end: endOf(call), isLate: isZombie(call, partition) }
  })
  // A seek takes effect only after the last record of the batch that its member is handling.
  const effectOf = (member: string, at: number) =>
    Math.max(at, calls.findLast(call => call.member === member && call.calledAt <= at)?.start ?? at)
  const sought = entries
    .filter(entry => entry.type === 'seek')
    .map(({ member, offset, at }) => ({ member, offset, start: effectOf(member, at), end: at, isLate: false }))
  const byStart = [...handled, ...sought].sort((a, b) => a.start - b.start)
  const causes = groupBy(byStart, ({ offset }) => String(rank(offset)))
  let previous = 0
  let previousCause: { start: number; member?: string } = { start: -Infinity }
  for (const entry of entries) {
    if (entry.type === 'reset') previous = entry.offset
    if (entry.type !== 'commit') continue
    const { at, offset } = entry
    // __consumer_offsets does not say who has sent a commit. It is then taken for the owner's.
    const owner = entry.member ?? ownerships[countWhile(ownerships, ({ from }) => from <= at) - 1]?.member
    const own = causes.get(String(rank(offset)))?.filter(each => each.member === owner && each.end <= at + toleranceMs)
    const cause = own?.find(({ start, isLate }) => start >= previousCause.start && !isLate)
    const wentBack = rank(offset) < rank(previous) && !cause
    if (wentBack || (rank(offset) > rank(previous) && !own?.length)) {
      const members = [owner ?? [], previousCause.member ?? []].flat()
      const detail = `${name} from ${previous} to ${offset}, by ${owner}`
      yield { rule: wentBack ? 'commitWentBack' : 'foreignCommit', at, partition: name, members, detail }
    }
    previous = offset
    previousCause = cause ?? previousCause
  }
}

/** Checks that each record is the one that was due: the next one, the sought one, or the one at the commit. */
function* checkOrder(
  partition: Partition,
  restarts: Map<string, Entry<'assigned' | 'restart'>[]>,
  mayLeaveUncommitted: History['mayLeaveUncommitted'],
): Iterable<Violation> {
  const { calls, entries, deletedAt, toleranceMs } = partition
  const rank = ({ offset }: Pick<Call, 'offset'>) => rankIn(partition, offset)
  const stored = entries.filter(({ type }) => type !== 'seek')
  const seeks = entries.filter(entry => entry.type === 'seek')
  const jumps = entries.filter(({ type }) => type !== 'commit')
  /** By member: its latest call, and the rank of the record that is due after it. */
  const readers = new Map<string, { last: Call; due: number }>()
  /** The reader that has last handled a record as the owner. */
  let latest: { last: Call; due: number } | undefined
  /** The rank up to which all records are finished. */
  let finished = 0

  function judge(call: Call): Violation | undefined {
    const { member, calledAt, ownership } = call
    const reader = readers.get(member)
    const since = reader?.last.calledAt ?? -Infinity
    const differs = (due: number) =>
      rank(call) === due
        ? undefined
        : blame(rank(call) < due ? 'repeatedWithoutCause' : 'skipped', call, `, not ${partition.offsets[due]}`)
    if (reader && since === calledAt) return differs(rank(reader.last) + 1)

    const ofMember = restarts.get(member) ?? []
    const mayRestart = between(ofMember, since - toleranceMs, calledAt + toleranceMs)
    const seek = between(seeks, since, calledAt).findLast(each => each.member === member)
    if (seek && rank(seek) === rank(call)) return undefined
    const hasRestarted = (at: number) => mayRestart.some(each => each.type === 'restart' && each.at > at)
    if (seek && seek.at > (ownership?.from ?? Infinity) && !hasRestarted(seek.at))
      return blame('seekIgnored', call, `, which has sought ${seek.offset}`)

    let startedAt = ownership?.from ?? calledAt
    if (reader && reader.last.ownership === ownership) {
      if (rank(call) === reader.due || calledAt > deletedAt) return undefined
      if (!reader.last.failed && mayRestart.length === 0) return differs(reader.due)
      startedAt = reader.last.failed ? since : mayRestart[0]!.at
    }

    // The member has started to read anew, and has looked up the commit at some time since `startedAt`.
    const atStart = stored[countWhile(stored, ({ at }) => at < startedAt - toleranceMs) - 1]?.offset ?? 0
    const offsets = [atStart, ...between(stored, startedAt - toleranceMs, calledAt).map(({ offset }) => offset)]
    const committed = Math.min(...offsets)
    if (call.offset < committed && calledAt < deletedAt)
      return blame('repeatedAfterCommit', call, `, committed ${committed}`)
    if (rank(call) > finished && !between(jumps, -Infinity, calledAt).some(jump => rank(jump) >= rank(call)))
      return differs(finished)
    // A killed member may not have reported its last commit, so the reader may also start where that member had got to.
    const furthest = Math.max(latest?.due ?? 0, rank({ offset: Math.max(...offsets) }))
    if (rank(call) > furthest && calledAt < deletedAt) return differs(furthest)
    if (!latest || rank(call) >= latest.due || isZombie(call, partition) || calledAt > deletedAt) return undefined
    const { last } = latest
    const { expelledAt, cannotCommit } = last.ownership ?? {}
    if (expelledAt !== undefined || cannotCommit || mayLeaveUncommitted?.(last.member)) return undefined
    if (between(jumps, last.calledAt, calledAt).some(jump => rank(jump) <= rank(call))) return undefined
    return blame('repeatedWithoutCause', call, `, although ${last.member} had got to ${last.offset}`, last)
  }

  for (const call of calls) {
    const violation = judge(call)
    if (violation) yield violation
    const before = readers.get(call.member)
    const followsFailure = before?.last.calledAt === call.calledAt && before.last.failed
    const due = isFinished(call) ? rank(call) + 1 : followsFailure ? before.due : rank(call)
    readers.set(call.member, { last: call, due })
    // A zombie's call takes the place of its own earlier calls only: the new owner has not gone by it.
    if (!isZombie(call, partition) || latest?.last.ownership === call.ownership) latest = { last: call, due }
    finished = Math.max(finished, due)
  }
}

const between = <T extends { at: number }>(entries: T[], from: number, to: number): T[] =>
  entries.slice(
    countWhile(entries, ({ at }) => at < from),
    countWhile(entries, ({ at }) => at <= to),
  )
