import { Topics } from '../../assignment/topics'
import { statedWeights } from '../../assignment/weights'
import { nameOf } from '../../cluster/by-topic'
import { errorCodes } from '../../cluster/codes'
import { backoffMs } from '../../cluster/failures'
import type { GroupDescription, MetadataResponse } from '../../cluster/requests'
import type { TopicSpec } from '../../planner/types'
import { claimsOf, decodeAssignment, decodeSubscription, NameTable } from '../../protocol'
import { CommandError } from '../command'
import { type GroupConnection, offsetsTopic } from './connection'
import { rootCause, shortReason } from './failure'
import { byPartition, readEndOffsets } from './offsets'

export type LiveGroup = Awaited<ReturnType<typeof readDetails>>
export type LiveMember = ReturnType<typeof readMember>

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
export function readGroup(connection: GroupConnection, extraTopics: string[], ms = connection.settings.timeoutMs) {
  const end = performance.now() + ms
  return connection.run(async () => {
    const description = await describeWhenStable(connection, end).catch(error => {
      if (rootCause(error).type !== 'GROUP_AUTHORIZATION_FAILED') throw error
      const group = JSON.stringify(connection.settings.groupId)
      throw new CommandError('STICKY_ERR_NO_PERMISSION', `no permission to DESCRIBE group ${group}`)
    })
    return readDetails(connection, description, extraTopics)
  }, ms)
}

/**
 * Brokers report the state `Dead` for a group that does not exist, but also briefly after a coordinator failover. So
 * DescribeGroups is sent at least this many times, over about one second, before `Dead` is accepted as true.
 */
const minAttemptsIfDead = 5

/**
 * For a moment, a new coordinator can also report a group's earlier state, `Empty`. After a sign of a failover, that
 * state is accepted only at this attempt, after about 2.5 s. The wait is short because a group that really is empty
 * pays it too, at each command while a broker is down. A replica that hangs for longer can still cause a false Empty.
 */
const attemptsIfEmpty = 7

/**
 * After a failover, the new coordinator reports an existing group as Dead until the replicas of __consumer_offsets have
 * caught up. So Dead is not believed while any replica of that topic is out of sync.
 */
const mayBeFailingOver = (cluster: GroupConnection['cluster']): boolean =>
  cluster.partitions(offsetsTopic).some(({ isUnderReplicated }) => isUnderReplicated)

/**
 * Sends DescribeGroups. While the group is rebalancing, or may be reported as `Dead` or `Empty` by mistake, repeats
 * the request for up to half of the time that remains until `end`.
 */
export async function describeWhenStable(
  { cluster, coordinator }: GroupConnection,
  end: number,
): Promise<GroupDescription> {
  const groupIds = [coordinator.groupId]
  let waitUntil: number | undefined
  for (let attempts = 1; ; attempts++) {
    const { groups } = await coordinator.sendWithRetries(broker => broker.describeGroups({ groupIds }))
    const { state } = groups[0]!
    const mayChange =
      /Rebalance/.test(state) ||
      (state === 'Dead' && (attempts < minAttemptsIfDead || mayBeFailingOver(cluster))) ||
      (state === 'Empty' && attempts < attemptsIfEmpty && (coordinator.mayHaveReloaded || mayBeFailingOver(cluster)))
    waitUntil ??= (performance.now() + end) / 2
    if (!mayChange || performance.now() > waitUntil) {
      // The live page keeps its connection, and must not wait for this failover at each later poll.
      coordinator.mayHaveReloaded = false
      return groups[0]!
    }
    void cluster.refresh()
    await coordinator.sleep(Math.min(backoffMs(attempts), waitUntil - performance.now()))
  }
}

const failoverCaveat =
  '. This may be wrong: a broker is out of sync, and a new coordinator needs time to find its groups'

async function readDetails(connection: GroupConnection, description: GroupDescription, extraTopics: string[]) {
  const { coordinator } = connection
  const { groupId, state, protocol, protocolType } = description
  if (state === 'Dead') {
    const error = await explainDeadState(connection)
    if (mayBeFailingOver(connection.cluster)) error.message += failoverCaveat
    throw error
  }
  if (description.members.length > 0 && protocolType !== 'consumer') throw unsupportedGroup(description)
  const notes: string[] = []
  const nameTable = new NameTable()
  const members = description.members.map(member => readMember(member, protocol, nameTable))
  members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
  // With an empty topic list, OffsetFetch returns the group's committed offsets for all topics.
  const committed = await coordinator
    .send(broker => broker.offsetFetch({ groupId, topics: [] }))
    .then(response => new Map(byPartition(response)))
    .catch(error => void notes.push(`committed offsets cannot be read: ${shortReason(error)}`))
  const assigned = members.flatMap(({ assignment }) => assignment.partitions)
  const subscribed = members.flatMap(({ subscription }) => subscription.topics)
  const own = new Set([...subscribed, ...assigned.map(list => list.topic)])
  if (members.length === 0) for (const key of committed?.keys() ?? []) own.add(key.slice(0, key.lastIndexOf('-')))
  const names = [...new Set([...own, ...extraTopics])].sort()
  const { found, failed, response } = await new Topics(coordinator).read(names)
  const ends = await readEndOffsets(connection, committed && response)
  for (const [topic, why] of ends.failures)
    notes.push(`offsets of topic ${JSON.stringify(topic)} cannot be read: ${why}`)
  const hasRacks = members.some(({ subscription }) => subscription.rackId)
  const lags = new Map<string, (number | null)[]>()
  const topics = names.map((topic): { topic: string; count: number; racks?: TopicSpec | false } => {
    if (failed.get(topic) === errorCodes.TOPIC_AUTHORIZATION_FAILED) {
      notes.push(`topic ${topic}: TOPIC_AUTHORIZATION_FAILED; its partition count is taken from the assignments`)
      const lists = assigned.filter(each => each.topic === topic)
      const highestId = lists.reduce((highest, { partitions }) => Math.max(highest, partitions.at(-1)!), -1)
      return { topic, count: Math.min(highestId + 1, maxInferredCount) }
    }
    const racks = found.get(topic) ?? []
    if (racks.length === 0 && own.has(topic)) notes.push(`topic ${topic} does not exist`)
    const lag = racks.map((_, partition) => {
      const next = committed?.get(nameOf(topic, partition))
      return next === undefined ? null : Math.max(0, (ends.offsets.get(nameOf(topic, partition)) ?? 0) - next)
    })
    if (committed && lag.length > 0 && !ends.failures.has(topic)) lags.set(topic, lag)
    return { topic, count: lag.length, racks: hasRacks && racks }
  })
  return {
    groupId,
    /** The group's state. Unless it is `Stable` or `Empty`, the members have no subscriptions and assignments. */
    state,
    /** The name of the group's assignor, possibly one of another client. Empty until the group has chosen one. */
    protocol,
    members,
    /** The weights that the leader has planned with, if any. `unknown` if it has not stated them readably. */
    weights: statedWeights(description.members.map(({ memberAssignment }) => memberAssignment)),
    /**
     * The partition counts of the group's topics, 0 for a missing topic. For a group without members, the topics are
     * those with committed offsets.
     */
    topics: Object.fromEntries(topics.filter(({ topic }) => own.has(topic)).map(({ topic, count }) => [topic, count])),
    /** The existing topics, including `extraTopics`, in the format of `PlanRequest.topics`. */
    specs: Object.fromEntries(
      topics.flatMap(({ topic, count, racks }) => (count > 0 ? [[topic, racks || count]] : [])),
    ),
    /** The partition ids of the topics that the broker does not list in ascending order, as with ZooKeeper. */
    partitionOrder: partitionOrderOf(response),
    /**
     * By topic, the lag of each partition, or null if the partition has no committed offset. Omits the topics whose
     * offsets cannot be read.
     */
    lags,
    notes,
  }
}

function partitionOrderOf(metadata: MetadataResponse | undefined): Record<string, number[]> | undefined {
  const unordered = (metadata?.topicMetadata ?? [])
    .map(({ topic, partitionMetadata }) => [topic, partitionMetadata.map(each => each.partitionId)] as const)
    .filter(([, ids]) => ids.some((id, i) => id !== i))
  return unordered.length > 0 ? Object.fromEntries(unordered) : undefined
}

/** Caps an inferred partition count. A faulty leader can assign partition two billion, which would exhaust memory. */
const maxInferredCount = 200_000

function readMember(member: GroupDescription['members'][number], protocol: string, names: NameTable) {
  const { memberId, clientId, clientHost: host, memberMetadata: metadata } = member
  // The version of DescribeGroups that kafkajs sends lacks `group.instance.id`. But the broker builds a member id as
  // `<instance id>-<UUID>` for a static member, and as `<client id>-<UUID>` for any other.
  const [, prefix = clientId] = /^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.exec(memberId) ?? []
  const instanceId = prefix === clientId ? null : prefix
  const subscription = decodeSubscription(metadata, names)
  const claims = claimsOf(subscription, protocol, names)
  const assignment = decodeAssignment(member.memberAssignment, names)
  return { memberId, clientId, host, instanceId, metadata, subscription, claims, assignment }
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
  if (found) return unsupportedGroup(found)
  const noGroup = (details: string) =>
    new CommandError('STICKY_ERR_NO_SUCH_GROUP', `no group ${JSON.stringify(groupId)}${details}`)
  const failed = responses.find(response => response.status === 'rejected')
  const orNewer = ', or one of the new consumer protocol (KIP-848)'
  if (failed) return noGroup(`${orNewer}; some groups cannot be listed: ${shortReason(failed.reason)}`)
  const consumerGroups = groups.filter(({ protocolType }) => protocolType === 'consumer')
  const names = [...new Set(consumerGroups.map(group => JSON.stringify(group.groupId)))].sort()
  const more = names.length > maxListedGroups ? ` and ${names.length - maxListedGroups} more` : ''
  return noGroup(`; the cluster shows ${names.slice(0, maxListedGroups).join(', ') || 'no consumer groups'}${more}`)
}

function unsupportedGroup({ groupId, protocolType }: { groupId: string; protocolType: string }): CommandError {
  const why =
    protocolType === 'consumer'
      ? 'it uses the new consumer protocol (KIP-848), in which the broker assigns partitions. Use kafka-consumer-groups.sh --describe'
      : `its protocol type is ${JSON.stringify(protocolType)}`
  return new CommandError('STICKY_ERR_OTHER_GROUP', `group ${JSON.stringify(groupId)} cannot be inspected: ${why}`)
}
