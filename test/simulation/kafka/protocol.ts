// The Kafka APIs that the simulated brokers support, as schemas for codec.ts. Source: https://kafka.apache.org/protocol
import {
  bytes,
  type Decoded,
  decode,
  type Encodable,
  int8,
  int16,
  int32,
  int64,
  nullableString,
  since,
  string,
} from './codec'

/** `version` is the lowest that the brokers offer, and `max` the highest. From `flexibleSince` on, see `Format`. */
const api = <Schema>(
  key: number,
  version: number,
  schema: Schema,
  { max = version, flexibleSince = Infinity } = {},
) => ({ key, version, max, flexibleSince, schema })
const byTopic = <Fields>(fields: Fields) => [{ topic: string, partitions: [{ partition: int32, ...fields }] }]
const partitionIds = [{ topic: string, partitions: [int32] }]
const status = { throttleMs: int32, error: int16 }
const address = { id: int32, host: string, port: int32 }
const memberIds = { memberId: string, instanceId: nullableString }
const groupMember = { groupId: string, generation: int32, ...memberIds }
const producer = { producerId: int64, producerEpoch: int16 }
const committed = { offset: int64, metadata: string }
const commitResponse = { throttleMs: int32, topics: byTopic({ error: int16 }) }
const partitionMetadata = {
  error: int16,
  id: int32,
  leader: int32,
  epoch: since(7, int32),
  replicas: [int32],
  isr: [int32],
  offline: [int32],
}
const describedMember = { id: string, clientId: string, host: string, metadata: bytes, assignment: bytes }

/** The key, version and request of each API. A schema omits the trailing fields that the simulated brokers ignore. */
export const requests = {
  ApiVersions: api(18, 2, {}),
  SaslHandshake: api(17, 1, { mechanism: string }),
  SaslAuthenticate: api(36, 1, {}),
  // Version 9 tells a client that the epochs can be trusted, and 11 that the broker is at least Kafka 2.8. No client
  // here sends more than 7.
  Metadata: api(3, 6, { topics: [string] }, { max: 11, flexibleSince: 9 }),
  ListOffsets: api(2, 2, { replica: int32, readCommitted: int8, topics: byTopic({ timestamp: int64 }) }),
  OffsetForLeaderEpoch: api(23, 3, { replica: int32, topics: byTopic({ currentEpoch: int32, epoch: int32 }) }),
  // Version 15 tells a client that the broker is at least Kafka 3.5. No client here sends more than 11.
  Fetch: api(
    1,
    11,
    {
      replica: int32,
      maxWait: int32,
      minBytes: int32,
      maxBytes: int32,
      readCommitted: int8,
      sessionId: int32,
      sessionEpoch: int32,
      topics: byTopic({ leaderEpoch: int32, offset: int64, start: int64, maxBytes: int32 }),
      forgotten: partitionIds,
      rack: string,
    },
    { max: 15, flexibleSince: 12 },
  ),
  FindCoordinator: api(10, 1, {}),
  JoinGroup: api(11, 5, {
    groupId: string,
    sessionTimeout: int32,
    rebalanceTimeout: int32,
    ...memberIds,
    protocolType: string,
    protocols: [{ name: string, metadata: bytes }],
  }),
  SyncGroup: api(14, 3, { ...groupMember, assignments: [{ id: string, bytes }] }),
  Heartbeat: api(12, 3, groupMember),
  LeaveGroup: api(13, 3, { groupId: string, members: [memberIds] }),
  DescribeGroups: api(15, 2, { ids: [string] }),
  OffsetCommit: api(8, 5, { groupId: string, generation: int32, memberId: string, topics: byTopic(committed) }),
  OffsetFetch: api(
    9,
    4,
    { groupId: string, topics: partitionIds, requireStable: since(7, int8) },
    { max: 7, flexibleSince: 6 },
  ),
  InitProducerId: api(22, 1, { id: string, timeoutMs: int32 }),
  AddOffsetsToTxn: api(25, 1, { id: string, ...producer }),
  TxnOffsetCommit: api(
    28,
    1,
    {
      id: string,
      groupId: string,
      ...producer,
      generation: since(3, int32),
      memberId: since(3, string),
      instanceId: since(3, nullableString),
      topics: byTopic({ offset: int64, epoch: since(2, int32), metadata: string }),
    },
    { max: 3, flexibleSince: 3 },
  ),
  EndTxn: api(26, 1, { id: string, ...producer, commits: int8 }),
}

export const responses = {
  ApiVersions: { error: int16, apis: [{ key: int16, min: int16, max: int16 }], throttleMs: int32 },
  SaslHandshake: { error: int16, mechanisms: [string] },
  SaslAuthenticate: { error: int16, message: string, authBytes: bytes, lifetimeMs: int64 },
  Metadata: {
    throttleMs: int32,
    brokers: [{ ...address, rack: string }],
    clusterId: string,
    controller: int32,
    topics: [{ error: int16, topic: string, isInternal: int8, partitions: [partitionMetadata] }],
  },
  ListOffsets: { throttleMs: int32, topics: byTopic({ error: int16, timestamp: int64, offset: int64 }) },
  OffsetForLeaderEpoch: {
    throttleMs: int32,
    topics: [{ topic: string, partitions: [{ error: int16, partition: int32, epoch: int32, end: int64 }] }],
  },
  Fetch: {
    ...status,
    sessionId: int32,
    topics: byTopic({
      error: int16,
      end: int64,
      stable: int64,
      start: int64,
      aborted: [{ producer: int64, first: int64 }],
      readReplica: int32,
      records: bytes,
    }),
  },
  FindCoordinator: { ...status, message: string, coordinator: address },
  JoinGroup: {
    ...status,
    generation: int32,
    protocol: nullableString,
    leader: nullableString,
    memberId: string,
    members: [{ id: string, instanceId: nullableString, metadata: bytes }],
  },
  SyncGroup: { ...status, assignment: bytes },
  Heartbeat: status,
  LeaveGroup: { ...status, members: [{ ...memberIds, error: int16 }] },
  DescribeGroups: {
    throttleMs: int32,
    groups: [{ error: int16, id: string, state: string, type: string, protocol: string, members: [describedMember] }],
  },
  OffsetCommit: commitResponse,
  OffsetFetch: {
    throttleMs: int32,
    topics: byTopic({ offset: int64, epoch: since(5, int32), metadata: string, error: int16 }),
    error: int16,
  },
  InitProducerId: { ...status, ...producer },
  AddOffsetsToTxn: status,
  TxnOffsetCommit: commitResponse,
  EndTxn: status,
}

export type ApiName = keyof typeof requests
export type Request<Name extends ApiName> = Decoded<(typeof requests)[Name]['schema']>
export type Response<Name extends ApiName> = Encodable<(typeof responses)[Name]>
export type MemberIds = { memberId: string; instanceId?: string | null }
export type JoinRequest = Omit<Request<'JoinGroup'>, 'groupId' | 'protocolType'> & { clientId: string }
export type JoinResponse = Omit<Decoded<typeof responses.JoinGroup>, 'throttleMs'>

export const noBytes: Buffer = Buffer.alloc(0)

export const errors = {
  offsetOutOfRange: 1,
  corruptMessage: 2,
  unknownTopicOrPartition: 3,
  leaderNotAvailable: 5,
  notLeader: 6,
  replicaNotAvailable: 9,
  offsetMetadataTooLarge: 12,
  loadInProgress: 14,
  coordinatorNotAvailable: 15,
  notCoordinator: 16,
  illegalGeneration: 22,
  inconsistentProtocol: 23,
  unknownMemberId: 25,
  invalidSessionTimeout: 26,
  rebalanceInProgress: 27,
  invalidCommitOffsetSize: 28,
  topicAuthorizationFailed: 29,
  groupAuthorizationFailed: 30,
  saslAuthenticationFailed: 58,
  fetchSessionIdNotFound: 70,
  invalidFetchSessionEpoch: 71,
  fencedLeaderEpoch: 74,
  unknownLeaderEpoch: 75,
  memberIdRequired: 79,
  fencedInstanceId: 82,
  unstableOffsetCommit: 88,
}
export const errorName = (code: number) =>
  code ? (Object.entries(errors).find(([, each]) => each === code)?.[0] ?? code) : 'ok'

const decodedAssignments = new WeakMap<Buffer, string[]>()

/** Decodes assignment bytes into partition names such as `orders-3`. Cached, as the invariant checks call it often. */
export function partitionsOf(assignment: Buffer): readonly string[] {
  if (assignment.length < 6) return []
  let keys = decodedAssignments.get(assignment)
  if (!keys) {
    const { topics } = decode({ version: int16, topics: partitionIds }, assignment)
    keys = topics.flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${id}`))
    decodedAssignments.set(assignment, keys)
  }
  return keys
}
