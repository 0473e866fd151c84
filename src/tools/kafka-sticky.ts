/**
 * A model of the assignments that Kafka's own sticky assignor gives, for comparisons only. It describes groups with
 * equal subscriptions, without racks and without conflicting claims, and is tested against assignments recorded from
 * Kafka.
 */

import { type Claims, nobody } from '../planner/input/claims'
import { type NumberedGroup, topicsByPartition } from '../planner/input/numbered-group'
import type { Racks } from '../planner/input/racks'
import { forEach, type Work } from '../planner/work'
import { StickyAssignorError } from '../support/errors'

/**
 * Every member gets the same number of partitions, and some members get one more if the division leaves a remainder.
 * Members keep their lowest partition ids. The free partitions are dealt out round robin, in the order of the member
 * ids: first until every member has the equal number, and then the remainder.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST for a group that the model does not describe.
 */
export function* kafkaSticky(group: NumberedGroup, claims: Claims, racks: Racks | undefined): Work<Int32Array> {
  if (group.classes.length > 1) throw notModelled('different subscriptions')
  if (racks) throw notModelled('racks')
  if (claims.rejected.some(({ reason }) => reason.endsWith('-generation'))) throw notModelled('conflicting claims')

  const owners = new Int32Array(claims.owner.length).fill(nobody)
  const share = Math.floor(owners.length / group.members.length)
  const members = group.members.map(({ memberId }, index) => ({ memberId, index, owned: [] as number[], count: 0 }))
  const topicOf = topicsByPartition(group)
  const idOf = (p: number) => p - group.start[topicOf[p]!]!
  for (const p of [...owners.keys()].sort((a, b) => idOf(a) - idOf(b))) members[claims.owner[p]!]?.owned.push(p)

  const aboveShare = inHashOrder(members).filter(({ owned }) => owned.length > share)
  const larger = new Set(aboveShare.slice(0, owners.length % members.length))
  yield* forEach(members, member => {
    const kept = member.owned.slice(0, larger.has(member) ? share + 1 : share)
    for (const p of kept) owners[p] = member.index
    member.count = kept.length
  })

  // A vacancy is room for one more partition at a member. `turn` numbers each member's vacancies from 0, so sorting by
  // `turn` deals the free partitions out round robin.
  const vacancies = members.flatMap(({ index, count }) =>
    Array.from({ length: share + 1 - count }, (_, turn) => ({ index, turn, isRemainder: count + turn === share })),
  )
  vacancies.sort((a, b) => Number(a.isRemainder) - Number(b.isRemainder) || a.turn - b.turn)
  let next = 0
  return owners.map(owner => (owner === nobody ? vacancies[next++]!.index : owner))
}

const notModelled = (what: string) =>
  new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'strategy', `kafka-sticky is not modelled for ${what}`)

/**
 * Sorts members as a Java HashMap lists their ids. In Kafka, that order decides which members keep an extra partition.
 */
function inHashOrder<Member extends { memberId: string }>(members: readonly Member[]): Member[] {
  const buckets = Math.max(16, 2 ** Math.ceil(Math.log2(members.length / 0.75)))
  const bucketOf = ({ memberId }: Member) => {
    const hash = javaHashCode(memberId)
    return (hash ^ (hash >>> 16)) & (buckets - 1)
  }
  return members.toSorted((a, b) => bucketOf(a) - bucketOf(b))
}

/** The value of Java's `String.hashCode()`. */
export const javaHashCode = (text: string): number =>
  text.split('').reduce((hash, unit) => (31 * hash + unit.charCodeAt(0)) | 0, 0)
