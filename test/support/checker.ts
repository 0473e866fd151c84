/**
 * Checks the history of a consumer group against what any Kafka consumer should guarantee, partition by partition.
 *
 * A member reads a partition in order, alone, and commits only what it has handled. It goes back only to an offset that
 * it has sought, or to the commit when it starts to read anew. And even then nothing is repeated, unless the previous
 * reader had no chance or no duty to commit. excuses.ts has the reason for each exception.
 */
import { countWhile } from './count-while'
import type { Excuse } from './excuses'
import { groupBy, type History, type LogEntry, type Ownership, ownershipsOf, partitionKey, recordKey } from './history'
import { Places } from './places'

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
  /** The members involved, first the one at fault. */
  members: string[]
  detail: string
}

type Entry<Type extends LogEntry['type']> = Extract<LogEntry, { type: Type }>
type Placed<T> = T & { place: number }
type Call = Placed<History['handlings'][number]> & { calledAt: number; ownership: Ownership | undefined }

/** The history of one partition, from the creation of its topic to the deletion. Lists are sorted by time. */
interface Partition {
  name: string
  acknowledged: Placed<History['acknowledged'][number]>[]
  /** The places that are known to have a record, in order; and those whose record no truncation has removed. */
  places: number[]
  lasting: number[]
  calls: Call[]
  entries: Placed<Entry<'commit' | 'reset' | 'seek'>>[]
  blindStarts: BlindStart[]
  ownerships: Ownership[]
  deletedAt: number
  toleranceMs: number
  /** Counts a use of the excuse if it `applies`, and returns whether it does. */
  excuse(name: Excuse, applies: unknown): boolean
}

/** From `at`, when it gets an offset that a truncation has cut off, a member is blind `until` it reads at `place`. */
type BlindStart = Placed<{ member: string; at: number; until: number }>

/** Returns the violations, earliest first. `onExcuse` is called for each one that an excuse has let pass. */
export function check(history: History, onExcuse: (name: Excuse) => void = () => {}): Violation[] {
  const excuse = (name: Excuse, applies: unknown) => {
    if (applies) onExcuse(name)
    return Boolean(applies)
  }
  const log = history.log.toSorted((a, b) => a.at - b.at)
  const restartEntries = log.filter(entry => entry.type === 'assigned' || entry.type === 'restart')
  const restarts = groupBy(restartEntries, ({ member }) => member)
  const aborted = new Set(history.aborted?.map(recordKey))
  const partitions = [...partitionsOf(history, log, excuse)]
  return partitions
    .flatMap(partition => [
      ...checkLosses(partition),
      ...checkOwners(partition),
      ...checkUnit(partition, partitions, history.coPartitioned),
      ...[...checkCommits(partition, history), ...checkOrder(partition, restarts, history)].filter(
        ({ at, members }) => {
          const isBlind = (start: BlindStart) => members.includes(start.member) && start.at <= at && at <= start.until
          return !excuse('unseen truncation', partition.blindStarts.some(isBlind))
        },
      ),
      ...partition.calls.filter(call => aborted.has(recordKey(call))).map(call => blame('aborted', call, '')),
    ])
    .sort((a, b) => a.at - b.at)
}

function* partitionsOf(history: History, log: LogEntry[], excuse: Partition['excuse']): Iterable<Partition> {
  const { toleranceMs = 0 } = history
  const allOwnerships = ownershipsOf(log)
  const allRecords = groupBy(history.acknowledged, partitionKey)
  const allCalls = groupBy(history.handlings, partitionKey)
  const withOffsets = log.filter(entry => 'offset' in entry)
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
        const atCall = own.findLast(({ from }) => from - toleranceMs <= calledAt)
        // A call may have begun before its partition was revoked and came back, and then outlast the membership.
        const cutOff =
          end === undefined
            ? own.find(({ expelledAt = -Infinity }) => expelledAt > start)
            : removalAfter(atCall, ownerships, end)
        const ownership =
          atCall && cutOff && atCall.expelledAt === undefined ? { ...cutOff, from: atCall.from } : atCall
        return { calledAt, ownership, ...handling }
      })
    for (let from = -Infinity; from < Infinity; ) {
      const deletedAt = deletions.find(({ topic, at }) => at > from && topic === records[0]?.topic)?.at ?? Infinity
      // Fetched records are still handled after the deletion, so the next topic begins with its first record.
      const until = records.find(({ at }) => at > deletedAt)?.at ?? Infinity
      const isWithin = (at: number) => at >= from && at < until
      const placed = place(
        records.filter(({ at }) => isWithin(at)),
        everyCall.filter(({ calledAt }) => isWithin(calledAt)),
        (allEntries.get(name) ?? []).filter(({ at }) => isWithin(at)),
      )
      yield { name, ...placed, ownerships, deletedAt, toleranceMs, excuse }
      from = until
    }
  }
}

/** The ownership in which the member was expelled `before` that time, if nobody else has had the partition since `first`. */
function removalAfter(first: Ownership | undefined, ownerships: Ownership[], before: number): Ownership | undefined {
  if (!first || first.until >= before) return undefined
  const later = ownerships.filter(({ from }) => from > first.from)
  const next = later.find(({ member, expelledAt }) => member !== first.member || expelledAt !== undefined)
  return next?.member === first.member && next.expelledAt! < before ? next : undefined
}

/** Gives each record, and each offset that a commit or a seek names, its place: see places.ts. */
function place(
  records: History['acknowledged'],
  unplaced: Omit<Call, 'place'>[],
  log: Entry<'commit' | 'reset' | 'seek' | 'lookup' | 'truncated'>[],
) {
  const truncations = log.filter(entry => entry.type === 'truncated')
  const all = new Places(truncations)
  const acknowledged = records.map(record => ({ ...record, place: all.of(record) }))
  const calls = unplaced.map(call => ({ ...call, place: all.of(call) }))
  const entries: Partition['entries'] = []
  const blindStarts: BlindStart[] = []
  for (const entry of log) {
    if (entry.type === 'truncated') continue
    const { at, offset } = entry
    if (!truncations.some(truncation => truncation.offset < offset)) {
      if (entry.type !== 'lookup') entries.push({ ...entry, place: offset })
      continue
    }
    // This offset may be meant in the log before a truncation, or in the one after it.
    const own = calls.filter(call => 'member' in entry && call.member === entry.member)
    const stored = entries.findLast(each => each.type !== 'seek' && each.offset === offset)
    const next = own.find(({ calledAt }) => calledAt > at)
    let place = all.at(offset, at)
    if (entry.type === 'commit') {
      const cause = own.findLast(call => call.offset === offset - 1 && call.start < at)
      // A member that has noticed a truncation commits where the log was cut, and by then it may have been cut again.
      const noticed = truncations.findLast(each => each.offset === offset && each.at < at)
      if (cause) place = cause.place + 1
      else if (noticed) place = all.at(offset, noticed.at)
    } else if (entry.type !== 'seek') place = stored?.place ?? place
    if (entry.type !== 'lookup') entries.push({ ...entry, place })
    const cut = all.removerOf(place - 1)
    const hasSeenOldLog = next && cut && all.removerOf(next.place) === cut
    if (entry.type === 'lookup' && cut && !hasSeenOldLog) {
      const until = next?.start ?? Infinity
      blindStarts.push({ member: entry.member, at, until, place: next?.place ?? all.at(offset) })
    }
  }
  const firstCommit = ({ member, at }: BlindStart, until: number) =>
    between(entries, at, until).find(entry => entry.type === 'commit' && entry.member === member)
  // A blind member may commit where it is going to start, and lose the partition first. The next reader starts there.
  for (const start of [...blindStarts]) {
    const commit = firstCommit(start, start.until)
    const next = commit && calls.find(({ calledAt }) => calledAt > commit.at)
    if (next && next.member !== start.member)
      blindStarts.push({ member: next.member, at: commit.at, until: next.start, place: next.place })
  }
  // Its commit of where it starts may also be stored only after it has begun to read.
  for (const start of [...blindStarts]) {
    const commit = firstCommit(start, Infinity)
    if (commit && commit.at > start.until && commit.offset === Places.offsetOf(start.place))
      blindStarts.push({ ...start, at: commit.at, until: commit.at })
  }
  const places = [...new Set([...acknowledged, ...calls].map(({ place }) => place))].sort((a, b) => a - b)
  return { acknowledged, calls, entries, blindStarts, places, lasting: places.filter(each => !all.removerOf(each)) }
}

/** The number of records before `place`. Two places with the same rank differ only by a gap in the log. */
const rankIn = ({ places }: Partition, place: number): number => countWhile(places, each => each < place)
/** Like a rank, but without the records that a truncation has removed. Nobody has to handle those. */
const lastingRank = ({ places, lasting }: Partition, rank: number): number =>
  countWhile(lasting, each => each < (places[rank] ?? Infinity))
const isFinished = (call: Call): boolean => call.end !== undefined && !call.failed
const endOf = ({ start, end, ownership }: Call): number =>
  end ?? (ownership?.expelledAt === undefined ? Infinity : start)

/** Whether the call outlasted an expelled member's ownership. No client can prevent that: eviction can go unnoticed. */
function isZombie(call: Call, { toleranceMs }: Partition): boolean {
  const { ownership } = call
  return ownership?.expelledAt !== undefined && endOf(call) > ownership.until - toleranceMs
}

function blame(rule: Violation['rule'], call: Call, more: string, culprit?: Call): Violation {
  const members = culprit ? [culprit.member, call.member] : [call.member]
  const detail = `${recordKey(call)} by ${call.member}${more}`
  return { rule, at: call.start, partition: partitionKey(call), members, detail }
}

function* checkLosses(partition: Partition): Iterable<Violation> {
  const { name, acknowledged, calls, entries, blindStarts, deletedAt, excuse } = partition
  const finished = new Set(calls.filter(isFinished).map(({ place }) => place))
  const jumps = entries.filter(({ type }) => type !== 'commit')
  for (const record of acknowledged.filter(({ place }) => !finished.has(place))) {
    const passesOver = ({ at, place }: Placed<{ at: number }>) => {
      const last = calls[countWhile(calls, ({ start }) => start < at) - 1]
      return (last ? last.place - (isFinished(last) ? 0 : 1) : -1) < record.place && record.place < place
    }
    if (excuse('deleted topic', deletedAt < Infinity) || excuse('jump', jumps.some(passesOver))) continue
    if (excuse('unseen truncation', blindStarts.some(passesOver))) continue
    yield { rule: 'lost', at: record.at, partition: name, members: [], detail: recordKey(record) }
  }
}

function* checkOwners(partition: Partition): Iterable<Violation> {
  let endsLast: Call | undefined
  for (const call of partition.calls) {
    const { ownership } = call
    if (isZombie(call, partition)) {
      if (call.start > (ownership?.noticedAt ?? Infinity)) yield blame('twoOwners', call, ', which knows it is out')
      else partition.excuse(ownership?.excuse ?? 'removed member', true)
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
function* checkCommits(partition: Partition, { safetyOnly }: History): Iterable<Violation> {
  const { name, calls, entries, ownerships, toleranceMs } = partition
  const rank = ({ place }: { place: number }) => rankIn(partition, place)
  const handled = calls.filter(isFinished).map(call => {
    const { member, place, start } = call
    return { member, place: place + 1, start, end: endOf(call), isLate: isZombie(call, partition) }
  })
  // A seek takes effect only after the last record of the batch that its member is handling, and while that is the owner.
  const effectOf = (member: string, at: number) => {
    const own = calls.filter(call => call.member === member)
    const nextCallAt = own.find(({ calledAt }) => calledAt > at)?.calledAt ?? Infinity
    const nextCommit = entries.find(each => each.type === 'commit' && each.member === member && each.at > at)
    const usedAt = Math.min(nextCallAt, nextCommit?.at ?? Infinity)
    const ownedFrom = ownerships.findLast(each => each.member === member && each.from <= usedAt)?.from ?? at
    return Math.max(at, usedAt < Infinity ? ownedFrom : at, own.findLast(({ calledAt }) => calledAt <= at)?.start ?? at)
  }
  const sought = entries
    .filter(entry => entry.type === 'seek')
    .map(({ member, place, at }) => ({ member, place, start: effectOf(member, at), end: at, isLate: false }))
  const byStart = [...handled, ...sought].sort((a, b) => a.start - b.start)
  const causes = groupBy(byStart, cause => String(rank(cause)))
  let previous = { offset: 0, place: 0 }
  let previousCause: { start: number; member?: string } = { start: -Infinity }
  for (const entry of entries) {
    if (entry.type === 'reset') previous = entry
    if (entry.type !== 'commit') continue
    const { at, offset } = entry
    // __consumer_offsets does not say who has sent a commit. It is then taken for the owner's.
    const owner = entry.member ?? ownerships[countWhile(ownerships, ({ from }) => from <= at) - 1]?.member
    const own = causes.get(String(rank(entry)))?.filter(each => each.member === owner && each.end <= at + toleranceMs)
    const cause = own?.find(({ start, isLate }) => start >= previousCause.start && !isLate)
    const [from, to] = [lastingRank(partition, rank(previous)), lastingRank(partition, rank(entry))]
    const wentBack = to < from && !cause && !safetyOnly
    if (wentBack || (to > from && !own?.length)) {
      const members = [owner ?? [], previousCause.member ?? []].flat()
      const detail = `${name} from ${previous.offset} to ${offset}, by ${owner}`
      yield { rule: wentBack ? 'commitWentBack' : 'foreignCommit', at, partition: name, members, detail }
    }
    previous = entry
    previousCause = cause ?? previousCause
  }
}

/** Checks that each record is the one that was due: the next one, the sought one, or the one at the commit. */
function* checkOrder(
  partition: Partition,
  restarts: Map<string, Entry<'assigned' | 'restart'>[]>,
  { mayLeaveUncommitted, safetyOnly }: History,
): Iterable<Violation> {
  const { calls, entries, deletedAt, toleranceMs, excuse } = partition
  const rank = ({ place }: Pick<Call, 'place'>) => rankIn(partition, place)
  const stored = entries.filter(({ type }) => type !== 'seek')
  const seeks = entries.filter(entry => entry.type === 'seek')
  const jumps = entries.filter(({ type }) => type !== 'commit')
  // A seek may take effect much later, and shows then as a commit that goes back. `checkCommits` judges its cause.
  const goesBack = (entry: (typeof stored)[number], i: number) => i > 0 && rank(entry) < rank(stored[i - 1]!)
  const commitsBack = stored.filter(goesBack)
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
    const isBeyond = (due: number) => lastingRank(partition, rank(call)) > lastingRank(partition, due)
    const isAt = (due: number) => rank(call) >= due && !isBeyond(due)
    const differs = (due: number) => {
      if (isAt(due)) return undefined
      const rule = rank(call) < due ? 'repeatedWithoutCause' : 'skipped'
      return blame(rule, call, `, not ${Places.offsetOf(partition.places[due])}`)
    }
    if (reader && since === calledAt) return differs(rank(reader.last) + 1)

    const ofMember = restarts.get(member) ?? []
    const mayRestart = between(ofMember, since - toleranceMs, calledAt + toleranceMs)
    const seek = between(seeks, since, calledAt).findLast(each => each.member === member)
    if (seek && isAt(rank(seek))) return undefined
    const hasRestarted = (at: number) => mayRestart.some(each => each.type === 'restart' && each.at > at)
    if (seek && seek.at > (ownership?.from ?? Infinity) && !hasRestarted(seek.at))
      return blame('seekIgnored', call, `, which has sought ${seek.offset}`)

    let startedAt = ownership?.from ?? calledAt
    if (reader && reader.last.ownership === ownership) {
      if (isAt(reader.due)) return undefined
      if (!excuse('rewind', reader.last.failed || mayRestart.length > 0)) return differs(reader.due)
      startedAt = reader.last.failed ? since : mayRestart[0]!.at
    }

    // The member has started to read anew, and has looked up the commit at some time since `startedAt`.
    const atStart = stored[countWhile(stored, ({ at }) => at < startedAt - toleranceMs) - 1]?.place ?? 0
    const commits = [atStart, ...between(stored, startedAt - toleranceMs, calledAt).map(({ place }) => place)]
    const committed = Math.min(...commits)
    if (call.place < committed) return blame('repeatedAfterCommit', call, `, committed ${Places.offsetOf(committed)}`)
    const hasJumped = between(jumps, -Infinity, calledAt).some(jump => !isBeyond(rank(jump)))
    if (isBeyond(finished) && !excuse('jump', hasJumped)) return differs(finished)
    // A member that follows itself as the owner may go on from its last call, even if that call counts as a zombie's.
    const ownDue = ownership && reader?.last.ownership?.until === ownership.from ? reader.due : 0
    // A killed member may not have reported its last commit, so the reader may also start where that member had got to.
    const furthest = Math.max(ownDue, latest?.due ?? 0, rank({ place: Math.max(...commits) }))
    if (isBeyond(furthest)) return differs(furthest)
    if (safetyOnly || !latest || rank(call) >= latest.due || isZombie(call, partition)) return undefined
    const { last } = latest
    const { expelledAt } = removalAfter(last.ownership, partition.ownerships, calledAt) ?? last.ownership ?? {}
    const jumpsBack = [jumps, commitsBack]
      .flatMap(each => between(each, last.calledAt, calledAt))
      .some(jump => rank(jump) <= rank(call))
    if (
      excuse('jump', jumpsBack) ||
      excuse(last.ownership?.excuse ?? 'repeat after a removal', expelledAt !== undefined) ||
      excuse('service without commits', mayLeaveUncommitted?.(last.member))
    )
      return undefined
    // The previous reader had to commit for the next owner, but not for a member that reads without being one.
    const culprit = ownership && calledAt < ownership.until + toleranceMs ? last : undefined
    return blame('repeatedWithoutCause', call, `, although ${last.member} had got to ${last.offset}`, culprit)
  }

  for (const call of calls) {
    const violation = judge(call)
    if (violation && !excuse('deleted topic', call.calledAt > deletedAt)) yield violation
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
