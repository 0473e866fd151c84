import { jest } from '@jest/globals'
import { toBuffer } from '../../../assignment/subscription'
import { Cluster } from '../../../cluster/cluster'
import type { Connect, ConnectionOptions } from '../../../cluster/connection'
import { connectionClosed } from '../../../cluster/failures'
import type { Address, Broker, GroupMember } from '../../../cluster/requests'
import type { AssignorOptions } from '../../../options'
import { memberOptions } from '../../../options/defaults'
import {
  type AssignmentExtension,
  encodeAssignment,
  encodeSubscription,
  type PartitionList,
  type SubscriptionFields,
} from '../../../protocol'
import type { Round } from '../../../report/reporter'
import { unguarded } from '../../../support/background'
import { Condition } from '../../../support/timing'
import type { Coordinator } from '../coordinator'
import { createGroup } from '../group'
import type { PartitionConsumer } from '../member-interfaces'
import { Membership } from '../membership'
import type { Partition } from '../partitions'
import { useFakeTimers } from './fake-timers'
import { ReportedGroup } from './reported-group'

const { errorCodes, createErrorFromCode } = require('kafkajs/src/protocol/error')

/** kafkajs' error for a response with this error code, such as `UNKNOWN_MEMBER_ID`. */
export const kafkaError = (type: string): Error =>
  createErrorFromCode(errorCodes.find((each: { type: string }) => each.type === type).code)

export const t = (...partitions: number[]) => [{ topic: 't', partitions }]
export const host = (nodeId: number): Address => ({ nodeId, host: `kafka${nodeId}`, port: 9092 })
export const joined = {
  memberId: 'a',
  generationId: 1,
  groupProtocol: 'cooperative-sticky',
  leaderId: 'b',
  members: [],
}

export const groupMember = (memberId: string, fields: Partial<SubscriptionFields> = {}): GroupMember => ({
  memberId,
  memberMetadata: toBuffer(encodeSubscription({ topics: ['t'], ...fields })),
})

/** A DescribeGroups response. */
export function described(members: GroupMember[], state = 'Stable') {
  const rest = { memberAssignment: Buffer.alloc(0), clientId: '', clientHost: '' }
  const group = { groupId: 'orders-service', state, protocolType: 'consumer', protocol: 'cooperative-sticky' }
  return { groups: [{ ...group, members: members.map(member => ({ ...member, ...rest })) }] }
}

/** A Metadata response with these partition counts. */
export const metadata = (sizes: Record<string, number>) => ({
  brokers: [{ ...host(1), rack: 'east' }],
  topicMetadata: Object.entries(sizes).map(([topic, length]) => ({
    topic,
    topicErrorCode: 0,
    partitionMetadata: Array.from({ length }, (_, partitionId) => ({ partitionId, leader: 1, replicas: [1], isr: [] })),
  })),
})

/**
 * Test helper: the real objects of a cooperative consumer that has not joined yet, with a session of 30 s. It
 * subscribes to `t`, which has four partitions. Each request goes to a mock in `broker`, which by default accepts it.
 * The test goes on with fake timers.
 */
export function fakeGroup(options: AssignorOptions = {}) {
  useFakeTimers()
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  const broker = {
    metadata: jest.fn<Broker['metadata']>(async () => metadata({ t: 4 })),
    findGroupCoordinator: jest.fn<Broker['findGroupCoordinator']>(async () => ({ coordinator: host(1) })),
    joinGroup: jest.fn<Broker['joinGroup']>(async () => ({ ...joined })),
    syncGroup: jest.fn<Broker['syncGroup']>(async () => ({ memberAssignment: Buffer.alloc(0) })),
    heartbeat: jest.fn<Broker['heartbeat']>(async () => {}),
    leaveGroup: jest.fn<Broker['leaveGroup']>(async () => {}),
    describeGroups: jest.fn<Broker['describeGroups']>(async () => described([groupMember('a')])),
  }
  /** The connections to the coordinator, in the order of their creation. */
  const connections: (ConnectionOptions & { isOpen: boolean })[] = []
  const connect: Connect = (_, settings) => {
    const state = { ...settings, isOpen: true }
    if (settings) connections.push(state)
    const closing = new Condition()
    const closed = closing.wait().then(() => Promise.reject(connectionClosed('Closed')))
    closed.catch(() => {})
    return {
      send: request => Promise.race([closed, request(broker as unknown as Broker, true)]),
      close() {
        state.isOpen = false
        closing.notify()
      },
    }
  }
  const { reporter, lines } = new ReportedGroup('cooperative-sticky', options)
  const group = createGroup(new Cluster(connect, 300_000), reporter, unguarded)
  const config = { groupId: reporter.groupId, sessionTimeout: 30_000, rebalanceTimeout: 60_000 }
  const settings = memberOptions({ stateDirectory: false, ...options }, { ...config, heartbeatInterval: 3000 })
  const membership = new Membership(group, config, settings)
  group.subscription.configure(['cooperative-sticky'])
  group.subscription.subscribe(['t'])
  group.callbacks.options = options
  group.cluster.open(['t'])
  group.cluster.update(metadata({ t: 4 }))
  group.coordinator.open(settings.instanceId())
  return { ...group, group, membership, broker, connections, lines }
}

/** Gives a member an id or a generation, as a JoinGroup response would. */
export const pretend = (coordinator: Coordinator, identity: { memberId?: string; generation?: number }) =>
  Object.assign(coordinator, identity)

/** Like `fakeGroup`, but as the member `a`, which has got t-0 and t-1 from the leader `b` in generation 1. */
export function fakeMember(options: AssignorOptions = {}) {
  const member = fakeGroup(options)
  pretend(member.coordinator, { memberId: 'a', generation: 1 })
  member.membership.enter('consuming')
  member.membership.joinGroupSent(member.membership.sessionMs)
  member.membership.synced({ generation: 1, leaderId: 'b', isCooperative: true } as Round)
  member.partitions.assign(t(0, 1), 1)
  return member
}

export type FakeGroup = ReturnType<typeof fakeGroup>

/** Mocks of a member's consume loop and listener. `busy` has the ids of the partitions whose handlers are running. */
export function fakeConsumer() {
  const busy = new Set<number>()
  const consumer = {
    assigned: jest.fn(),
    phasesChanged: jest.fn(),
    isBusy: ({ id }: Partition) => busy.has(id),
    staysUntil: jest.fn<PartitionConsumer['staysUntil']>(() => 0),
    flush: jest.fn<PartitionConsumer['flush']>(async () => {}),
    backOff: jest.fn<PartitionConsumer['backOff']>(),
    isStuck: jest.fn(() => false),
    keepsFailing: jest.fn(() => false),
    loads: () => ({ partitions: [], concurrency: 1, busyWorkers: 0, growing: [] }),
  }
  const listener = {
    joining: jest.fn(),
    joined: jest.fn(),
    releasing: async () => {},
    heartbeat: jest.fn(),
    failed: jest.fn(),
  }
  return { busy, consumer, listener }
}

/** A SyncGroup response. */
export const synced = (partitions: PartitionList[], extension: Partial<AssignmentExtension> = {}) => ({
  memberAssignment: toBuffer(encodeAssignment({ partitions, ...extension })),
})
