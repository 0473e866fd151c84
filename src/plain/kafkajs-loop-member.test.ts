import { expect, jest, test } from '@jest/globals'
import type { Broker, JoinGroupRequest, SyncGroupRequest } from '../cluster/requests'
import { fakeGroup, groupMember, joined, kafkaError, synced, t } from '../loop/group/testing/fake-group'
import { pass } from '../loop/group/testing/fake-timers'
import type { RebalanceReport } from '../report/rebalance-report'
import { FetchGate } from './fetch-gate'
import { KafkaJSLoopMember } from './kafkajs-loop-member'

/** The member `a` under kafkajs' own loop. `roundLedBy()` sends the requests of a round, and returns its report. */
function start() {
  const reports: RebalanceReport[] = []
  const callbacks = { onPartitionsAssigned: jest.fn(), onPartitionsRevoked: jest.fn() }
  const { group, broker } = fakeGroup({ onRebalance: report => reports.push(report), ...callbacks })
  broker.syncGroup.mockResolvedValue(synced(t(0)))
  const listener = { joining() {}, refused() {}, synced() {}, started() {}, ended() {} }
  const member = new KafkaJSLoopMember(group, new FetchGate(), listener)
  const coordinator = member.observe(broker as unknown as Broker)
  async function roundLedBy(leaderId: string) {
    broker.joinGroup.mockResolvedValue({ ...joined, leaderId })
    await coordinator.joinGroup({ groupProtocols: [], sessionTimeout: 1000 } as unknown as JoinGroupRequest)
    if (leaderId === 'a') await member.assign([groupMember('a')])
    await coordinator.syncGroup({ memberId: 'a', generationId: reports.length + 1 } as SyncGroupRequest)
    return reports.at(-1)
  }
  return { broker, member, coordinator, reports, ...callbacks, roundLedBy }
}

test('a plan whose SyncGroup failed is not reported with the next round', async () => {
  const { broker, reports, onPartitionsAssigned, roundLedBy } = start()
  broker.syncGroup.mockRejectedValueOnce(kafkaError('REBALANCE_IN_PROGRESS'))
  await expect(roundLedBy('a')).rejects.toMatchObject({ type: 'REBALANCE_IN_PROGRESS' })
  await roundLedBy('b')
  expect(reports).toMatchObject([{ role: 'follower', plan: null, finished: null }])
  expect(onPartitionsAssigned.mock.calls).toMatchObject([[{ memberId: 'a' }]])
})

test('a repeated round is reported once, but calls onPartitionsAssigned for the partitions that it has revoked', async () => {
  const { member, reports, onPartitionsAssigned, onPartitionsRevoked, roundLedBy } = start()
  await roundLedBy('b').then(() => pass(1))
  await roundLedBy('b').then(() => pass(1))
  const call = [{ generation: 1, partitions: { t: [0] } }]
  expect(reports).toHaveLength(1)
  expect(onPartitionsRevoked.mock.calls).toMatchObject([call])
  expect(onPartitionsAssigned.mock.calls).toMatchObject([call, call])
  expect(member.assigned).toEqual(t(0))
})

test('a new leader reports that the former one has left, but not after a restart', async () => {
  const { coordinator, roundLedBy } = start()
  await roundLedBy('b')
  expect(await roundLedBy('a')).toMatchObject({ reason: 'the group is rebalancing', finished: { left: ['b'] } })
  await roundLedBy('c')
  await coordinator.leaveGroup({} as never)
  expect(await roundLedBy('a')).toMatchObject({ reason: 'first join', finished: { left: [] } })
})
