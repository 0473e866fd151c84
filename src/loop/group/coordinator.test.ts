import { expect, jest, test } from '@jest/globals'
import type { Cluster } from '../../cluster/cluster'
import { backoffMs, connectionClosed } from '../../cluster/failures'
import { isOfInstance } from '../../protocol/member-ids'
import { unguarded } from '../../support/background'
import { Coordinator } from './coordinator'
import { coordinatorOverdueMs } from './coordinator-connections'
import { type FakeGroup, fakeGroup, fakeMember, host, joined, kafkaError, pretend } from './testing/fake-group'
import { after, never, pass, timed } from './testing/fake-timers'

const join = ({ coordinator, membership }: Pick<FakeGroup, 'coordinator' | 'membership'>) =>
  coordinator.joinGroup(membership.config, [])

test('after the first join only heartbeats renew the session: a JoinGroup or SyncGroup response may be read late', async () => {
  const { coordinator, membership } = fakeGroup()
  await join({ coordinator, membership })
  jest.advanceTimersByTime(10_000)
  await join({ coordinator, membership })
  await coordinator.syncGroup([])
  expect(coordinator.silenceMs).toBe(10_000)
  await coordinator.heartbeat()
  expect(coordinator.silenceMs).toBeLessThan(10_000)
})

test('a JoinGroup response that arrives while the member leaves does not bring its old id back', async () => {
  let left = () => {}
  const { coordinator, membership, broker } = fakeGroup()
  broker.leaveGroup.mockImplementation(() => new Promise<void>(resolve => (left = resolve)))
  await join({ coordinator, membership })
  const leaving = coordinator.leaveGroup()
  await join({ coordinator, membership })
  left()
  await leaving
  expect(coordinator.memberId).toBe('')
})

test('a transient error is retried with a growing back-off, and any other is thrown', async () => {
  const coordinator = new Coordinator({} as Cluster, 'g', unguarded)
  coordinator.open(null)
  const sleep = jest.spyOn(coordinator, 'sleep').mockResolvedValue()
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  const types = ['GROUP_LOAD_IN_PROGRESS', 'NOT_COORDINATOR_FOR_GROUP', 'GROUP_AUTHORIZATION_FAILED']
  coordinator.send = () => Promise.reject(kafkaError(types.shift()!))
  await expect(coordinator.sendWithRetries(async () => {})).rejects.toMatchObject({ code: 30 })
  expect(sleep.mock.calls).toEqual([1, 2].map(failures => [backoffMs(failures)]))
})

const areOpen = ({ connections }: FakeGroup) => connections.map(({ isOpen }) => isOpen)
const uuid = '2da6b6b8-c552-4e3e-ac1a-2c374b5cca3b'

test('nothing is sent before open() or after close(), which also ends a back-off', async () => {
  const { cluster, broker, coordinator } = fakeGroup()
  const unopened = new Coordinator(cluster, 'g', unguarded)
  expect(unopened).toMatchObject({ address: '', generation: -1, hasUnansweredJoin: false, mayHaveReloaded: false })
  unopened.abortJoin()
  await expect(unopened.heartbeat()).rejects.toThrow('The connection to the coordinator was closed')
  const sleeping = coordinator.sleep(1000)
  coordinator.close()
  expect(await timed(sleeping.then(() => coordinator.sleep(1000)))).toEqual([undefined, 0])
  await expect(timed(coordinator.sendWithRetries(async () => {}))).rejects.toThrow('was closed')
  expect(broker.findGroupCoordinator).not.toHaveBeenCalled()
})

test('a lookup that ends after close() opens no connection', async () => {
  const { coordinator, connections } = fakeGroup()
  const sending = coordinator.heartbeat()
  coordinator.close()
  await expect(sending).rejects.toThrow('was closed')
  expect(connections).toEqual([])
})

test('requests share one lookup and two connections, which create no topics and carry the instance id', async () => {
  const member = fakeGroup({ groupInstanceId: 'pod' })
  const { coordinator, broker, connections } = member
  await Promise.all([coordinator.heartbeat(), coordinator.syncGroup([])])
  expect(broker.findGroupCoordinator.mock.calls).toEqual([['orders-service']])
  expect(coordinator).toMatchObject({ address: 'kafka1:9092', mayHaveReloaded: false })
  expect(connections).toMatchObject(Array(2).fill({ instanceId: 'pod', allowAutoTopicCreation: false }))
  coordinator.close()
  expect(areOpen(member)).toEqual([false, false])
})

test.each([
  ['heartbeat', kafkaError('NOT_COORDINATOR_FOR_GROUP'), 2, true],
  ['heartbeat', kafkaError('GROUP_LOAD_IN_PROGRESS'), 2, true],
  ['heartbeat', kafkaError('ILLEGAL_GENERATION'), 1, false],
  ['heartbeat', kafkaError('FENCED_INSTANCE_ID'), 1, false],
  ['heartbeat', connectionClosed('reset'), 2, false],
  ['joinGroup', connectionClosed('reset'), 2, false],
] as const)(
  'after a failed %s, the connections stay, and the coordinator is looked up only if it may have moved (%#)',
  async (api, error, lookups, reloaded) => {
    const member = fakeMember()
    const { coordinator, broker } = member
    broker[api].mockRejectedValueOnce(error as never)
    await expect(api === 'heartbeat' ? coordinator.heartbeat() : join(member)).rejects.toBe(error)
    await coordinator.heartbeat()
    expect(areOpen(member)).toEqual([true, true])
    expect(broker.findGroupCoordinator).toHaveBeenCalledTimes(lookups)
    expect(coordinator).toMatchObject({ lastFailure: error, mayHaveReloaded: reloaded, memberId: 'a' })
    expect(coordinator.hasUnansweredJoin).toBe(api === 'joinGroup')
  },
)

test('an abandoned JoinGroup does not count as a failure of the coordinator', async () => {
  const member = fakeMember()
  member.broker.joinGroup.mockImplementation(never)
  setTimeout(() => member.coordinator.abortJoin(), 10)
  await expect(timed(join(member))).rejects.toThrow('Closed')
  await member.coordinator.heartbeat()
  expect([member.coordinator.lastFailure, areOpen(member)]).toEqual([null, [true, false, true]])
  expect(member.broker.findGroupCoordinator).toHaveBeenCalledTimes(1)
})

test('a request that a frozen coordinator does not answer fails once it is overdue, if another has taken over', async () => {
  const { coordinator, broker } = fakeMember()
  await coordinator.heartbeat()
  broker.heartbeat.mockImplementation(never)
  broker.findGroupCoordinator.mockResolvedValue({ coordinator: host(2) })
  expect(await timed(coordinator.heartbeat().catch(() => 'failed'))).toEqual([
    'failed',
    expect.closeTo(coordinatorOverdueMs, -1),
  ])
  expect(coordinator).toMatchObject({ address: 'kafka2:9092', mayHaveReloaded: true })
})

test.each([
  ['is repeated after half a session', fakeMember, false, 15_000],
  ['is repeated without a member id too', fakeGroup, true, 15_000],
  ['is not repeated if the broker would take it for another member', fakeGroup, false, 20_000],
])('an unanswered JoinGroup %s, and the coordinator is checked meanwhile', async (_, create, issuesMemberIds, ms) => {
  const member = create()
  Object.assign(member.broker, { issuesMemberIds })
  member.broker.joinGroup.mockImplementationOnce(() => after(20_000, joined))
  const joining = join(member)
  await pass(ms - 1)
  expect(member.broker.findGroupCoordinator.mock.calls.length).toBeGreaterThan(2)
  expect(await timed(joining)).toEqual([joined, expect.closeTo(1, -1)])
  expect(member.coordinator).toMatchObject({ hasUnansweredJoin: false, memberId: 'a', generation: 1 })
})

test('a member joins with the id that it is issued, but does not ask for ids without end', async () => {
  const member = fakeGroup()
  member.broker.joinGroup.mockRejectedValue({ memberId: 'issued' })
  await expect(join(member)).rejects.toMatchObject({ retriable: true, message: expect.stringContaining('member id') })
  expect(member.broker.joinGroup.mock.calls.map(([{ memberId }]) => memberId)).toEqual(['', 'issued'])
})

test.each([
  ['pod', `pod-${uuid}`, [], 'a'],
  ['pod', `pod-${uuid}`, [{ memberId: 'a', memberMetadata: Buffer.alloc(0) }], `pod-${uuid}`],
  ['pod', `top-${uuid}`, [], `top-${uuid}`],
  [undefined, `null-${uuid}`, [], `null-${uuid}`],
])(
  'the instance %s takes the leader %s for itself only after a restart (%#)',
  async (id, leaderId, members, leader) => {
    const member = fakeGroup(id ? { groupInstanceId: id } : {})
    member.broker.joinGroup.mockResolvedValue({ ...joined, leaderId, members })
    expect((await join(member)).leaderId).toBe(leader)
    expect(isOfInstance(`pod-1-${uuid}`, 'pod')).toBe(false)
  },
)

test('a fenced static member ends with an error that names the option, unless it has fenced itself', async () => {
  const { coordinator, broker } = fakeMember({ groupInstanceId: 'pod' })
  broker.heartbeat.mockRejectedValue(kafkaError('FENCED_INSTANCE_ID'))
  await expect(coordinator.heartbeat()).rejects.toMatchObject({
    code: 'STICKY_ERR_FENCED_INSTANCE_ID',
    field: 'groupInstanceId',
    type: 'FENCED_INSTANCE_ID',
    message: expect.stringContaining('group orders-service with groupInstanceId pod'),
  })
  const sending = coordinator.heartbeat()
  pretend(coordinator, { memberId: 'newer' })
  await expect(sending).rejects.toMatchObject({ retriable: true })
})

test.each([
  ['REBALANCE_IN_PROGRESS', 0],
  ['ILLEGAL_GENERATION', 500],
])('after a heartbeat with the response %s the coordinator has been silent for %d ms', async (type, silenceMs) => {
  const { coordinator, broker } = fakeMember()
  await coordinator.heartbeat()
  await pass(500)
  broker.heartbeat.mockRejectedValue(kafkaError(type))
  await expect(coordinator.heartbeat()).rejects.toMatchObject({ type })
  expect(coordinator.silenceMs).toBe(silenceMs)
})

test('silence counts from the latest heartbeat that was sent, by the clock that says more', async () => {
  const { coordinator, broker } = fakeMember()
  broker.heartbeat.mockImplementationOnce(() => after(500))
  await timed(Promise.all([coordinator.heartbeat(), after(100).then(() => coordinator.heartbeat())]))
  const date = Date.now()
  const silenceAfter = (jumpMs: number) => {
    jest.setSystemTime(date + jumpMs)
    return coordinator.silenceMs
  }
  expect([0, -5000, 5000].map(silenceAfter)).toEqual([400, 400, 5400])
})

test.each([
  ['succeeds', '', ''],
  ['succeeds', 'newer', 'newer'],
  ['fails', '', 'a'],
  ['fails', 'newer', 'newer'],
])('if LeaveGroup %s, and the member id is %j meanwhile, it ends as %j', async (how, meanwhile, expected) => {
  const { coordinator, broker } = fakeMember()
  if (how === 'fails') broker.leaveGroup.mockRejectedValue(kafkaError('GROUP_AUTHORIZATION_FAILED'))
  const leaving = coordinator.leaveGroup().then(
    () => 'succeeds',
    () => 'fails',
  )
  expect(coordinator.memberId).toBe('')
  pretend(coordinator, { memberId: meanwhile })
  expect([await leaving, coordinator.memberId]).toEqual([how, expected])
})
