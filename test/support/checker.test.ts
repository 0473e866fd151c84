import { describe, expect, test } from '@jest/globals'
import { check } from './checker'
import type { Handling, History, LogEntry } from './history'

// These helpers build the events of a history in which members `a` and `b` share one partition. Times are in seconds.
type Event = Handling | LogEntry
type Note = 'expelled' | 'noticed' | 'restart'
const record = (offset: number) => ({ topic: 't', partition: 0, offset })
const killedIn = (member: string, offset: number, start: number) => ({ ...record(offset), member, start })
const handles = (who: string, offset: number, at: number, end = at + 0.5) => ({ ...killedIn(who, offset, at), end })
const throws = (member: string, offset: number, at: number) => ({ ...handles(member, offset, at), failed: true })
const commit = (offset: number, at: number): Event => ({ type: 'commit', ...record(offset), at })
const reset = (offset: number, at: number): Event => ({ type: 'reset', ...record(offset), at })
const seek = (offset: number, at: number): Event => ({ type: 'seek', member: 'a', ...record(offset), at })
const owns = (member: string, partitions: string[], at: number): Event => ({ type: 'assigned', member, partitions, at })
const assigned = (member: string, at: number) => owns(member, ['t-0'], at)
const revoked = (at: number) => owns('a', [], at)
const ofA = (type: Note, at: number): Event => ({ type, member: 'a', at })
const sessionOfALost = (at: number) => [ofA('expelled', at), assigned('b', at)]
const second = handles('a', 1, 3)

/** All histories start alike: records 0 and 1 are produced, and by second 2 `a` has handled and committed record 0. */
function broken(later: Event[], more: Partial<History> = {}): string[] {
  const events = [assigned('a', 0), handles('a', 0, 1), commit(1, 2), ...later]
  return check({
    acknowledged: [0, 1].map(offset => ({ ...record(offset), at: 0 })),
    handlings: events.filter(event => 'start' in event),
    log: events.filter(event => 'type' in event),
    ...more,
  }).map(({ rule }) => rule)
}

test.each<[string, ...Event[]]>([
  ['a clean hand-over', assigned('b', 3), handles('b', 1, 4), commit(2, 5)],
  ['work during a revocation', revoked(3), handles('a', 1, 4), commit(2, 5), assigned('b', 6)],
  ['a repeat of uncommitted work after a lost session', second, ...sessionOfALost(4), handles('b', 1, 5)],
  ['a repeat after a kill', killedIn('a', 1, 3), ...sessionOfALost(4), handles('b', 1, 5)],
  ['a repeat after an error', throws('a', 1, 3), handles('a', 1, 4)],
  ['a repeat after a lost commit', second, commit(2, 4), reset(1, 5), assigned('b', 6), handles('b', 1, 7)],
  ['a call that outlasts a session', handles('a', 1, 3, 9), ...sessionOfALost(4), handles('b', 1, 5)],
  ['a call by an expelled member', ...sessionOfALost(3), handles('b', 1, 4), commit(2, 5), handles('a', 1, 6)],
  ['the same offset committed by the next owner', assigned('b', 3), commit(1, 4), handles('b', 1, 5)],
  ['a seek back, with its commit', seek(0, 3), commit(0, 4), handles('a', 0, 5), handles('a', 1, 6)],
  [
    'a seek that takes effect when its partition comes back',
    ...[seek(0, 2.5), assigned('b', 3), handles('b', 1, 4), commit(2, 5), assigned('a', 6)],
    { type: 'commit', member: 'a', ...record(0), at: 7 },
  ],
  [
    'the same seek if the next owner is the first to read from its commit',
    ...[seek(0, 2.5), assigned('b', 3), handles('b', 1, 4), commit(2, 5), assigned('a', 6)],
    { type: 'commit', member: 'a', ...record(0), at: 7 },
    ...[assigned('b', 8), handles('b', 0, 9)],
  ],
  ['a seek past a record', seek(2, 3), commit(2, 4)],
  ['a seek past a record that has failed', throws('a', 1, 3), seek(2, 4), commit(2, 5)],
  ['a call while its partition is revoked and comes back', handles('a', 1, 3, 6), revoked(4), assigned('a', 5)],
  [
    'the same call if it then outlasts the session',
    ...[handles('a', 1, 3, 9), revoked(4), assigned('a', 5), ...sessionOfALost(6), handles('b', 1, 7)],
  ],
  [
    'a repeat after a partition has come back and the session is lost',
    ...[second, revoked(4), assigned('a', 5), ...sessionOfALost(6), handles('b', 1, 7)],
  ],
  ['a batch that goes on after a seek', seek(0, 1.2), { ...second, calledAt: 1 }, handles('a', 0, 4)],
  ['a record of a deleted topic', { type: 'deleted', topic: 't', at: 3 }],
])('%s is correct', (_, ...later) => expect(broken(later)).toEqual([]))

const expelled = sessionOfALost(3)
const passesOver = [handles('a', 2, 3), seek(1, 4), handles('a', 1, 5)]
const replays = [second, seek(0, 4), handles('a', 0, 5)]
const overtaken = [...expelled, handles('b', 1, 4), handles('b', 2, 5), commit(3, 6), handles('a', 1, 7)]
const returnsAndLeaves = [assigned('a', 4), assigned('b', 5)]

test.each<[string, string, ...Event[]]>([
  ['a record that nobody handles', 'lost'],
  ['a record whose only handler is killed', 'lost', killedIn('a', 1, 3)],
  ['a record whose only handler throws', 'lost', throws('a', 1, 3)],
  ['a call by a member that never was the owner', 'twoOwners', handles('b', 1, 3)],
  ['a call that outlasts a hand-over', 'twoOwners', handles('a', 1, 3, 5), assigned('b', 4)],
  ['two calls at once in the owner', 'twoOwners', handles('a', 1, 3, 6), handles('a', 2, 4)],
  ['a call by a member that knows it is out', 'twoOwners', ...expelled, ofA('noticed', 4), handles('a', 1, 5)],
  ['a late call after an earlier lost session', 'twoOwners', ...expelled, ...returnsAndLeaves, handles('a', 1, 6)],
  ['a commit by an expelled member', 'foreignCommit', ...expelled, handles('a', 1, 4), commit(2, 5)],
  ['a commit before the handler has ended', 'foreignCommit', handles('a', 1, 3, 5), commit(2, 4)],
  ["a late commit of an expelled member's work", 'commitWentBack', ...overtaken, assigned('a', 8), commit(2, 9)],
  ['a commit that goes back', 'commitWentBack', second, commit(2, 4), commit(1, 5)],
  ['a commit that goes back long after a seek', 'commitWentBack', seek(1, 2.5), second, commit(2, 4), commit(1, 5)],
  ['a repeat of committed work', 'repeatedAfterCommit', assigned('b', 3), handles('b', 0, 4), handles('b', 1, 5)],
  ['the same after a lost session', 'repeatedAfterCommit', ...expelled, handles('b', 0, 4), handles('b', 1, 5)],
  ['a repeat out of the blue', 'repeatedWithoutCause', second, handles('a', 1, 4)],
  ['a repeat after a hand-over', 'repeatedWithoutCause', second, assigned('b', 4), handles('b', 1, 5)],
  ['a record that is passed over', 'skipped', ...passesOver],
  ['the same by a new owner', 'skipped', revoked(2), assigned('a', 2.5), ...passesOver],
  ['a replay that a rebalance cuts short', 'skipped', ...replays, assigned('a', 6), handles('a', 2, 7)],
  ['a seek without effect', 'seekIgnored', seek(0, 2.5), second],
])('%s breaks the rule %s', (_, rule, ...later) => expect(broken(later)).toEqual([rule]))

test('a member that keeps its partition after an expulsion may go on from its running call, but skip nothing', () => {
  const running = [revoked(2.2), assigned('a', 2.4), ofA('expelled', 2.6), handles('a', 1, 3, 6)]
  const keeps = [...running, assigned('a', 5)]
  const acknowledged = [0, 1, 2].map(offset => ({ ...record(offset), at: 0 }))
  expect(broken([...keeps, handles('a', 2, 7)])).toEqual([])
  expect(broken([...keeps, handles('a', 3, 7)], { acknowledged })).toEqual(['lost', 'skipped'])
  expect(broken([...running, assigned('b', 5), handles('b', 2, 7)])).toEqual(['skipped'])
  expect(broken([...running, assigned('b', 4), assigned('a', 5), handles('a', 2, 7)])).toEqual(['skipped'])
  const fails = keeps.map(event => ('start' in event ? { ...event, failed: true } : event))
  expect(broken([...fails, handles('a', 2, 7)])).toEqual(['lost', 'skipped'])
})

test('a member that need not commit may go back when it restarts, but no further than to the commit', () => {
  const lazy = { mayLeaveUncommitted: () => true }
  expect(broken([second, ofA('restart', 4), handles('a', 1, 5)], lazy)).toEqual([])
  expect(broken([second, ofA('restart', 4), handles('a', 0, 5)], lazy)).toEqual(['repeatedAfterCommit'])
  expect(broken([second, handles('a', 1, 5)], lazy)).toEqual(['repeatedWithoutCause'])
})

test('a repeat by a member that is no longer the owner is its own fault', () => {
  const log = [assigned('b', 0), assigned('a', 1)] as LogEntry[]
  const violations = check({ acknowledged: [], handlings: [handles('a', 0, 2), handles('b', 0, 3)], log })
  expect(violations).toMatchObject([
    { rule: 'twoOwners', members: ['b'] },
    { rule: 'repeatedWithoutCause', members: ['b'] },
  ])
})

test('safety allows a repeat by the next owner and a late commit, but no skipped record', () => {
  const harmless = [second, assigned('b', 5), handles('b', 1, 6), commit(2, 7), commit(1, 8)]
  expect(broken(harmless)).toEqual(['repeatedWithoutCause', 'commitWentBack'])
  expect(broken(harmless, { safetyOnly: true })).toEqual([])
  expect(broken([commit(2, 3), assigned('b', 4), handles('b', 2, 5)], { safetyOnly: true })).toEqual([
    'lost',
    'foreignCommit',
    'skipped',
  ])
})

test('a recreated topic is read from its start', () => {
  const acknowledged = [0, 9].map(at => ({ ...record(0), at }))
  const deleted: Event = { type: 'deleted', topic: 't', at: 8 }
  expect(broken([deleted, handles('a', 0, 10)], { acknowledged })).toEqual([])
  expect(broken([deleted], { acknowledged })).toEqual(['lost'])
})

describe('after a truncation that gives offset 1 to a new record', () => {
  const truncated: Event[] = [second, commit(2, 4), { type: 'truncated', ...record(1), epoch: 1, at: 5 }]
  const acknowledged = [0, 1, 2].map(offset => ({ ...record(offset), epoch: Math.min(offset, 1), at: 0 }))
  const handlesNew = (member: string, offset: number, at: number) => ({ ...handles(member, offset, at), epoch: 1 })
  const both = [commit(1, 6), handlesNew('a', 1, 7), handlesNew('a', 2, 8)]
  const lookup: Event = { type: 'lookup', member: 'b', ...record(2), at: 7 }

  test.each<[string, string[], ...Event[]]>([
    ['going back to it is correct', [], ...both, commit(3, 9)],
    ['reading on skips it', ['lost', 'skipped'], handlesNew('a', 2, 7)],
    ['a repeat still needs a cause', ['repeatedWithoutCause'], ...both, handlesNew('a', 2, 9)],
    ['a commit still may not go back', ['commitWentBack'], ...both, commit(3, 9), commit(2, 10)],
    ['a new owner at the old commit cannot know of it', [], assigned('b', 6), lookup, handlesNew('b', 2, 8)],
  ])('%s', (_, rules, ...later) => expect(broken([...truncated, ...later], { acknowledged })).toEqual(rules))
})

test('each excuse that lets a violation pass is reported', () => {
  const log = [assigned('a', 0), ...sessionOfALost(4)] as LogEntry[]
  const used: string[] = []
  const handlings = [handles('a', 0, 1), handles('b', 0, 5)]
  expect(check({ acknowledged: [], handlings, log }, name => used.push(name))).toEqual([])
  expect(used).toEqual(['repeat after a removal'])
})

test('a record of an aborted transaction must not be handled', () => {
  expect(broken([second, handles('a', 2, 4)], { aborted: [record(2)] })).toEqual(['aborted'])
})

test('times of different clocks may differ by the tolerance', () => {
  expect(broken([handles('a', 1, 3, 4.05), assigned('b', 4)], { toleranceMs: 0.1 })).toEqual([])
})

test('a unit of co-partitioned topics must have one owner', () => {
  const coPartitioned = [['t', 'u']]
  const readsU = (member: string) => [{ ...handles(member, 0, 5), topic: 'u' }, second]
  expect(broken([owns('a', ['t-0', 'u-0'], 2.5), ...readsU('a')], { coPartitioned })).toEqual([])
  expect(broken([owns('b', ['u-0'], 2.5), ...readsU('b')], { coPartitioned })).toEqual(['splitUnit', 'splitUnit'])
})
