import { expect, test } from '@jest/globals'
import { stockName } from '../report/rebalance-report'
import { now } from '../timing'
import { ProtocolProbe } from './protocol-probe'
import { after, described, fakeMember, groupMember, joined, kafkaError, never } from './testing/fake-group'
import { timed, withFakeTimers } from './testing/fake-timers'

withFakeTimers()

const refuse = (type: string) => () => Promise.reject(kafkaError(type))
const [yes, no] = [refuse('UNKNOWN_MEMBER_ID'), refuse('INCONSISTENT_GROUP_PROTOCOL')]

/** A member whose broker answers probes as Apache Kafka does, in a group whose members all have `offered`. */
function start(leaderId = 'b') {
  const member = fakeMember({}, { leaderId })
  const offered = new Set(['cooperative-sticky', stockName])
  const { joinGroup } = member.broker
  joinGroup.mockImplementation(({ groupProtocols }) =>
    (groupProtocols.some(({ name }) => offered.has(name)) ? yes : no)(),
  )
  const probe = new ProtocolProbe(member.membership, member.group)
  const acceptHeartbeat = async () => (member.membership.stableAt = await timed(after(10)).then(now))
  return { ...member, offered, probe, joinGroup, acceptHeartbeat }
}

test.each([
  ['a member', 'leader', 3],
  ['the broker (KIP-848)', '', 1],
])('the broker is tested first only if members plan: last plan by %s', async (_, leaderId, expected) => {
  const { probe, joinGroup } = start(leaderId)
  expect([await probe.mayKeepPartitions(), joinGroup.mock.calls.length]).toEqual([true, expected])
  expect([await probe.mayKeepPartitions(), joinGroup.mock.calls.length]).toEqual([true, expected + 1])
})

test('a member keeps its partitions only if it is cooperative and all others are, and asks only if it has some', async () => {
  const { probe, joinGroup, offered, partitions, subscription, lines } = start()
  offered.delete('cooperative-sticky')
  expect(await probe.mayKeepPartitions()).toBe(false)
  partitions.giveUp(partitions.held)
  expect(await probe.mayKeepPartitions()).toBe(true)
  subscription.strategies = ['cooperative-sticky', 'range']
  expect([await probe.mayKeepPartitions(), joinGroup.mock.calls.length, lines]).toEqual([false, 3, []])
  expect(joinGroup.mock.calls[0]![0].groupProtocols[0]!.name).toBe('no-such-protocol')
})

test.each([
  ['checks ids before protocols', yes, 3, 0],
  ['checks ids before protocols', refuse('FENCED_INSTANCE_ID'), 3, 0],
  ['refuses every protocol', no, 6, 0],
  ['accepts unknown ids', async () => joined, 3, 0],
  ['Error: odd', () => Promise.reject(new Error('odd')), 3, 0],
  ['no response', never, 3, 6000],
])('after three attempts a member gives up on a broker, and warns: %s', async (response, answer, probes, ms) => {
  const { probe, joinGroup, lines, connections } = start()
  joinGroup.mockImplementation(answer)
  expect(await timed(probe.mayKeepPartitions())).toEqual([false, ms])
  expect(await probe.mayKeepPartitions()).toBe(false)
  expect(joinGroup).toHaveBeenCalledTimes(probes)
  expect(connections.filter(({ isOpen }) => !isOpen)).toHaveLength(ms ? 3 : 0)
  const message = expect.stringContaining('all partitions pause')
  expect(lines).toMatchObject([{ level: 'warn', fields: { event: 'not-cooperative', response }, message }])
})

test('a slow broker gets more time for the next probe', async () => {
  const { probe, joinGroup, broker } = start()
  joinGroup.mockImplementation(never)
  broker.describeGroups.mockImplementation(() => after(100, described([groupMember('a')])))
  expect(await timed(probe.mayKeepPartitions())).toEqual([false, 2100 + 2500 + 2500])
})

test.each([described([groupMember('b')]), { groups: [] }])(
  'a removed member does not blame the broker',
  async group => {
    const { probe, joinGroup, broker, lines } = start()
    joinGroup.mockImplementationOnce(yes)
    broker.describeGroups.mockResolvedValue(group)
    expect([await probe.mayKeepPartitions(), await probe.mayKeepPartitions(), lines]).toEqual([false, true, []])
  },
)

test('a probe that the broker has admitted is removed from the group, and none follows', async () => {
  const { probe, joinGroup, broker, lines } = start()
  const memberId = 'sticky-assignor-probe-1'
  joinGroup.mockImplementation(never)
  broker.describeGroups.mockResolvedValue(described([groupMember('a'), groupMember(memberId)]))
  broker.leaveGroup.mockImplementation(yes)
  expect(await timed(probe.mayKeepPartitions())).toEqual([false, 2000])
  expect(broker.leaveGroup.mock.calls).toEqual([[{ groupId: 'orders-service', memberId }]])
  expect(lines).toMatchObject([{ fields: { response: 'accepts unknown ids' } }])
})

test('a leader checks for a reload after each round and each failover, once a heartbeat has got through', async () => {
  const { probe, membership, coordinator, acceptHeartbeat } = start('a')
  const isDue = async () => {
    const before = probe.isReloadCheckDue
    await acceptHeartbeat()
    return [before, probe.isReloadCheckDue]
  }
  expect(await isDue()).toEqual([false, true])
  await probe.checkAfterReload()
  coordinator.mayHaveReloaded = true
  expect(await isDue()).toEqual([false, true])
  await probe.checkAfterReload()
  expect(await isDue()).toEqual([false, false])
  Object.assign(membership, { lastRound: { leaderId: 'a' }, syncedAt: now() })
  expect(await isDue()).toEqual([false, true])
  coordinator.memberId = 'follower'
  expect([await isDue(), membership.rejoinReason]).toEqual([[false, false], null])
})

test.each([
  [[true, false], false, true],
  [[false], true, true],
  [[false], false, false],
  [[false, false], true, false],
  [[true, true], true, false],
])(
  "if stock kafkajs' protocol is offered %j, and a reload is %j, a rebalance is %j",
  async (steps, reload, rejoins) => {
    const { probe, membership, coordinator, offered } = start('a')
    for (const [i, isOffered] of steps.entries()) {
      if (!isOffered) offered.delete(stockName)
      coordinator.mayHaveReloaded = reload && i === steps.length - 1
      await probe.checkAfterReload()
    }
    expect(membership.rejoinReason).toEqual(rejoins ? expect.stringContaining('has forgotten') : null)
  },
)

test('a check is repeated if the coordinator is down, but not if it cannot be trusted', async () => {
  const { probe, membership, coordinator, subscription, broker, joinGroup, acceptHeartbeat, lines } = start('a')
  subscription.strategies = ['sticky']
  coordinator.mayHaveReloaded = true
  joinGroup.mockImplementation(yes)
  broker.describeGroups.mockImplementationOnce(refuse('GROUP_LOAD_IN_PROGRESS'))
  for (const isDueAgain of [true, false]) {
    await probe.checkAfterReload()
    expect(coordinator.mayHaveReloaded).toBe(isDueAgain)
    coordinator.mayHaveReloaded = true
    await acceptHeartbeat()
    expect([probe.isReloadCheckDue, membership.rejoinReason, lines]).toEqual([isDueAgain, null, []])
  }
})
