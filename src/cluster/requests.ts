// Buffer is part of the public types, as it is of kafkajs' own.
/// <reference types="node" preserve="true" />

import { retriableError } from './failures'

/** The Kafka requests that this package sends, with their responses. `src/kafkajs/connection.ts` provides them. */
export interface Broker {
  metadata(topics: string[]): Promise<MetadataResponse>
  findGroupCoordinator(request: { groupId: string; coordinatorType: number }): Promise<{ coordinator: Address }>
  joinGroup(request: JoinGroupRequest): Promise<JoinGroupResponse>
  syncGroup(request: SyncGroupRequest): Promise<{ memberAssignment: Buffer }>
  heartbeat(request: MemberIdentity): Promise<unknown>
  leaveGroup(request: { groupId: string; memberId: string }): Promise<unknown>
  describeGroups(request: { groupIds: string[] }): Promise<{ groups: GroupDescription[] }>
  listGroups(): Promise<{ groups: { groupId: string; protocolType: string }[] }>
  offsetCommit(request: MemberIdentity & Offsets): Promise<PartitionResults<unknown>>
  offsetFetch(request: { groupId: string; topics: ByTopic<{ partition: number }> }): Promise<OffsetsResponse>
  listOffsets(request: {
    isolationLevel?: number
    topics: ByTopic<{ partition: number; timestamp?: number }>
  }): Promise<OffsetsResponse>
  fetch(request: FetchRequest): Promise<PartitionResults<FetchedPartition>>
}

/** One socket to one broker. It opens when needed, also after a failure. The broker responds in the order of the requests. */
export interface Connection {
  /** Sends a request, without retries. */
  send<Response>(request: (broker: Broker) => Promise<Response>): Promise<Response>
  /** Closes the connection permanently, and rejects the requests in flight at once. */
  close(): void
}

/** Makes a connection; without an address, to the next of the bootstrap brokers. */
export type Connect = (address: Address | null, options?: ConnectionOptions) => Connection

export interface ConnectionOptions {
  /** The `group.instance.id` to send with a request of this member id. */
  readonly instanceIdOf?: (memberId: string | undefined) => string | null
  /** A socket that has been idle for this long is replaced before the next request. */
  readonly maxIdleMs?: number
  /** Overrides the consumer's setting. */
  readonly allowAutoTopicCreation?: false
}

export interface Address {
  nodeId: number
  host: string
  port: number
}

export type ByTopic<Entry> = { topic: string; partitions: Entry[] }[]

/** A response in which each partition succeeds or fails by itself. */
export interface PartitionResults<Result> {
  responses: ByTopic<Result & { partition: number; error?: unknown }>
}

export type OffsetsResponse = PartitionResults<{ offset: string }>

/** A member's subscription under one protocol name. */
export interface GroupProtocol {
  name: string
  metadata: Buffer
}

/** A member as the leader sees it, with the subscription bytes that it sent. */
export interface GroupMember {
  memberId: string
  /** Since JoinGroup v5; kafkajs passes it on though its types leave it out. */
  groupInstanceId?: string | null
  memberMetadata: Buffer
}

/** What the leader sends to one member, as bytes. */
export interface MemberAssignment {
  memberId: string
  memberAssignment: Buffer
}

/** The timeouts are in ms. */
export interface GroupConfig {
  groupId: string
  sessionTimeout: number
  rebalanceTimeout: number
}

export interface JoinGroupRequest extends GroupConfig {
  memberId: string
  groupProtocols: GroupProtocol[]
}

export interface JoinGroupResponse {
  generationId: number
  groupProtocol: string
  /** Empty where the broker assigns (KIP-848). */
  leaderId: string
  memberId: string
  /** Filled for the leader only. */
  members: GroupMember[]
}

export interface SyncGroupRequest {
  groupId: string
  generationId: number
  memberId: string
  groupAssignment: MemberAssignment[]
}

export interface MemberIdentity {
  groupId: string
  memberId: string
  groupGenerationId: number
}

export interface Offsets {
  topics: ByTopic<PartitionOffset>
}

export interface PartitionOffset {
  partition: number | string
  /** A string, a number or kafkajs' Long. */
  offset: unknown
  metadata?: string | null
}

export interface FetchSettings {
  /** In ms. */
  maxWaitTime: number
  minBytes: number
  maxBytes: number
  /** 0: read uncommitted; 1: read committed. */
  isolationLevel: number
  rackId: string
}

export interface FetchRequest extends FetchSettings {
  topics: ByTopic<{ partition: number; fetchOffset: string; maxBytes: number }>
}

export interface FetchedPartition {
  partition: number
  highWatermark: bigint
  /** Where open transactions begin; negative if the broker does not say. */
  lastStableOffset: bigint
  abortedTransactions: { producerId: string; firstOffset: string }[]
  /** The broker to fetch from instead (KIP-392), or -1. */
  preferredReadReplica: number
  /** Whole record batches, still encoded and compressed. */
  records: Buffer
  /** The offset after the last of those batches; -1 without any. */
  nextOffset: bigint
}

export interface GroupDescription {
  groupId: string
  state: string
  protocolType: string
  protocol: string
  members: {
    memberId: string
    clientId: string
    clientHost: string
    memberMetadata: Buffer
    memberAssignment: Buffer
  }[]
}

export interface PartitionMetadata {
  partitionId: number
  leader: number
  replicas: number[]
  isr: number[]
}

export interface MetadataResponse {
  brokers: (Address & { rack: string | null })[]
  topicMetadata: { topic: string; topicErrorCode: number; partitionMetadata: PartitionMetadata[] }[]
}

/** Kafka's error codes of a topic in a Metadata response. */
export const topicErrors = { unknown: 3, leaderNotAvailable: 5, invalid: 17, unauthorized: 29 } as const

/** The names that Kafka allows for topics and instance ids. */
export const legalName = /^(?!\.{1,2}$)[a-zA-Z0-9._-]{1,249}$/

/** `Map.groupBy`, which Node 20 lacks. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group) group.push(item)
    else groups.set(key, [item])
  }
  return groups
}

/** Groups partition entries by topic, which is how Kafka requests list them. */
export const byTopic = <Item extends { readonly topic: string }, Entry>(
  items: Iterable<Item>,
  entryOf: (item: Item) => Entry,
): ByTopic<Entry> =>
  [...groupBy(items, ({ topic }) => topic)].map(([topic, group]) => ({ topic, partitions: group.map(entryOf) }))

/** A partition's name as Kafka's tools print it. */
export const nameOf = (topic: string, partition: number | string): string => `${topic}-${partition}`

/** The results of a response by partition name. */
export const byName = <Result>({ responses }: PartitionResults<Result>) =>
  new Map(
    responses.flatMap(({ topic, partitions }) =>
      partitions.map(each => [nameOf(topic, each.partition), each] as const),
    ),
  )

/** The error of one partition in a response, if any. A partition that the response omits gets a retriable error. */
export const errorOf = (result: { error?: unknown } | undefined): unknown =>
  result ? result.error : retriableError('The response leaves the partition out')
