import { expect, jest, test } from '@jest/globals'
import { backoffMs } from '../../cluster/failures'
import type { AssignorOptions } from '../../options'
import { type PartitionList, stockName } from '../../protocol'
import { now } from '../../support/timing'
import { patienceMs } from './crash-recovery/dead-members'
import { StateDirectory } from './crash-recovery/state-directory'
import { betweenRoundsMs, Member, secondRoundMs } from './member'
import { catchUpMs } from './membership'
import { commitTimeoutMs } from './ownership'
import { fakeConsumer, fakeGroup, groupMember, joined, kafkaError, metadata, synced, t } from './testing/fake-group'
import { after, never, pass, timed } from './testing/fake-timers'

/** A cooperative member that each round assigns t-0 and t-1. `reasons()` lists why it has joined. */
function create(options: AssignorOptions = {}) {
  const parts = { ...fakeGroup(options), ...fakeConsumer() }
  const { broker, membership, listener } = parts
  broker.syncGroup.mockResolvedValue(synced(t(0, 1)))
  const member = new Member(membership, parts.group, parts.consumer, listener)
  const linesOf = (event: string) => parts.lines.filter(({ fields }) => fields.event === event)
  return { ...parts, member, linesOf, reasons: () => listener.joining.mock.calls.flat() }
}

async function started(options: AssignorOptions = {}) {
  const parts = create(options)
  await timed(parts.member.start())
  return parts
}

type Step = (parts: ReturnType<typeof create>) => unknown

function gets(...assignment: Parameters<typeof synced>): Step {
  return ({ broker }) => broker.syncGroup.mockResolvedValue(synced(...assignment))
}

/** The member leads a group whose other member has `ownedPartitions`. */
function leads(ownedPartitions: PartitionList[]): Step {
  const members = [groupMember('a'), groupMember('b', { generationId: 0, ownedPartitions })]
  return ({ broker }) => broker.joinGroup.mockResolvedValue({ ...joined, leaderId: 'a', members })
}

const slowCallback: Step = ({ callbacks }) => (callbacks.options = { onPartitionsAssigned: () => after(70) })

test.each<[string, number, Step[]]>([
  ['has partitions', 0, []],
  ['has partitions, after onPartitionsAssigned', 70, [slowCallback]],
  ['may get partitions in a second round', secondRoundMs, [gets([])]],
  ['waits for a hand-over', 0, [gets([], { waiting: true })]],
  ['subscribes to nothing', 0, [({ subscription }) => subscription.subscribe([])]],
  ['fails', 0, [({ broker }) => broker.joinGroup.mockRejectedValue(kafkaError('INVALID_GROUP_ID'))]],
  ['leads, and knows that none will come', 0, [leads([]), gets([])]],
  ['leads, and has withheld partitions', secondRoundMs, [leads(t(0, 1, 2, 3)), gets([])]],
])('a member that %s has started after %d ms', async (_, ms, steps) => {
  const parts = create()
  for (const step of steps) step(parts)
  expect((await timed(parts.member.start()))[1]).toBeCloseTo(ms, -1)
})

test.each([
  ['REBALANCE_IN_PROGRESS', 'the group is rebalancing', ['', 'a', 'a'], 0],
  ['ILLEGAL_GENERATION', 'the coordinator responded with ILLEGAL_GENERATION', ['', 'a', 'a'], 1],
  ['UNKNOWN_MEMBER_ID', 'the coordinator responded with UNKNOWN_MEMBER_ID', ['', 'a', '', 'a'], 1],
])('after the heartbeat response %s a member joins again, because %s', async (type, reason, ids, losses) => {
  const { broker, reasons, linesOf, listener, membership } = await started()
  broker.heartbeat.mockRejectedValueOnce(kafkaError(type))
  await pass(1000)
  expect(reasons()).toEqual(['first join', reason])
  expect(broker.joinGroup.mock.calls.map(([{ memberId }]) => memberId)).toEqual(ids)
  expect(linesOf('partitions-lost')).toMatchObject(Array(losses).fill({ fields: { reason, partitions: 2 } }))
  expect(listener.joined).toHaveBeenLastCalledWith(expect.objectContaining({ afterLoss: losses > 0 }), ['t'])
  expect(membership).toMatchObject({ state: 'consuming', joinError: null })
})

test.each([
  ['GROUP_LOAD_IN_PROGRESS', 5, 1],
  ['REBALANCE_IN_PROGRESS', 2, 0],
  ['ILLEGAL_GENERATION', 2, 0],
])('five rounds that fail with %s back off %d times, and the next starts afresh', async (type, count, warnings) => {
  const { member, broker, membership, linesOf, reasons } = create()
  const ms = Array.from({ length: count }, (_, i) => backoffMs(i + 1)).reduce((sum, each) => sum + each)
  const fail = async () => Promise.reject(kafkaError(type))
  for (let i = 0; i < 5; i++) broker.syncGroup.mockImplementationOnce(fail)
  const starting = member.start()
  await pass(1)
  expect(membership.joinError).toMatchObject({ type })
  expect(await timed(starting)).toEqual([undefined, ms - 1])
  expect([linesOf('coordinator-unreachable').length, linesOf('partitions-lost')]).toEqual([warnings, []])
  await pass(1000)
  broker.syncGroup.mockImplementationOnce(fail)
  membership.rejoin('asked')
  await pass(warnings ? backoffMs(1) : 0)
  expect(reasons().slice(6)).toEqual(['asked', expect.stringMatching(/rebalancing|ILLEGAL_GENERATION/)])
})

test.each([
  [1, 0],
  [2, 1],
])('a static member that is fenced %d times in its first join fails %d times', async (times, failures) => {
  const { member, broker, listener, reasons } = create({ groupInstanceId: 'pod' })
  for (let i = 0; i < times; i++) broker.syncGroup.mockRejectedValueOnce(kafkaError('FENCED_INSTANCE_ID'))
  await timed(member.start())
  expect(reasons()).toEqual(['first join', 'the new coordinator does not know this member'])
  expect(broker.joinGroup.mock.calls.map(([{ memberId }]) => memberId)).toEqual(['', ''])
  expect(listener.failed).toHaveBeenCalledTimes(failures)
})

test.each([
  ['FENCED_INSTANCE_ID', [{ fields: { reason: 'another consumer has the same groupInstanceId' } }]],
  ['INVALID_GROUP_ID', []],
])('the heartbeat response %s ends a running member for good', async (type, lost) => {
  const { broker, listener, linesOf, membership, reasons, member } = await started({ groupInstanceId: 'pod' })
  broker.heartbeat.mockRejectedValue(kafkaError(type))
  await pass(100)
  membership.rejoin('too late')
  await pass(5000)
  expect([listener.failed.mock.calls, linesOf('partitions-lost')]).toMatchObject([[[{ type }]], lost])
  expect(reasons()).toEqual(['first join'])
  expect(await timed(member.stop())).toEqual([undefined, 0])
})

test('a member with a stuck handler leaves once, and returns when that makes progress', async () => {
  const { consumer, membership, broker, reasons, linesOf } = await started()
  consumer.isStuck.mockReturnValue(true)
  await pass(5000)
  expect(membership).toMatchObject({ state: 'stuck', joinError: null })
  expect(linesOf('partitions-lost')).toMatchObject([{ fields: { reason: expect.stringMatching(/^no progress/) } }])
  consumer.isStuck.mockReturnValue(false)
  await pass(1000)
  expect(reasons()).toEqual(['first join', 'the handlers make progress again'])
  expect(broker.leaveGroup).toHaveBeenCalledTimes(1)
})

test.each([
  ['cooperative-sticky', false, [betweenRoundsMs, betweenRoundsMs]],
  ['cooperative-sticky', true, [betweenRoundsMs]],
  [stockName, false, [betweenRoundsMs, betweenRoundsMs]],
  [stockName, true, [betweenRoundsMs]],
])(
  'when %s revokes a partition whose handler is busy: %s, the rounds are %j ms apart',
  async (groupProtocol, isBusy, expected) => {
    const { member, broker, membership, listener, busy } = create({ drainTimeoutMs: 500 })
    const times: number[] = []
    listener.joining.mockImplementation(() => times.push(now()))
    await timed(member.start())
    if (isBusy) busy.add(0)
    broker.joinGroup.mockResolvedValueOnce({ ...joined, groupProtocol })
    broker.syncGroup.mockResolvedValue(synced(t(1)))
    membership.rejoin('asked')
    await pass(5000)
    expect(times.slice(1).map((at, i) => at - times[i]!)).toEqual(expected)
  },
)

test('a leaving member ends its hand-over at the next heartbeat if its handler keeps failing', async () => {
  const { member, consumer, broker } = await started({ version: '1' })
  broker.describeGroups.mockImplementation(never)
  const leaving = member.handOver.leave(5000)
  consumer.keepsFailing.mockReturnValue(true)
  expect((await timed(leaving))[0].outcome).toBe('failing')
})

test('a stop commits, leaves, logs that, and leaves no timer behind', async () => {
  const { member, consumer, coordinator, membership, linesOf } = await started()
  expect([await timed(member.stop()), jest.getTimerCount()]).toEqual([[undefined, 0], 0])
  expect(consumer.flush.mock.calls[0]![0]).toHaveLength(2)
  expect(coordinator.generation).toBe(-1)
  expect(membership).toMatchObject({ state: 'stopped', failure: null, joinError: null })
  expect(linesOf('left-group')).toMatchObject([{ message: 'Left the group and gave up 2 partitions' }])
})

test('a member that stops before its first round logs no departure', async () => {
  const { member, broker, linesOf } = create()
  broker.syncGroup.mockImplementation(never)
  void member.start()
  await pass(10)
  await timed(member.stop())
  expect([broker.leaveGroup.mock.calls.length, linesOf('left-group')]).toEqual([1, []])
})

test.each([
  [30_000, 31_000, catchUpMs],
  [6000, 7000, catchUpMs + commitTimeoutMs],
  [6000, 25_000, 5000],
])(
  'with a session of %d ms, a member that has had no contact for %d ms waits %d ms, and commits nothing',
  async (sessionMs, silenceMs, ms) => {
    const { member, broker, membership, consumer } = await started()
    broker.heartbeat.mockImplementation(never)
    membership.joinGroupSent(sessionMs)
    await pass(silenceMs)
    expect([await timed(member.stop()), consumer.flush.mock.calls]).toEqual([[undefined, ms], []])
  },
)

test.each([
  ['GROUP_LOAD_IN_PROGRESS', 4],
  ['UNKNOWN_MEMBER_ID', 2],
])(
  'a stopping member repeats a broken round for its last commit only while that may help: %s',
  async (type, rounds) => {
    const { member, broker, membership, consumer } = await started()
    await pass(100)
    broker.syncGroup.mockClear().mockImplementation(() => after(10).then(() => Promise.reject(kafkaError(type))))
    consumer.flush.mockImplementationOnce(() => after(300))
    membership.rejoin('asked')
    await pass(1)
    await timed(member.stop())
    await pass(5000)
    expect(broker.syncGroup).toHaveBeenCalledTimes(rounds)
  },
)

test('slow files delay a start and a stop only briefly, and only the first join looks for dead members', async () => {
  const findDead = jest.spyOn(StateDirectory.prototype, 'findDead').mockImplementation(never)
  const keep = jest.spyOn(StateDirectory.prototype, 'keep').mockImplementation(never)
  jest.spyOn(StateDirectory.prototype, 'close').mockImplementation(never)
  const { member, broker } = create({ stateDirectory: '/slow' })
  expect(await timed(member.start())).toEqual([undefined, patienceMs])
  const firstLife = { clientId: expect.any(String), earlyDeaths: 1, keepsClientId: false }
  expect(keep.mock.calls.flat()).toEqual(
    [null, { generation: 1, partitions: t(0, 1) }].map(last => ({ memberId: 'a', last, ...firstLife })),
  )
  broker.heartbeat.mockRejectedValueOnce(kafkaError('UNKNOWN_MEMBER_ID'))
  await pass(1000)
  expect([await timed(member.stop()), findDead.mock.calls.length]).toEqual([[undefined, patienceMs], 1])
})

test.each([
  ['cooperative-sticky', 2],
  ['sticky', 1],
])('a %s member that is asked to rejoin while a handler is busy has joined %d times', async (strategy, joins) => {
  const { membership, subscription, busy, reasons } = await started()
  subscription.configure([strategy])
  await pass(100)
  busy.add(0)
  membership.rejoin('asked')
  await pass(5000)
  expect([membership.state, reasons().length]).toEqual(['consuming', joins])
  expect(membership.revokedAllAt).toBe(joins === 1 ? 100 : Number.POSITIVE_INFINITY)
  busy.clear()
  membership.changed.notify()
  await pass(0)
  expect([reasons().length, membership.revokedAllAt]).toEqual([2, Number.POSITIVE_INFINITY])
})

test('a cooperative member gives a release drainTimeoutMs before it joins with what it holds', async () => {
  const { membership, broker, consumer, reasons } = await started({ drainTimeoutMs: 500 })
  await pass(100)
  consumer.flush.mockImplementation(never)
  broker.syncGroup.mockResolvedValue(synced(t(1)))
  membership.rejoin('first')
  await pass(100)
  membership.rejoin('second')
  await pass(399)
  expect(reasons().at(-1)).toBe('first')
  await pass(1)
  expect(reasons().at(-1)).toBe('second')
})

test('a stable member joins again when a heartbeat finds its topic deleted', async () => {
  const { broker, cluster, reasons, listener } = await started()
  await pass(100)
  cluster.update(metadata({ t: 0 }))
  broker.metadata.mockResolvedValue(metadata({}))
  broker.syncGroup.mockResolvedValue(synced([]))
  await pass(1000)
  expect(reasons()[1]).toBe('topic t was deleted')
  expect(listener.heartbeat).toHaveBeenCalledTimes(broker.heartbeat.mock.calls.length)
})

test('a member that is expelled while it waits for a JoinGroup response joins again at once', async () => {
  const { broker, membership, reasons } = await started()
  broker.joinGroup.mockImplementationOnce(never)
  membership.rejoin('asked')
  await pass(100)
  broker.heartbeat.mockRejectedValueOnce(kafkaError('UNKNOWN_MEMBER_ID'))
  await pass(membership.options.heartbeatIntervalMs + 100)
  expect([membership.state, reasons().length]).toEqual(['consuming', 3])
})

test.each<[string, number, Step[]]>([
  ['in a stable group', 0, []],
  ['during a round', 1, [({ broker }) => broker.syncGroup.mockImplementation(never)]],
  ['with a revoked partition', 1, [({ busy }) => busy.add(0), gets(t(1))]],
])('a static member that stops %s sends %d LeaveGroup requests', async (_, count, steps) => {
  const parts = await started({ groupInstanceId: 'pod' })
  for (const step of steps) step(parts)
  parts.membership.rejoin('asked')
  await pass(100)
  parts.busy.clear()
  await timed(parts.member.stop())
  expect(parts.broker.leaveGroup).toHaveBeenCalledTimes(count)
})

test('a stop waits for a late heartbeat only until it is answered, and then commits', async () => {
  const { member, broker, membership, consumer } = await started()
  const answered = after(8000)
  broker.heartbeat.mockImplementation(() => answered)
  membership.joinGroupSent(6000)
  await pass(7000)
  expect((await timed(member.stop()))[1]).toBeLessThanOrEqual(2000)
  expect(consumer.flush).toHaveBeenCalled()
})

test('a stop waits for onPartitionsLost, but not for a heartbeat if no partition is left', async () => {
  const onPartitionsLost = () => after<void>(8000 - now())
  const { member, broker, membership } = await started({ onPartitionsLost })
  broker.heartbeat.mockRejectedValueOnce(kafkaError('ILLEGAL_GENERATION'))
  broker.joinGroup.mockImplementation(never)
  membership.joinGroupSent(6000)
  await pass(7000 - now())
  const stopping = member.stop()
  await pass(0)
  expect([membership.state, await timed(stopping)]).toEqual(['stopped', [undefined, 1000]])
})

test('a member keeps its partitions until a round turns out to be eager, and joins the next without them', async () => {
  const { broker, membership, partitions } = await started()
  const phasesAt: Record<string, string[]>[] = []
  const note = <Response>(request: string, response: Response) => {
    phasesAt.push({ [request]: partitions.held.map(({ phase }) => phase) })
    return response
  }
  broker.joinGroup.mockImplementation(async () => note('join', { ...joined, groupProtocol: stockName }))
  broker.syncGroup.mockImplementation(async () => note('sync', synced(t(0))))
  membership.rejoin('a stock member joins')
  await pass(1000)
  expect(phasesAt).toEqual([
    { join: ['active', 'active'] },
    { sync: ['draining', 'draining'] },
    { join: [] },
    { sync: [] },
  ])
})
