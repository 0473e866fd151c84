import { expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import { type FakeRun, fakeRun, records } from '../testing/fake-run'
import { Hangs } from './hangs'

/** Broker 1 leads `a`, whose handler has been silent for `ms`, and broker 2 leads `b`. A session lasts 30 s. */
function start(ms: number, concurrency: number, changes: Change[]) {
  const fake = fakeRun({ concurrency })
  fake.leaders[1] = 2
  fake.a.cursor.recordsFetched(records(0, 1))
  fake.occupy(fake.a, now() - ms)
  for (const change of changes) change(fake)
  return new Hangs(fake.run, fake.assignedCalls)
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
