import { expect, test } from '@jest/globals'
import type { Handling } from '../ledger'
import { check, imbalance } from './checker'
import type { LogEntry } from './offsets-log'

// These helpers build the events of a history in which members `a` and `b` share one partition. They take times in seconds.
const record = (offset: number) => ({ topic: 't', partition: 0, offset })
const killedIn = (member: string, offset: number, at: number) => ({ ...record(offset), member, start: at * 1000 })
const handles = (member: string, offset: number, at: number, end = at + 0.5) => ({
  ...killedIn(member, offset, at),
  end: end * 1000,
})
const commit = (offset: number, at: number): LogEntry => ({ type: 'commit', ...record(offset), at: at * 1000 })
const assigned = (owner: string, at: number, memberIds = ['a1', 'b1']): LogEntry => ({
  type: 'generation',
  at: at * 1000,
  members: memberIds.map(id => ({ member: id[0]!, memberId: id, partitions: id[0] === owner ? ['t-0'] : [] })),
})
const sessionOfALost = (at: number) => assigned('b', at, ['b1'])

// Every case starts alike: records 0 and 1 are produced, and by second 2 member `a` has handled and committed record 0. A row
// gives the case's name, the events that follow, and the rules that `check` must report as broken.
test.each<[string, (Handling | LogEntry)[], string[]]>([
  ['a clean hand-over', [assigned('b', 3), handles('b', 1, 4), commit(2, 5)], []],
  ['work during a revocation', [assigned('nobody', 3), handles('a', 1, 4), commit(2, 5), assigned('b', 6)], []],
  ['a repeat of uncommitted work', [handles('a', 1, 3), sessionOfALost(4), handles('b', 1, 5)], []],
  ['a repeat after a kill', [killedIn('a', 1, 3), sessionOfALost(4), handles('b', 1, 5)], []],
  ['a call that outlasts a session', [handles('a', 1, 3, 9), sessionOfALost(4), handles('b', 1, 5)], []],
  ['a call by an expelled member', [sessionOfALost(3), handles('b', 1, 4), commit(2, 5), handles('a', 1, 6)], []],
  ['the same offset committed by the next owner', [assigned('b', 3), commit(1, 4), handles('b', 1, 5)], []],
  ['a record that nobody handles', [], ['lost']],
  ['a record whose only handler is killed', [killedIn('a', 1, 3)], ['lost']],
  ['a call by a member that never was the owner', [handles('b', 1, 3)], ['twoOwners']],
  ['a call that outlasts a hand-over', [handles('a', 1, 3, 5), assigned('b', 4)], ['twoOwners']],
  ['two calls at once in the owner', [handles('a', 1, 3, 6), handles('a', 2, 4)], ['twoOwners']],
  [
    'a call after a hand-over, by a member that had lost an earlier session',
    [sessionOfALost(3), assigned('a', 4, ['a2', 'b1']), assigned('b', 5, ['a2', 'b1']), handles('a', 1, 6)],
    ['twoOwners'],
  ],
  ['a commit by an expelled member', [sessionOfALost(3), handles('a', 1, 4), commit(2, 5)], ['foreignCommit']],
  ['a commit before the handler has ended', [handles('a', 1, 3, 5), commit(2, 4)], ['foreignCommit']],
  ['a commit that goes back', [handles('a', 1, 3), commit(2, 4), commit(1, 5)], ['commitWentBack']],
  ['a repeat of committed work', [assigned('b', 3), handles('b', 0, 4), handles('b', 1, 5)], ['repeatedAfterCommit']],
])('%s', (_, later, broken) => {
  const events = [assigned('a', 0), handles('a', 0, 1), commit(1, 2), ...later]
  const violations = check({
    acknowledged: [0, 1].map(offset => ({ ...record(offset), at: 0 })),
    handlings: events.filter(event => 'member' in event),
    log: events.filter(event => 'type' in event),
  })
  expect(violations.map(({ rule }) => rule)).toEqual(broken)
})

test.each([
  ['xy z', undefined],
  ['x z', 'y has 0 owners'],
  ['xy yz', 'y has 2 owners'],
  ['xyz ', 'the members have 3, 0 partitions'],
])('the balance of the assignments "%s"', (assignments, expected) => {
  const ofMembers = assignments.split(' ').map(partitions => [...partitions])
  expect(imbalance([...'xyz'], ofMembers)).toBe(expected)
})
