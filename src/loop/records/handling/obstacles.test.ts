import { expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import { Partition } from '../../group/partitions'
import { type FakeRun, fakeRun, type LaterLookup, needLookup, records } from '../testing/fake-run'
import { Obstacles } from './obstacles'

type Change = (fake: FakeRun) => unknown
const committing: Change = ({ run }) => run.turns.get('t-0')!.pendingCommits++
const revoked: Change = ({ a }) => (a.partition.phase = 'draining')
const returned: Change = ({ run }) => run.turns.clear()
const error = new Error('no')
const withBacklog = ({ a }: FakeRun) => a.cursor.backlogSeen(true)
const failing = ({ retries, a }: FakeRun) => retries.failed(a, error)
const refused = ({ a }: FakeRun) => (a.backoff.error = error)
const handling = ({ a, occupy }: FakeRun) => occupy(a)
const withoutLease = ({ membership }: FakeRun) => Object.assign(membership, { hasLease: false, mayConsume: false })
const lookingUp = (lookup: LaterLookup) => (each: FakeRun) => needLookup(each.a, lookup)
const initializing = (each: FakeRun) => (each.a = each.gain(0))
const unloaded = ({ a }: FakeRun) => Object.assign(a.partition, { phase: 'waiting', wasActivated: false })
const leaderless = ({ leaders }: FakeRun) => leaders.fill(-1)

test.each<[Change[], unknown]>([
  [[], { reason: 'its handler makes no progress', progress: 99_995 }],
  [[committing], { reason: 'its handler waits for a commit', progress: 99_995 }],
  [[({ run }) => run.partitions.clear()], null],
  [[returned, leaderless], { reason: expect.stringContaining('other partitions'), progress: 0 }],
  [[returned, refused], { reason: expect.stringContaining('other partitions'), progress: 0 }],
  [[returned, lookingUp('bounds')], { reason: 'it cannot be fetched from broker 1', progress: 0n }],
  [[returned, leaderless, lookingUp('bounds')], { reason: 'it has no leader', progress: 0n }],
])('what holds up a partition that has records, and how its progress shows (%#)', (changes, obstacle) => {
  const fake = fakeRun()
  fake.a.cursor.recordsFetched(records(0, 1))
  fake.occupy(fake.a, now() - 5)
  for (const change of changes) change(fake)
  expect(new Obstacles(fake.run, fake.retries, { areReached: false }).obstacleOf(new Partition('t', 0))).toEqual(
    obstacle,
  )
})

test.each<[string | undefined, Change[]]>([
  [undefined, []],
  [undefined, [failing, failing]],
  [undefined, [withBacklog, ({ paused }) => paused.add(0)]],
  ['its handler waits for a commit', [handling, committing]],
  ['its handler makes no progress', [handling]],
  ['its handler makes no progress', [handling, withBacklog, failing]],
  ['its handler fails: Error: no', [handling, withBacklog, failing, failing]],
  ['its onPartitionsAssigned fails: Error: no', [withBacklog, unloaded, failing]],
  ['its onPartitionsAssigned fails: Error: no', [withBacklog, unloaded, failing, failing, revoked]],
  ['the coordinator does not respond', [withoutLease]],
  ['the coordinator does not respond', [withoutLease, ({ a, occupy }) => occupy(a).pendingHeartbeats++]],
  ['no broker responds', [({ membership }) => (membership.mayConsume = false)]],
  ['onPartitionsAssigned has not returned', [({ a }) => (a.partition.phase = 'waiting')]],
  ['its revocation waits', [({ a }) => (a.partition.phase = 'draining')]],
  ['its GROUP_JOIN event waits', [({ a }) => (a.awaitsEvents = true)]],
  ['its committed offset cannot be read: Error: no', [initializing, refused]],
  ['its committed offset cannot be read', [lookingUp('rewind')]],
  ['it has no leader', [leaderless]],
  ['it cannot be fetched from broker 1: Error: no', [refused]],
  ['it cannot be fetched from broker 1', [lookingUp('latest')]],
  ['it waits for the handlers of other partitions', [withBacklog]],
])('why a partition stands still (%#): %s', (reason, changes) => {
  const fake = fakeRun()
  fake.a.cursor.backlogSeen(false)
  for (const change of changes) change(fake)
  const obstacle = new Obstacles(fake.run, fake.retries, { areReached: false }).obstacleOf(fake.a.partition)
  expect(obstacle ? `${obstacle.reason}: ${obstacle.error}` : undefined).toEqual(
    reason && expect.stringContaining(reason),
  )
})

test('a partition that the limits of auto commits hold back says so', () => {
  const fake = fakeRun()
  withBacklog(fake)
  const obstacle = new Obstacles(fake.run, fake.retries, { areReached: true }).obstacleOf(fake.a.partition)
  expect(obstacle?.reason).toBe('it waits for a commit')
})
