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
  raw,
  string,
} from './codec'

const api = <Name extends string, In, Out>(name: Name, key: number, version: number, request: In, response: Out) => ({
  name,
  key,
  version,
  request,
  response,
})
const byTopic = <Fields>(fields: Fields) => [{ topic: string, partitions: [{ partition: int32, ...fields }] }]
const partitionIds = [{ topic: string, partitions: [int32] }]
const status = { throttleMs: int32, error: int16 }
const address = { id: int32, host: string, port: int32 }
const memberIds = { memberId: string, instanceId: nullableString }
const groupMember = { groupId: string, generation: int32, ...memberIds }
const producer = { producerId: int64, producerEpoch: int16 }
const commitResponse = { throttleMs: int32, topics: byTopic({ error: int16 }) }
const partitionMetadata = { error: int16, id: int32, leader: int32, replicas: [int32], isr: [int32], offline: [int32] }
const describedMember = { id: string, clientId: string, host: string, metadata: bytes, assignment: bytes }

export const requestHeader = { key: int16, version: int16, correlationId: int32, clientId: string, body: raw }

/**
 * The supported Kafka APIs, as `api(name, key, version, request schema, response schema)`. A request schema omits trailing fields
 * that the simulated brokers do not read, so `{}` means that they read none.
 */
export const apis = [
  api('ApiVersions', 18, 2, {}, { error: int16, apis: [{ key: int16, min: int16, max: int16 }], throttleMs: int32 }),
  api('SaslHandshake', 17, 1, { mechanism: string }, { error: int16, mechanisms: [string] }),
  api('SaslAuthenticate', 36, 1, {}, { error: int16, message: string, authBytes: bytes, lifetimeMs: int64 }),
  api(
    'Metadata',
    3,
    5,
    { topics: [string] },
    {
      throttleMs: int32,
      brokers: [{ ...address, rack: string }],
      clusterId: string,
      controller: int32,
      topics: [{ error: int16, topic: string, isInternal: int8, partitions: [partitionMetadata] }],
    },
  ),
  api(
    'ListOffsets',
    2,
    2,
    { replica: int32, readCommitted: int8, topics: byTopic({ timestamp: int64 }) },
    { throttleMs: int32, topics: byTopic({ error: int16, timestamp: int64, offset: int64 }) },
  ),
  api(
    'Fetch',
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
    {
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
  ),
  api('FindCoordinator', 10, 1, {}, { ...status, message: string, coordinator: address }),
  api(
    'JoinGroup',
    11,
    5,
    {
      groupId: string,
      sessionTimeout: int32,
      rebalanceTimeout: int32,
      ...memberIds,
      protocolType: string,
      protocols: [{ name: string, metadata: bytes }],
    },
    {
      ...status,
      generation: int32,
      protocol: string,
      leader: string,
      memberId: string,
      members: [{ id: string, instanceId: string, metadata: bytes }],
    },
  ),
  api('SyncGroup', 14, 3, { ...groupMember, assignments: [{ id: string, bytes }] }, { ...status, assignment: bytes }),
  api('Heartbeat', 12, 3, groupMember, status),
  api(
    'LeaveGroup',
    13,
    3,
    { groupId: string, members: [memberIds] },
    { ...status, members: [{ ...memberIds, error: int16 }] },
  ),
  api(
    'DescribeGroups',
    15,
    2,
    {},
    {
      throttleMs: int32,
      groups: [{ error: int16, id: string, state: string, type: string, protocol: string, members: [describedMember] }],
    },
  ),
  api(
    'OffsetCommit',
    8,
    5,
    { groupId: string, generation: int32, memberId: string, topics: byTopic({ offset: int64, metadata: string }) },
    commitResponse,
  ),
  api(
    'OffsetFetch',
    9,
    4,
    { groupId: string, topics: partitionIds },
    { throttleMs: int32, topics: byTopic({ offset: int64, metadata: string, error: int16 }), error: int16 },
  ),
  api('InitProducerId', 22, 1, {}, { ...status, ...producer }),
  api('AddOffsetsToTxn', 25, 1, {}, status),
  api(
    'TxnOffsetCommit',
    28,
    1,
    { id: string, groupId: string, ...producer, topics: byTopic({ offset: int64, metadata: nullableString }) },
    commitResponse,
  ),
  api('EndTxn', 26, 1, { id: string, ...producer, commits: int8 }, status),
]

type Api = (typeof apis)[number]
export type ApiName = Api['name']
export type Request<Name extends ApiName> = Decoded<Extract<Api, { name: Name }>['request']>
export type Response<Name extends ApiName> = Encodable<Extract<Api, { name: Name }>['response']>

export const noBytes: Buffer = Buffer.alloc(0)

export const recordBatch = {
  base: int64,
  length: int32,
  leaderEpoch: int32,
  magic: int8,
  crc: int32,
  attributes: int16,
  lastOffsetDelta: int32,
  timestamp: int64,
  maxTimestamp: int64,
  producer: int64,
  producerEpoch: int16,
  sequence: int32,
  records: [raw],
}

export const errors = {
  offsetOutOfRange: 1,
  unknownTopicOrPartition: 3,
  leaderNotAvailable: 5,
  notLeader: 6,
  loadInProgress: 14,
  coordinatorNotAvailable: 15,
  notCoordinator: 16,
  illegalGeneration: 22,
  inconsistentProtocol: 23,
  unknownMemberId: 25,
  rebalanceInProgress: 27,
  invalidCommitOffsetSize: 28,
  topicAuthorizationFailed: 29,
  groupAuthorizationFailed: 30,
  saslAuthenticationFailed: 58,
  memberIdRequired: 79,
  fencedInstanceId: 82,
}
export const errorName = (code: number) =>
  code ? (Object.entries(errors).find(([, each]) => each === code)?.[0] ?? code) : 'ok'

const decodedAssignments = new WeakMap<Buffer, string[]>()

/** Decodes assignment bytes into partition names such as `orders-3`. Cached, because the invariant checks call it very often. */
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
