import { expect, test } from '@jest/globals'
import type { AssignorOptions } from '../../options'
import { lastPlanMs, leaveGroup, memberIdMs, timeoutMs } from './leave'
import { type FakeGroup, fakeGroup, fakeMember, kafkaError, pretend } from './testing/fake-group'
import { never, timed } from './testing/fake-timers'

async function stop({ membership, group, broker }: FakeGroup, wasRebalancing = false) {
  const [{ remains }, ms] = await timed(leaveGroup(membership, group, wasRebalancing))
  return { remains, ms, left: broker.leaveGroup.mock.calls.map(([{ memberId }]) => memberId) }
}

test.each<[AssignorOptions, boolean, boolean]>([
  [{}, false, false],
  [{ onStop: 'remain' }, false, true],
  [{ groupInstanceId: 'pod' }, false, true],
  [{ groupInstanceId: 'pod' }, true, false],
  [{ groupInstanceId: 'pod', onStop: 'leave' }, false, false],
])('with %j, during a rebalance: %s, a member remains: %s', async (options, wasRebalancing, remains) => {
  const member = fakeMember(options)
  expect(await stop(member, wasRebalancing)).toEqual({ remains, ms: 0, left: remains ? [] : ['a'] })
  expect([member.coordinator.memberId, member.coordinator.address]).toEqual(['', ''])
  await expect(member.cluster.send(null, async () => {})).rejects.toThrow('stopped')
})

test.each([
  ['REBALANCE_IN_PROGRESS', { remains: false, ms: 0, left: ['a'] }],
  ['GROUP_LOAD_IN_PROGRESS', { remains: true, ms: 0, left: [] }],
  [null, { remains: true, ms: timeoutMs, left: [] }],
])('a static member whose last heartbeat gets the response %s', async (type, expected) => {
  const member = fakeMember({ groupInstanceId: 'pod' })
  member.broker.heartbeat.mockImplementation(type ? () => Promise.reject(kafkaError(type)) : never)
  expect(await stop(member)).toEqual(expected)
})

test('a fenced member neither leaves nor remains', async () => {
  const member = fakeMember({ groupInstanceId: 'pod' })
  member.membership.failed(kafkaError('FENCED_INSTANCE_ID'))
  expect([await stop(member), member.coordinator.memberId]).toEqual([{ remains: false, ms: 0, left: [] }, ''])
})

type Step = (member: FakeGroup) => unknown
const joining: Step = ({ membership }) => (membership.roundStep = 'joining')
const sendingPlan: Step = ({ membership }) => (membership.roundStep = 'sending-plan')
const getsId: Step = ({ coordinator }) => pretend(coordinator, { memberId: 'a' })

test.each<[string, number, string[], Step[]]>([
  ['nothing', 0, [], []],
  ['its member id in vain', memberIdMs, [], [joining]],
  ['its member id', 50, ['a'], [joining, member => setTimeout(getsId, 40, member)]],
  ['the response to its plan', lastPlanMs, ['a'], [getsId, sendingPlan]],
  [
    'the response to LeaveGroup',
    timeoutMs,
    ['a'],
    [getsId, ({ broker }) => broker.leaveGroup.mockImplementation(never)],
  ],
])('a member that waits for %s stops after %d ms', async (_, ms, left, steps) => {
  const member = fakeGroup()
  for (const step of steps) step(member)
  expect(await stop(member)).toEqual({ remains: false, ms, left })
})
