// What the coordinator knows of each member, and the questions that the list of members alone can answer.
import { errors, type JoinRequest, type JoinResponse, type MemberIds } from './protocol'

export type Offer = { name: string; metadata: Buffer }
export type SyncResponse = { error: number; assignment: Buffer }

export interface GroupMember extends Pick<JoinRequest, 'instanceId' | 'sessionTimeout' | 'rebalanceTimeout'> {
  id: string
  protocols: Offer[]
  assignment: Buffer
  /** True until the member is part of a generation. As in Kafka 4, one that replaces a static member is never new. */
  isNew: boolean
}

export function joinError(error: number, memberId = ''): JoinResponse {
  return { error, memberId, generation: -1, protocol: '', leader: '', members: [] }
}

/** Checks the ids of a request. Returns UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, or 0 if they are valid. */
export function identityError(members: GroupMember[], { memberId, instanceId }: MemberIds) {
  const member = members.find(m => (instanceId ? m.instanceId === instanceId : m.id === memberId))
  if (!member) return errors.unknownMemberId
  return member.id === memberId ? 0 : errors.fencedInstanceId
}

/** The first of `offers` that every member offers too. */
export const firstShared = (members: GroupMember[], offers: Offer[]) =>
  offers.find(({ name }) => members.every(m => m.protocols.some(p => p.name === name)))?.name

/** The group's protocol: the one that most members put first among those that all offer. */
export function preferredProtocol(members: GroupMember[]) {
  const favourites = members.flatMap(m => firstShared(members, m.protocols) ?? [])
  const support = (name: string) => favourites.filter(each => each === name).length
  return favourites.toSorted((a, b) => support(b) - support(a) || tieRank(a) - tieRank(b))[0] ?? null
}

/** A real broker breaks a tie by the order in which a Java hash table of 16 buckets lists the names. */
function tieRank(name: string) {
  const hash = [...name].reduce((sum, char) => (Math.imul(31, sum) + char.charCodeAt(0)) | 0, 0)
  return (hash ^ (hash >>> 16)) & 15
}
