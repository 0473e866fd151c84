import { expect, jest, test } from '@jest/globals'
import { backoffMs } from '../../cluster/failures'
import { unguarded } from '../../support/background'
import { now } from '../../support/timing'
import { Heartbeats, minHeartbeatMs } from './heartbeats'
import { type FakeGroup, fakeMember, kafkaError, pretend } from './testing/fake-group'
import { pass, timed } from './testing/fake-timers'

/** Starts the heartbeats of a member whose last round was long ago. `events` has all that they report. */
function start(prepare: (member: FakeGroup) => unknown = () => {}) {
  const member = fakeMember()
  member.membership.syncedAt = -60_000
  prepare(member)
  const events: string[] = []
  const dueAt: number[] = []
  const note = (event: string) => () => void events.push(event)
  const running = new Heartbeats(member.membership, member.coordinator, unguarded, {
    due: () => void dueAt.push(now()),
    acknowledged: note('acknowledged'),
    rebalancing: note('rebalancing'),
    lost: note('lost'),
    failed: note('failed'),
  }).run()
  return { ...member, events, dueAt, running }
}

const states = {
  stable() {},
  'in a round': ({ membership }: FakeGroup) => (membership.roundStep = 'joining'),
  'about to repeat a JoinGroup': ({ coordinator }: FakeGroup) => (coordinator.hasUnansweredJoin = true),
  'a generation further': ({ coordinator }: FakeGroup) => pretend(coordinator, { generation: 2 }),
  'a round further, in a generation of the same number': ({ membership }: FakeGroup) => (membership.syncedAt = now()),
}

test.each<[string, keyof typeof states, string[]]>([
  ['REBALANCE_IN_PROGRESS', 'stable', ['acknowledged', 'rebalancing']],
  ['REBALANCE_IN_PROGRESS', 'about to repeat a JoinGroup', ['acknowledged', 'rebalancing']],
  ['REBALANCE_IN_PROGRESS', 'in a round', ['acknowledged']],
  ['ILLEGAL_GENERATION', 'stable', ['lost']],
  ['ILLEGAL_GENERATION', 'in a round', []],
  ['ILLEGAL_GENERATION', 'about to repeat a JoinGroup', []],
  ['ILLEGAL_GENERATION', 'a round further, in a generation of the same number', []],
  ['UNKNOWN_MEMBER_ID', 'in a round', ['lost']],
  ['UNKNOWN_MEMBER_ID', 'a generation further', []],
  ['FENCED_INSTANCE_ID', 'stable', ['lost']],
  ['INVALID_GROUP_ID', 'stable', ['failed']],
  ['GROUP_LOAD_IN_PROGRESS', 'stable', []],
])('%s for a member that is %s is reported as %j', async (type, state, expected) => {
  const member = start()
  member.broker.heartbeat.mockImplementation(async () => {
    states[state](member)
    throw kafkaError(type)
  })
  await pass(1000)
  expect([member.events, member.membership.stableAt]).toEqual([expected, 0])
})

test.each([
  ['at the configured interval', 30_000, 60_000, [1000, 2000]],
  ['three times in a short session', 900, 60_000, [300, 600]],
  ['three times in a short rebalanceTimeout', 30_000, 900, [300, 600]],
  ['with a pause even in a tiny session', 3, 60_000, [minHeartbeatMs, 2 * minHeartbeatMs]],
])('heartbeats are sent %s', async (_, sessionMs, rebalanceTimeout, expected) => {
  const { dueAt, membership, events } = start(({ membership }) => {
    membership.joinGroupSent(sessionMs)
    Object.assign(membership.config, { rebalanceTimeout })
  })
  await pass(expected[1]!)
  expect([dueAt, membership.stableAt, events]).toEqual([expected, expected[1], ['acknowledged', 'acknowledged']])
})

test('heartbeats are frequent after a round, and slow down to the configured interval', async () => {
  const { dueAt } = start(({ membership }) => (membership.syncedAt = 0))
  await pass(20_000)
  const gaps = dueAt.map((at, i) => at - (dueAt[i - 1] ?? 0))
  expect([gaps[0], gaps.at(-1), gaps[1]! < 2 * minHeartbeatMs]).toEqual([minHeartbeatMs, 1000, true])
  expect(gaps).toEqual(gaps.toSorted((a, b) => a - b))
})

test('a failed heartbeat is retried after a back-off, which a success resets, and only a success wakes the member', async () => {
  const { dueAt, broker, membership } = start()
  const notify = jest.spyOn(membership.changed, 'notify')
  const error = kafkaError('GROUP_LOAD_IN_PROGRESS')
  broker.heartbeat
    .mockRejectedValueOnce(error)
    .mockRejectedValueOnce(error)
    .mockResolvedValueOnce({})
    .mockRejectedValueOnce(error)
  let at = 0
  const expected = [1000, backoffMs(1), backoffMs(2), 1000, backoffMs(1)].map(ms => (at += ms))
  await pass(at)
  expect([dueAt, notify.mock.calls.length]).toEqual([expected, 2])
})

test('no heartbeat is sent without a generation or after a stop, which leaves no timer', async () => {
  const { broker, coordinator, membership, running } = start(({ coordinator }) =>
    pretend(coordinator, { generation: -1 }),
  )
  await pass(1000)
  pretend(coordinator, { generation: 0 })
  await pass(1000)
  membership.enter('stopped')
  await timed(running)
  expect([broker.heartbeat.mock.calls, jest.getTimerCount()]).toMatchObject([[[{ groupGenerationId: 0 }]], 0])
})
