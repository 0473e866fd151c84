import { expect, jest, test } from '@jest/globals'
import type { MemberState } from '../../report/status'
import { catchUpMs, lateMs } from './membership'
import { fakeGroup, fakeMember } from './testing/fake-group'
import { timed } from './testing/fake-timers'

test.each<[MemberState, boolean, boolean]>([
  ['stopped', false, false],
  ['joining', true, true],
  ['consuming', true, true],
  ['stuck', false, true],
  ['leaving', false, true],
])('a member that is %s is active: %s, and alive: %s, until it fails', (state, isActive, isAlive) => {
  const { membership } = fakeGroup()
  membership.enter(state)
  expect(membership).toMatchObject({ isActive, isAlive })
  membership.failed(new Error('fatal'))
  expect(membership).toMatchObject({ isActive: false, isAlive: false })
})

test('each change of state is published and timed once, and the first reason to rejoin is kept', () => {
  const { membership, reporter, partitions } = fakeMember()
  const [stateChanged, notify] = [jest.spyOn(reporter, 'stateChanged'), jest.spyOn(membership.changed, 'notify')]
  for (const reason of ['first', 'second']) {
    jest.advanceTimersByTime(10)
    membership.enter('joining')
    membership.rejoin(reason)
  }
  partitions.activate(partitions.held[0]!)
  expect(stateChanged.mock.calls.flat()).toEqual(['member', 'joining', 't-0', 'active'])
  expect([membership.since, membership.rejoinReason, notify.mock.calls.length]).toEqual([10, 'first', 3])
})

test.each([
  [30_000, lateMs, 0, { isHeartbeatLate: false }],
  [30_000, lateMs + 1, 0, { isHeartbeatLate: true }],
  [6000, 2000, 0, { isHeartbeatLate: false }],
  [6000, 2001, 0, { isHeartbeatLate: true }],
  [6000, 6000, 1000 + lateMs, { hasSession: true, mayConsume: true, mayCommit: true }],
  [6000, 6000, 1001 + lateMs, { hasSession: true, mayConsume: false, mayCommit: false }],
  [6000, 6001, 0, { hasSession: false, mayConsume: false, mayCommit: true }],
  [90_000, 60_000, 0, { hasLease: true, mayConsume: true }],
  [90_000, 60_001, 0, { hasLease: false, mayConsume: false, hasSession: true }],
  [6000, 30_000, 0, { mayCommit: true }],
  [6000, 30_001, 0, { mayCommit: false }],
])(
  'in a session of %d ms, %d ms after a heartbeat and %d ms after any response: %j',
  async (sessionMs, silenceMs, ms, expected) => {
    const { membership, coordinator, cluster } = fakeMember()
    await coordinator.heartbeat()
    jest.advanceTimersByTime(silenceMs)
    membership.joinGroupSent(sessionMs)
    // A longer session counts only after its round.
    if (sessionMs > membership.config.sessionTimeout) membership.synced(membership.lastRound!)
    cluster.respondedAt = silenceMs - ms
    expect(membership).toMatchObject(expected)
  },
)

test('handlers wait for a late heartbeat until it is acknowledged, or once for a moment', async () => {
  const { membership, coordinator } = fakeMember()
  jest.advanceTimersByTime(2 * lateMs)
  setTimeout(() => membership.changed.notify(), catchUpMs / 2)
  expect(await timed(membership.catchUpHeartbeat())).toEqual([undefined, catchUpMs])
  jest.advanceTimersByTime(lateMs)
  expect(await timed(membership.catchUpHeartbeat())).toEqual([undefined, 0])
  jest.advanceTimersByTime(1)
  void membership.heartbeatDue
    .wait()
    .then(() => coordinator.heartbeat())
    .then(() => membership.changed.notify())
  expect([await timed(membership.catchUpHeartbeat()), coordinator.silenceMs]).toEqual([[undefined, 0], 0])
})
