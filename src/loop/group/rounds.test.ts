import { expect, jest, test } from '@jest/globals'
import { readAssignment } from '../../assignment/round-end'
import type { JoinGroupResponse } from '../../cluster/requests'
import type { AssignorOptions } from '../../options'
import { decodeAssignment, encodeStickyUserData, stockName } from '../../protocol'
import { LoadReports } from '../load/load-reports'
import { HandOver } from './hand-over/hand-over'
import { Rounds } from './rounds'
import {
  type FakeGroup,
  fakeConsumer,
  fakeGroup,
  groupMember,
  host,
  joined,
  kafkaError,
  metadata,
  synced,
  t,
} from './testing/fake-group'
import { after, timed } from './testing/fake-timers'
import { TopicWatch } from './topic-watch'

/** `round()` runs one round, in which JoinGroup takes 30 ms and SyncGroup 5 ms. */
function start(options: AssignorOptions = {}) {
  const member = fakeGroup(options)
  const { membership, group, broker } = member
  const handOver = new HandOver(membership, group, () => false)
  const topicWatch = new TopicWatch(group, () => {})
  const loadReports = new LoadReports(membership, fakeConsumer().consumer.loads, group.reporter)
  const rounds = new Rounds(membership, group, handOver, topicWatch, loadReports)
  async function round(assignment = synced([]), response: Partial<JoinGroupResponse> = {}) {
    broker.joinGroup.mockImplementation(() => after(30, { ...joined, ...response }))
    broker.syncGroup.mockImplementation(() => after(5, assignment))
    return rounds.apply((await timed(rounds.joinAndSync()))[0])
  }
  return { ...member, handOver, topicWatch, rounds, round }
}

const leading = { leaderId: 'a', members: [groupMember('a')] }

test('a round is reported with its reason, its times and the assignment before it', async () => {
  const { round, membership, subscription } = start()
  membership.wasLost = true
  const first = await round(synced([...t(0, 1), { topic: 'other', partitions: [0] }]))
  expect(first).toMatchObject({
    round: { reason: 'first join', afterLoss: true, before: [], assigned: t(0, 1), plan: null, noticedAt: null },
    assignedTopics: ['other', 't'],
  })
  const second = await round(synced(t(1, 2)), { generationId: 2 })
  expect(second.round).toMatchObject({ afterLoss: false, before: t(0, 1), joinMs: 30, durationMs: 35, stableAt: 30 })
  expect(subscription).toMatchObject({ revoked: t(0), last: { generation: 2, partitions: t(1, 2) } })
  expect(membership).toMatchObject({ syncedAt: 70, isInRound: false, rejoinReason: null })
})

test('a partition is read from its start if the leader or this member has seen it added', async () => {
  const { round, cluster } = start()
  cluster.update(metadata({ t: 5 }))
  const { gained } = await round(synced(t(2, 3, 4), { added: t(3) }))
  expect(gained.map(({ id }) => cluster.added.isNew('t', id))).toEqual([false, true, true])
})

test('onWarmUp gets no topic to which the consumer has not subscribed', async () => {
  const onWarmUp = jest.fn<NonNullable<AssignorOptions['onWarmUp']>>()
  const { round } = start({ onWarmUp })
  const incoming = ['other', 't'].map(topic => ({ topic, partitions: [1], from: 'b', isRevoked: false }))
  await round(synced([], { incoming }))
  expect(onWarmUp.mock.calls.map(([{ partitions }]) => partitions)).toEqual([{ t: [1] }])
})

test('the added partitions of an unsubscribed topic are dropped, so that a very long name costs nothing', () => {
  const { memberAssignment } = synced(t(0), { added: [...t(0), { topic: 'x'.repeat(32_000), partitions: [0] }] })
  expect(readAssignment(fakeGroup(), memberAssignment).extension.added.map(({ topic }) => topic[0])).toEqual(['t'])
})

test.each([
  [stockName, [], t(0)],
  [stockName, t(1), t(1)],
  ['sticky', [], []],
])('after %s has assigned %j, the former owner of t-0 claims %j', async (groupProtocol, assigned, claimed) => {
  const { round, subscription } = start()
  await round(synced(t(0)))
  await round(synced(assigned), { groupProtocol })
  expect(subscription.last?.partitions).toEqual(claimed)
})

test.each([
  [[], 0],
  [[0, 0, 0], 1],
])('the assignment %j causes %d warnings', async (bytes, length) => {
  const { round, lines } = start()
  await round({ memberAssignment: Buffer.from(bytes) })
  const fields = { event: 'assignment-unreadable', reason: expect.any(String) }
  expect(lines).toMatchObject(Array(length).fill({ fields, message: expect.stringContaining('cannot be read') }))
})

test.each([
  ['joinGroup', 'REBALANCE_IN_PROGRESS', true, 'first join', false],
  ['joinGroup', 'INVALID_SESSION_TIMEOUT', true, 'first join', false],
  ['syncGroup', 'REBALANCE_IN_PROGRESS', false, null, true],
  ['syncGroup', 'NOT_COORDINATOR_FOR_GROUP', true, null, true],
] as const)(
  'a round whose %s fails with %s is unfinished: %s',
  async (api, type, isUnfinished, rejoinReason, hasPlan) => {
    const { rounds, broker, membership } = start()
    broker.joinGroup.mockResolvedValue({ ...joined, ...leading })
    broker[api].mockImplementationOnce(async () => {
      expect(membership).toMatchObject({ isInRound: true, roundStep: hasPlan ? 'sending-plan' : 'joining' })
      throw kafkaError(type)
    })
    await expect(timed(rounds.joinAndSync())).rejects.toMatchObject({ type })
    expect([rounds.isUnfinished, membership]).toMatchObject([isUnfinished, { rejoinReason, isInRound: false }])
  },
)

test('a follower sends no plan, and asking for a member id counts as being in a round', async () => {
  const { rounds, round, broker, membership } = start()
  const asking = rounds.requestMemberId()
  expect(membership.isInRound).toBe(true)
  await asking
  expect(membership.isInRound).toBe(false)
  let roundStep: string | undefined
  setTimeout(() => ({ roundStep } = membership), 32)
  await round()
  expect(roundStep).toBe('joining')
  expect(broker.syncGroup.mock.calls).toEqual([
    [{ groupId: 'orders-service', generationId: 1, memberId: 'a', groupAssignment: [] }],
  ])
})

test('a leaving member keeps the usual session if the broker refuses the short one, and only then', async () => {
  const { rounds, round, handOver, broker, membership } = start({ version: '1' })
  await round(synced(t(0)))
  membership.enter('consuming')
  void handOver.leave(60_000)
  broker.joinGroup.mockRejectedValueOnce(kafkaError('REBALANCE_IN_PROGRESS'))
  await expect(rounds.joinAndSync()).rejects.toThrow()
  expect(membership.sessionMs).toBe(6000)
  broker.joinGroup.mockRejectedValueOnce(kafkaError('INVALID_SESSION_TIMEOUT'))
  await round()
  expect(broker.joinGroup.mock.calls.map(([each]) => each.sessionTimeout)).toEqual([30_000, 6000, 6000, 30_000])
  expect(membership.sessionMs).toBe(30_000)
})

test.each([
  [t(0), [[], []]],
  [t(), [t(0, 2), t(1, 3)]],
])(
  "under stock kafkajs' protocol, a leader assigns nothing while a member holds partitions: %j",
  async (ownedPartitions, expected) => {
    const { round, broker } = start()
    const members = [groupMember('a'), groupMember('b', { ownedPartitions })]
    await round(synced([]), { leaderId: 'a', groupProtocol: stockName, members })
    const sent = broker.syncGroup.mock.calls[0]![0].groupAssignment.map(each => decodeAssignment(each.memberAssignment))
    expect(sent).toMatchObject(expected.map(partitions => ({ partitions, problem: null })))
  },
)

test('a leader that cannot plan logs that, and repeats the round', async () => {
  const { round, broker, lines } = start()
  broker.metadata.mockRejectedValue(new Error('a bug'))
  await expect(round(synced([]), leading)).rejects.toMatchObject({ message: 'planning failed', retriable: true })
  const fields = { event: 'plan-failed', strategy: 'cooperative-sticky', error: 'Error: a bug' }
  expect(lines).toMatchObject([
    { level: 'error', fields, message: 'Computing the assignment failed; the leader starts another rebalance' },
  ])
  broker.metadata.mockRejectedValue(kafkaError('TOPIC_AUTHORIZATION_FAILED'))
  await expect(round(synced([]), leading)).rejects.toMatchObject({ type: 'TOPIC_AUTHORIZATION_FAILED' })
})

test('a leader reports who has joined since its last plan, unless another member has led in between', async () => {
  const { round, coordinator } = start()
  const lead = async (...ids: string[]) =>
    (await round(synced([]), { leaderId: 'a', members: ids.map(id => groupMember(id)) })).round.plan
  await lead('a')
  coordinator.failed(kafkaError('GROUP_LOAD_IN_PROGRESS'))
  expect(coordinator.mayHaveReloaded).toBe(true)
  expect(await lead('a', 'c')).toMatchObject({ joined: ['c'], left: [], planFailed: false })
  expect(coordinator.mayHaveReloaded).toBe(false)
  await round()
  expect(await lead('a', 'd')).toMatchObject({ joined: [], left: ['b'] })
})

test.each([
  [{ groupInstanceId: 'pod' }, 1],
  [{}, 0],
])('with %j, %d of two rounds look for topics that changed during a restart', async (options, count) => {
  const { round, topicWatch } = start(options)
  const afterRestart = jest.spyOn(topicWatch, 'afterRestart').mockResolvedValue()
  const watch = jest.spyOn(topicWatch, 'watch').mockResolvedValue()
  await round()
  expect(afterRestart).toHaveBeenCalledTimes(count)
  await round()
  expect([afterRestart.mock.calls.length, watch.mock.calls.length]).toEqual([count, 2 - count])
})

test.each([
  ['range', ['topics-separated']],
  ['sticky', []],
  ['cooperative-sticky', []],
  [null, []],
])('a sticky leader that separates topics after a round of %s warns: %j', async (before, events) => {
  const { round, broker, lines } = start()
  broker.metadata.mockResolvedValue(metadata({ t: 3, u: 3 }))
  const topics = ['t', 'u']
  const members = ['a', 'b'].map((id, i) =>
    groupMember(id, { topics, generationId: 1, ownedPartitions: topics.map(topic => ({ topic, partitions: [i] })) }),
  )
  if (before) await round(synced([]), { groupProtocol: before })
  await round(synced([]), { leaderId: 'a', members })
  expect(lines.filter(({ level }) => level === 'warn').map(({ fields }) => fields.event)).toEqual(events)
})

const afterEagerRound = { userData: encodeStickyUserData(t(0), 1) }

test.each<[string, boolean, Parameters<typeof groupMember>[1][], (member: FakeGroup) => void]>([
  ['the other members come from an eager rebalance', true, [afterEagerRound], () => {}],
  ['the group is new', false, [{}], () => {}],
  ['only one of the others has lost its partitions', false, [afterEagerRound, { ownedPartitions: t(1) }], () => {}],
  ['all have restarted after a crash', false, [afterEagerRound], each => each.subscription.rememberAssignment(1, t(1))],
  [
    'it is eager itself',
    false,
    [afterEagerRound],
    each => each.subscription.configure(['cooperative-sticky', 'range']),
  ],
])('a leader in its first round warns of joined topics if %s: %s', async (_, warns, others, prepare) => {
  const member = start()
  prepare(member)
  member.broker.metadata.mockResolvedValue(metadata({ t: 3, u: 3 }))
  const members = [{}, ...others].map((fields, i) => groupMember('abc'[i]!, { topics: ['t', 'u'], ...fields }))
  await member.round(synced([]), { leaderId: 'a', members })
  expect(member.lines.some(({ fields }) => fields.event === 'topics-separated')).toBe(warns)
})

test.each([
  ['cooperative-sticky', true],
  ['roundrobin', false],
])("under kafkajs' protocol, a leader with the assignor %s advises coPartitioned: %s", async (strategy, warns) => {
  const { round, broker, subscription, lines } = start()
  subscription.configure([strategy])
  broker.metadata.mockResolvedValue(metadata({ t: 3, u: 3 }))
  await round(synced([]), {
    leaderId: 'a',
    groupProtocol: stockName,
    members: [groupMember('a', { topics: ['t', 'u'] })],
  })
  expect(lines.some(({ fields }) => fields.event === 'topics-separated')).toBe(warns)
})

test('a leader prefers the racks of the members, and watches all topics of the group', async () => {
  const { round, broker, topicWatch } = start()
  const watch = jest.spyOn(topicWatch, 'watch').mockResolvedValue()
  const { brokers, topicMetadata } = metadata({ u: 2 })
  topicMetadata[0]!.partitionMetadata[0]!.replicas = [2]
  broker.metadata.mockResolvedValue({ brokers: [...brokers, { ...host(2), rack: 'west' }], topicMetadata })
  const members = Object.entries({ a: 'east', b: 'west' }).map(([id, rackId]) =>
    groupMember(id, { topics: ['u'], rackId }),
  )
  await round(synced([]), { leaderId: 'a', members })
  const sent = broker.syncGroup.mock.calls[0]![0].groupAssignment
  expect(sent.map(each => decodeAssignment(each.memberAssignment).partitions[0]!.partitions)).toEqual([[1], [0]])
  expect(watch.mock.calls).toEqual([[['u'], new Map([['u', [['west'], ['east']]]])]])
})
