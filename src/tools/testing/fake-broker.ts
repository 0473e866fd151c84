import { jest } from '@jest/globals'
import { noHandOver } from '../../assignment/subscription'
import { Cluster } from '../../cluster/cluster'
import type { Broker } from '../../cluster/requests'
import { Coordinator } from '../../loop/group/coordinator'
import { listsOf } from '../../planner/input/claims'
import type { ClaimedPartitions } from '../../planner/types'
import * as wire from '../../protocol'
import type { Report } from '../inspect/report'
import { run } from './run'

export interface FakeMember {
  topics?: string[]
  assigned?: ClaimedPartitions
  /** The partitions that the member claimed in its last JoinGroup. `generation` is the generation of these claims. */
  claimed?: ClaimedPartitions
  /** Like `claimed`, for partitions that the member no longer held, as after a restart. Needs `says`. */
  released?: ClaimedPartitions
  generation?: number
  rackId?: string
  /** What the member told the leader, and what the leader answered, in the extensions of this package. */
  says?: Partial<wire.SubscriptionExtension>
  told?: Partial<wire.AssignmentExtension>
  /** Bytes that replace those which the fields above would give. */
  bytes?: { memberMetadata?: Buffer; memberAssignment?: Buffer }
}

/** The description of a stable group `g`. Subscriptions and assignments go through the real encoders. */
export function groupOf(members: Record<string, FakeMember>, protocol = 'cooperative-sticky') {
  const described = Object.entries(members).map(([memberId, member]) => ({
    memberId,
    clientId: `client-${memberId}`,
    clientHost: '/10.0.0.1',
    memberMetadata: Buffer.from(metadataOf(member, protocol)),
    memberAssignment: Buffer.from(wire.encodeAssignment({ partitions: listsOf(member.assigned), ...member.told })),
    ...member.bytes,
  }))
  return { groupId: 'g', protocol, protocolType: 'consumer', state: 'Stable', members: described }
}

function metadataOf(
  { topics = [], claimed, released, generation = -1, rackId = '', says }: FakeMember,
  protocol: string,
) {
  const ownedPartitions = listsOf(claimed)
  if (protocol === 'sticky')
    return wire.encodeSubscription({ topics, rackId, userData: wire.encodeStickyUserData(ownedPartitions, generation) })
  const extension = { ...noHandOver, coPartitioned: [], revoked: [], ...says }
  const standard = released ? wire.encodeStickyUserData(listsOf(released), generation) : new Uint8Array(4)
  const userData = says ? wire.extendUserData(standard, extension) : null
  return wire.encodeSubscription({ topics, rackId, userData, ownedPartitions, generationId: generation })
}

export const refuse = (code: number) => async (): Promise<never> => {
  throw require('kafkajs/src/protocol/error').createErrorFromCode(code)
}

/**
 * Makes the commands talk to a fake cluster, and returns its responders, which a test may replace. Even partitions are
 * in rack r0, odd ones in r1. Each partition has a lag of 6 records, except partition 0, which has no commit.
 */
export function fakeCluster(sizes: Record<string, number>, group: ReturnType<typeof groupOf>): Broker {
  const ids = (topic: string) => [...Array(sizes[topic] ?? 0).keys()]
  const at = (offset: string) => (partition: number) => ({ partition, offset })
  const commitsOf = (topic: string) => ({ topic, partitions: [at('-1')(0), ...ids(topic).slice(1).map(at('3'))] })
  const endsOf = (topic: string) => ({ topic, partitions: ids(topic).map(at('9')) })
  const partitionOf = (id: number) => ({ partitionId: id, leader: id % 2, replicas: [id % 2], isr: [id % 2] })
  const brokers = [0, 1].map(nodeId => ({ nodeId, host: 'a', port: nodeId, rack: `r${nodeId}` }))
  const topicOf = (topic: string) => ({ topic, topicErrorCode: 0, partitionMetadata: ids(topic).map(partitionOf) })
  const broker = {
    describeGroups: async () => ({ groups: [group] }),
    metadata: async topics => ({ brokers, topicMetadata: topics.map(topicOf) }),
    offsetFetch: async () => ({ responses: Object.keys(sizes).map(commitsOf) }),
    listOffsets: async ({ topics }) => ({ responses: topics.map(({ topic }) => endsOf(topic)) }),
  } satisfies Partial<Broker> as unknown as Broker
  jest.spyOn(Cluster.prototype, 'send').mockImplementation((_, request) => request(broker, true))
  jest.spyOn(Coordinator.prototype, 'send').mockImplementation(request => request(broker))
  return broker
}

export const inspect = (flags = '') => run(`inspect --brokers a:1 --group g ${flags}`.trim())

export const inspectJson = async (flags = ''): Promise<Report & { error?: { code: string; message: string } }> =>
  JSON.parse((await inspect(`--format json ${flags}`)).stdout)
