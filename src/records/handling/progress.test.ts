import { expect, test } from '@jest/globals'
import { Partition } from '../../group/partitions'
import { now } from '../../timing'
import { type FakeRun, fakeRun, type LaterLookup, needLookup, records } from '../testing/fake-run'
import { Progress } from './progress'

/** Broker 1 leads `a`, whose handler has been silent for `ms`, and broker 2 leads `b`. A session lasts 30 s. */
function start(ms: number, concurrency: number, changes: Change[]) {
  const fake = fakeRun({ concurrency })
  fake.leaders[1] = 2
  fake.a.cursor.recordsFetched(records(0, 1))
  fake.occupy(fake.a, now() - ms)
  for (const change of changes) change(fake)
  return new Progress(fake.run, fake.retries, fake.assignedCalls)
}

type Change = (fake: FakeRun) => unknown
const limited: Change = ({ membership }) => (membership.options.isMaxPollIntervalSet = true)
const committing: Change = ({ run }) => run.turns.get('t-0')!.pendingCommits++
const revoked: Change = ({ a }) => (a.partition.phase = 'draining')
const otherHasRecords: Change = ({ b }) => b.cursor.recordsFetched(records(0, 1))
const otherSilentFor = (ms: number) => (fake: FakeRun) => fake.occupy(fake.b, now() - ms)
const stoppedFor = (ms: number) => (fake: FakeRun) => (fake.run.stoppedAt = now() - ms)
const syncedBefore = (ms: number) => (fake: FakeRun) => (fake.membership.syncedAt = now() - ms)
const handledBefore = (ms: number) => (fake: FakeRun) => (fake.run.handledAt = now() - ms)
const returned: Change = ({ run }) => run.turns.clear()

test.each<[number, number, Change[], boolean]>([
  [60_000, 1, [limited], false],
  [60_001, 1, [limited], true],
  [60_001, 1, [limited, committing], false],
  [60_001, 1, [limited, ({ run }) => run.turns.get('t-0')!.pendingHeartbeats++], false],
  [30_001, 1, [stoppedFor(30_001)], true],
  [30_001, 1, [stoppedFor(30_000)], false],
  [30_000, 1, [stoppedFor(30_001)], false],
  [60_001, 1, [], false],
  [60_001, 1, [revoked], true],
  [60_001, 1, [syncedBefore(60_000)], true],
  [60_001, 1, [syncedBefore(60_001)], false],
  [60_001, 1, [otherHasRecords], true],
  [60_001, 2, [otherHasRecords], false],
  [60_001, 2, [otherSilentFor(30_000)], false],
  [60_001, 2, [otherSilentFor(30_001)], true],
  [60_001, 2, [otherSilentFor(30_001), revoked, ({ leaders }) => leaders.fill(1)], true],
])(
  'a member leaves for a silent handler only at its limit, or if stock would be evicted (%#)',
  (ms, workers, changes, leaves) => {
    expect(start(ms, workers, changes).isStuck()).toBe(leaves)
  },
)

test.each<[number, number, Change[], boolean]>([
  [3001, 1, [otherHasRecords], true],
  [3000, 1, [otherHasRecords], false],
  [3001, 1, [], false],
  [3001, 1, [otherHasRecords, handledBefore(3000)], false],
  [3001, 1, [otherHasRecords, returned], false],
  [3001, 2, [otherHasRecords, otherSilentFor(0)], false],
  [30_000, 2, [otherHasRecords], false],
  [30_001, 2, [otherHasRecords], true],
])('HEARTBEAT events stop only if the records of all brokers are held up (%#)', (ms, workers, changes, hangs) => {
  expect(start(ms, workers, changes).hangsFor(3000)).toBe(hangs)
})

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
  expect(start(5, 1, changes).obstacleOf(new Partition('t', 0))).toEqual(obstacle)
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
  const obstacle = new Progress(fake.run, fake.retries, fake.assignedCalls).obstacleOf(fake.a.partition)
  expect(obstacle ? `${obstacle.reason}: ${obstacle.error}` : undefined).toEqual(
    reason && expect.stringContaining(reason),
  )
})
