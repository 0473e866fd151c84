import { backoffMs } from '../../cluster/failures'
import {
  byName,
  byTopic,
  type GroupDescription,
  groupBy,
  legalName,
  type MetadataResponse,
  nameOf,
  type OffsetsResponse,
  topicErrors,
} from '../../cluster/requests'
import {
  type Assignment,
  type AssignmentExtension,
  claimsOf,
  decodeAssignment,
  decodeSubscription,
  type MemberClaims,
  NameTable,
  type Subscription,
} from '../../protocol'
import { CommandError } from '../command'
import { type GroupConnection, offsetsTopic } from './connection'
import { connectionReason, rootCause } from './failure'

export interface LiveGroup {
  readonly groupId: string
  /** The broker's name for the state. Unless it is `Stable` or `Empty`, members come without subscriptions and assignments. */
  readonly state: string
  /** The name of the group's assignor, such as `sticky`; possibly one of another client. Empty until the group has chosen one. */
  readonly protocol: string
  /** Sorted by member id. */
  readonly members: readonly LiveMember[]
  /** The subscribed or assigned topics, sorted by name. If the group has no members, the topics with committed offsets. */
  readonly topics: readonly LiveTopic[]
  /** The additional topics that the caller of `readGroup` asked for, without those that are in `topics`. Sorted by name. */
  readonly extraTopics: readonly LiveTopic[]
  /** Warnings for the user about what could not be read, such as `topic orders does not exist`. */
  readonly notes: readonly string[]
}

export interface LiveMember {
  readonly memberId: string
  readonly clientId: string
  /** `group.instance.id` of a static member (KIP-345), inferred from the member id by `instanceIdOf`. */
  readonly instanceId: string | null
  /** The client's address as the broker reports it, such as `/10.0.0.1`. */
  readonly host: string
  /** The encoded subscription from the member's last JoinGroup. It includes the partitions that the member owned (`claims`). */
  readonly metadata: Uint8Array
  readonly subscription: Subscription
  readonly claims: MemberClaims
  readonly assignment: Assignment & { readonly extension?: AssignmentExtension }
}

export interface LiveTopic {
  readonly topic: string
  /** The partition count, or 0 if the topic does not exist. Inferred from the assignments if access to the topic is denied. */
  readonly partitions: number
  /** The racks of each partition's replicas. Present only if a member has a rack and the topic can be described. */
  readonly racks?: readonly (readonly (string | null)[])[]
  /** Unread records per partition; null for one without a committed offset. The list is null if the offsets cannot be read. */
  readonly lag: readonly (number | null)[] | null
}

/**
 * Reads a group's members, topics and lag from the cluster. The group must use the classic protocol, not that of
 * KIP-848. Requests are retried while the coordinator is unreachable. If the group is rebalancing, this function waits
 * up to half of the remaining time for it to become stable, and then returns the group in whatever state it is.
 *
 * @param extraTopics further topics whose partition counts the caller needs, even if the group does not use them
 * @param ms the timeout in milliseconds
 * @throws CommandError if the group does not exist or cannot be read in time. Topics and offsets that cannot be read
 *   cause no error, only a line in `notes`.
 */
export function readGroup(
  connection: GroupConnection,
  extraTopics: readonly string[] = [],
  ms = connection.settings.timeoutMs,
): Promise<LiveGroup> {
  const end = performance.now() + ms
  return connection.run(async () => readDetails(connection, await describeWhenStable(connection, end), extraTopics), ms)
}

/**
 * Brokers report the state `Dead` for a group that does not exist, but also for a short time after a coordinator failover. So
 * DescribeGroups is sent at least this many times, over about one second, before `Dead` is accepted as true.
 */
const minAttemptsIfDead = 5

async function describeWhenStable({ cluster, coordinator }: GroupConnection, end: number): Promise<GroupDescription> {
  const groupIds = [coordinator.groupId]
  let waitUntil: number | undefined
  for (let attempts = 1; ; attempts++) {
    const { groups } = await coordinator.sendWithRetries(broker => broker.describeGroups({ groupIds }))
    const { state } = groups[0]!
    // After a failover, the new coordinator reports an existing group as Dead until the replicas of __consumer_offsets have
    // caught up. So Dead is not believed while any replica of that topic is out of sync.
    const mayBeWrong = () =>
      attempts < minAttemptsIfDead ||
      cluster.partitions(offsetsTopic).some(({ isr, replicas }) => isr.length < replicas.length)
    waitUntil ??= (performance.now() + end) / 2
    const mayChange = /Rebalance/.test(state) || (state === 'Dead' && mayBeWrong())
    if (!mayChange || performance.now() > waitUntil) return groups[0]!
    void cluster.refresh()
    await coordinator.sleep(Math.min(backoffMs(attempts), waitUntil - performance.now()))
  }
}

async function readDetails(
  connection: GroupConnection,
  description: GroupDescription,
  extraTopics: readonly string[],
): Promise<LiveGroup> {
  const { coordinator } = connection
  const { groupId } = coordinator
  const { state, protocol, protocolType } = description
  if (state === 'Dead') throw await explainDeadState(connection)
  if (description.members.length > 0 && protocolType !== 'consumer') {
    throw unsupportedGroup(groupId, `its protocol type is ${JSON.stringify(protocolType)}`)
  }
  const notes: string[] = []
  const members = readMembers(description)
  // With an empty topic list, OffsetFetch returns the group's committed offsets for all topics.
  const committed = await coordinator
    .send(broker => broker.offsetFetch({ groupId, topics: [] }))
    .then(response => new Map(byPartition(response)))
    .catch(error => void notes.push(`committed offsets cannot be read: ${shortReason(error)}`))
  const own = new Set(members.flatMap(topicsOf))
  if (members.length === 0) for (const key of committed?.keys() ?? []) own.add(key.slice(0, key.lastIndexOf('-')))
  const names = new Set([...own, ...extraTopics])
  // An illegal topic name would fail the whole Metadata request, and an empty list would return all topics of the cluster.
  const legal = [...names].filter(name => legalName.test(name))
  const { brokers, topicMetadata } =
    legal.length === 0
      ? { brokers: [], topicMetadata: [] }
      : await coordinator.sendWithRetries(broker => broker.metadata(legal))
  const described = new Map(topicMetadata.map(each => [each.topic, each]))
  const ends = await readEndOffsets(connection, { brokers, topicMetadata: committed ? topicMetadata : [] })
  for (const [topic, why] of ends.failures)
    notes.push(`offsets of topic ${JSON.stringify(topic)} cannot be read: ${why}`)
  const hasRacks = members.some(({ subscription }) => subscription.rackId)
  const rackOf = new Map(brokers.map(({ nodeId, rack }) => [nodeId, rack]))
  const topics = [...names].sort().map((topic): LiveTopic => {
    const { topicErrorCode, partitionMetadata = [] } = described.get(topic) ?? {}
    if (topicErrorCode === topicErrors.unauthorized) {
      notes.push(`topic ${topic}: TOPIC_AUTHORIZATION_FAILED; its partition count is taken from the assignments`)
      return { topic, partitions: impliedPartitionCount(topic, members), lag: null }
    }
    if (partitionMetadata.length === 0 && own.has(topic)) notes.push(`topic ${topic} does not exist`)
    const lag = partitionMetadata.map((_, partition) => {
      const next = committed?.get(nameOf(topic, partition))
      return next === undefined ? null : Math.max(0, (ends.offsets.get(nameOf(topic, partition)) ?? 0) - next)
    })
    const isRead = committed && lag.length > 0 && !ends.failures.has(topic)
    const racks = partitionMetadata
      .toSorted((a, b) => a.partitionId - b.partitionId)
      .map(({ replicas }) => replicas.map(id => rackOf.get(id) ?? null))
    return { topic, partitions: lag.length, lag: isRead ? lag : null, ...(hasRacks && { racks }) }
  })
  return {
    groupId,
    state,
    protocol,
    members,
    topics: topics.filter(({ topic }) => own.has(topic)),
    extraTopics: topics.filter(({ topic }) => !own.has(topic)),
    notes,
  }
}

/** Converts a response to pairs such as `['orders-3', 120]`, leaving out -1 (no offset). Throws if any partition has an error. */
const byPartition = (response: OffsetsResponse): [string, number][] =>
  [...byName(response)].flatMap(([name, { offset, error }]) => {
    if (error) throw error
    return Number(offset) < 0 ? [] : [[name, Number(offset)]]
  })

/** Asks the partition leaders for the end offsets, keyed like `orders-3`. `failures` has the reason for each failed topic. */
async function readEndOffsets({ cluster }: GroupConnection, { brokers, topicMetadata }: MetadataResponse) {
  const failures = new Map<string, string>()
  const all = topicMetadata.flatMap(({ topic, partitionMetadata }) =>
    partitionMetadata.map(each => ({ topic, ...each })),
  )
  const responses = [...groupBy(all, ({ leader }) => leader)].map(async ([nodeId, led]) => {
    const topics = byTopic(led, ({ partitionId }) => ({ partition: partitionId }))
    try {
      const leader = brokers.find(broker => broker.nodeId === nodeId)
      if (!leader) throw new Error('a partition has no leader')
      return byPartition(await cluster.send(leader, broker => broker.listOffsets({ topics })))
    } catch (error) {
      for (const { topic } of topics) failures.set(topic, shortReason(error))
      return []
    }
  })
  return { offsets: new Map((await Promise.all(responses)).flat()), failures }
}

const shortReason = (error: unknown): string => {
  const failure = rootCause(error)
  return failure.type ?? connectionReason(failure, false)
}

const maxListedGroups = 20

/**
 * Builds the error for a group that DescribeGroups reports as `Dead`. With the request version that kafkajs sends,
 * brokers report that state both for a group that does not exist and for a newer kind of group, such as one of KIP-848.
 * To tell these cases apart, ListGroups is sent to every broker: it lists groups of all kinds.
 */
async function explainDeadState({ cluster, coordinator: { groupId } }: GroupConnection): Promise<CommandError> {
  const responses = await Promise.allSettled(
    [...cluster.brokers.values()].map(address => cluster.send(address, broker => broker.listGroups())),
  )
  const groups = responses.flatMap(response => (response.status === 'fulfilled' ? response.value.groups : []))
  const found = groups.find(group => group.groupId === groupId)
  if (found?.protocolType === 'consumer') {
    return unsupportedGroup(
      groupId,
      'it uses the new consumer protocol (KIP-848), in which the broker assigns partitions. Use kafka-consumer-groups.sh --describe',
    )
  }
  if (found) return unsupportedGroup(groupId, `its protocol type is ${JSON.stringify(found.protocolType)}`)
  const noGroup = (details: string) =>
    new CommandError('STICKY_ERR_NO_SUCH_GROUP', `no group ${JSON.stringify(groupId)}${details}`)
  const failed = responses.find(response => response.status === 'rejected')
  if (failed)
    return noGroup(
      `, or one of the new consumer protocol (KIP-848); some groups cannot be listed: ${shortReason(failed.reason)}`,
    )
  const consumerGroups = groups.filter(({ protocolType }) => protocolType === 'consumer')
  const names = [...new Set(consumerGroups.map(group => JSON.stringify(group.groupId)))].sort()
  const more = names.length > maxListedGroups ? ` and ${names.length - maxListedGroups} more` : ''
  return noGroup(`; the cluster shows ${names.slice(0, maxListedGroups).join(', ') || 'no consumer groups'}${more}`)
}

function unsupportedGroup(groupId: string, why: string): CommandError {
  return new CommandError('STICKY_ERR_OTHER_GROUP', `group ${JSON.stringify(groupId)} cannot be inspected: ${why}`)
}

const topicsOf = ({ subscription, assignment }: LiveMember): string[] => [
  ...subscription.topics,
  ...assignment.partitions.map(({ topic }) => topic),
]

/** Caps an inferred partition count. A faulty leader can assign partition two billion, which would exhaust the memory. */
const maxPartitionCount = 200_000

/** Infers the partition count of a topic whose metadata the user may not read: the highest assigned partition id plus one. */
function impliedPartitionCount(topic: string, members: readonly LiveMember[]): number {
  const lists = members.flatMap(({ assignment }) => assignment.partitions.filter(each => each.topic === topic))
  const highestId = lists.reduce((highest, { partitions }) => Math.max(highest, partitions.at(-1)!), -1)
  return Math.min(highestId + 1, maxPartitionCount)
}

export function readMembers({ members, protocol }: GroupDescription): LiveMember[] {
  const names = new NameTable()
  const read = members.map(({ memberId, clientId, clientHost, memberMetadata, memberAssignment }): LiveMember => {
    const subscription = decodeSubscription(memberMetadata, names)
    return {
      memberId,
      clientId,
      instanceId: instanceIdOf(memberId, clientId),
      host: clientHost,
      metadata: memberMetadata,
      subscription,
      claims: claimsOf(subscription, protocol, names),
      assignment: decodeAssignment(memberAssignment, names),
    }
  })
  return read.sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
}

/**
 * Infers a member's `group.instance.id`, which is missing in the version of DescribeGroups that kafkajs sends. The
 * broker builds a member id as `<instance id>-<UUID>` for a static member, and as `<client id>-<UUID>` for any other.
 * So a prefix that differs from the client id is the instance id. Otherwise the result is null.
 */
function instanceIdOf(memberId: string, clientId: string): string | null {
  const [, name = clientId] = /^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.exec(memberId) ?? []
  return name === clientId ? null : name
}
