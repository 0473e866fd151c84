import {
  type AssignmentExtension,
  encodeAssignment,
  encodeStickyUserData,
  encodeSubscription,
  extendUserData,
  type PartitionList,
  type SubscriptionExtension,
} from '../../../protocol'
import { bytesOf } from '../../../protocol/testing/write'
import { type LiveGroup, type LiveTopic, readMembers } from '../../cluster/live-group'

type ByTopic = Record<string, number[]>

interface TestMember {
  topics?: string[]
  assigned?: ByTopic
  /** The partitions that the member claimed in its last JoinGroup. `generation` is the generation of these claims. */
  claimed?: ByTopic
  generation?: number
  rackId?: string
  /** What the member told the leader, and what the leader answered, in the extensions of this package. */
  says?: Partial<SubscriptionExtension>
  told?: Partial<AssignmentExtension>
  /** The member's subscription bytes in hex. If given, they are used instead of encoding `topics`, `claimed` and `rackId`. */
  metadata?: string
  /** The member's assignment bytes in hex. If given, they are used instead of encoding `assigned`. */
  assignment?: string
}

/** Builds a result of `readGroup` without a broker. Subscriptions and assignments go through the real encoders and decoders. */
export function liveGroup(
  topics: Record<string, number | LiveTopic>,
  members: Record<string, TestMember>,
  { protocol = 'sticky', ...changes }: Partial<LiveGroup> = {},
): LiveGroup {
  const described = Object.entries(members).map(([memberId, member]) => ({
    memberId,
    clientId: `client-${memberId}`,
    clientHost: '/10.0.0.1',
    memberMetadata: hexOr(member.metadata, metadataOf(member, protocol)),
    memberAssignment: hexOr(
      member.assignment,
      encodeAssignment({ partitions: listOf(member.assigned), ...member.told }),
    ),
  }))
  const description = { groupId: 'g', protocol, protocolType: 'consumer', state: 'Stable' as const, members: described }
  return {
    groupId: 'g',
    state: 'Stable',
    protocol,
    members: readMembers(description),
    topics: Object.entries(topics).map(([topic, given]) =>
      typeof given === 'number' ? { topic, partitions: given, lag: null } : given,
    ),
    extraTopics: [],
    notes: [],
    ...changes,
  }
}

const hexOr = (hex: string | undefined, encoded: Uint8Array) => Buffer.from(hex === undefined ? encoded : bytesOf(hex))

const nothingSaid = {
  version: null,
  waiting: false,
  leaving: false,
  warmsUp: false,
  incoming: [],
  warming: [],
  coPartitioned: [],
}

function metadataOf({ topics = [], claimed, generation = -1, rackId, says }: TestMember, protocol: string): Uint8Array {
  const rack = rackId === undefined ? {} : { rackId }
  if (protocol !== 'sticky') {
    const userData = says ? extendUserData(new Uint8Array(4), { ...nothingSaid, ...says }) : null
    return encodeSubscription({ topics, userData, ownedPartitions: listOf(claimed), generationId: generation, ...rack })
  }
  const userData = claimed ? encodeStickyUserData(listOf(claimed), generation) : null
  return encodeSubscription({ topics, userData, ...rack })
}

const listOf = (byTopic: ByTopic = {}): PartitionList[] =>
  Object.entries(byTopic).map(([topic, partitions]) => ({ topic, partitions }))
