import { expect, test } from '@jest/globals'
import { Cluster } from '../cluster/cluster'
import type { Broker, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest } from '../cluster/requests'
import { createGroup } from '../group/membership'
import { toBuffer } from '../group/subscription'
import { ReportedGroup } from '../group/testing/reported-group'
import { encodeAssignment, encodeSubscription } from '../protocol'
import { PlansOnlyMember } from './plans-only-member'

const memberMetadata = toBuffer(encodeSubscription({ topics: ['orders'] }))
const memberAssignment = toBuffer(encodeAssignment({ partitions: [{ topic: 'orders', partitions: [0] }] }))

test('a plan whose SyncGroup failed is not reported with the next round', async () => {
  const assigned: string[] = []
  const { reporter, reports } = new ReportedGroup('sticky')
  const group = createGroup(new Cluster(null as never, 1000), reporter)
  group.callbacks.configure({
    onRebalance: report => void reports.push(report),
    onPartitionsAssigned: ({ memberId }) => void assigned.push(memberId),
  })
  group.topics.read = async () => ({ found: new Map([['orders', [[], []]]]), failed: new Map() })
  const plansOnlyMember = new PlansOnlyMember(group, () => {})
  let leaderId = 'a'
  const rebalancing = Object.assign(new Error(), { type: 'REBALANCE_IN_PROGRESS' })
  const coordinator = plansOnlyMember.observe({
    joinGroup: async () => ({ memberId: 'a', leaderId, groupProtocol: 'sticky' }) as JoinGroupResponse,
    syncGroup: async () => (leaderId === 'a' ? Promise.reject(rebalancing) : { memberAssignment }),
  } as unknown as Broker)

  await coordinator.joinGroup({ groupProtocols: [], sessionTimeout: 1000 } as unknown as JoinGroupRequest)
  await plansOnlyMember.assign([{ memberId: 'a', memberMetadata }])
  await expect(coordinator.syncGroup({} as SyncGroupRequest)).rejects.toBe(rebalancing)
  leaderId = 'b'
  await coordinator.joinGroup({ groupProtocols: [], sessionTimeout: 1000 } as unknown as JoinGroupRequest)
  await coordinator.syncGroup({ memberId: 'a', generationId: 2 } as SyncGroupRequest)
  expect(reports).toMatchObject([{ role: 'follower', plan: null, finished: null }])
  expect(assigned).toEqual(['a'])
})

test('a new leader reports that the former one has left, but not after a restart', async () => {
  const { reporter, reports } = new ReportedGroup('sticky')
  const group = createGroup(new Cluster(null as never, 1000), reporter)
  group.callbacks.configure({ onRebalance: report => void reports.push(report) })
  group.topics.read = async () => ({ found: new Map([['orders', [[], []]]]), failed: new Map() })
  const plansOnlyMember = new PlansOnlyMember(group, () => {})
  let leaderId = ''
  const coordinator = plansOnlyMember.observe({
    joinGroup: async () => ({ memberId: 'a', leaderId, groupProtocol: 'sticky' }) as JoinGroupResponse,
    syncGroup: async () => ({ memberAssignment }),
    leaveGroup: async () => {},
  } as unknown as Broker)
  async function roundLedBy(leader: string) {
    leaderId = leader
    await coordinator.joinGroup({ groupProtocols: [], sessionTimeout: 1000 } as unknown as JoinGroupRequest)
    if (leader === 'a') await plansOnlyMember.assign([{ memberId: 'a', memberMetadata }])
    await coordinator.syncGroup({ memberId: 'a', generationId: reports.length + 1 } as SyncGroupRequest)
    return reports.at(-1)
  }

  await roundLedBy('b')
  expect(await roundLedBy('a')).toMatchObject({ reason: 'the group is rebalancing', finished: { left: ['b'] } })
  await roundLedBy('c')
  await coordinator.leaveGroup({} as never)
  expect(await roundLedBy('a')).toMatchObject({ reason: 'first join', finished: { left: [] } })
})
