import type { ClaimedPartitions, PartitionList, PlanRequest, RejectedClaims } from '../types'
import { forEach, type Work } from '../work'
import { finderOf, generationOf, mark, type NumberedGroup, partitionsOf } from './numbered-group'
import { Rejections } from './rejections'

/** The member index that means "no member". */
export const nobody = -1
const several = -2

/** The validated claims. A claim is a member's statement that a partition was assigned to it. */
export interface Claims {
  /** For each partition, its owner: the index of the member whose claim `readClaims` accepted, or `nobody`. */
  readonly owner: Int32Array
  /**
   * For each partition, its holder: the index of the member that may still be consuming the partition. A member can be
   * the holder although its claim was rejected. The value is `several` if there are several holders, and `nobody` if
   * there is none, as always in an eager group.
   */
  readonly holder: Int32Array
  /**
   * Normally a partition's owner keeps it even if another member holds it too. This array has 1 for the partitions that
   * the owner gets only after the other holder has revoked them. That applies in two cases:
   * - The owner has already stopped consuming the partition.
   * - The other holder has a newer generation, and its claim was rejected only because it unsubscribed from the topic.
   */
  readonly ownerMustWait: Uint8Array
  /**
   * Maps a partition to its former owner: a member that stopped consuming it, missed a rebalance, and now claims it
   * with an outdated generation. `restoreFormerOwners` tries to give the partition back to that member.
   */
  readonly former: ReadonlyMap<number, number>
  /** The partitions that their owner was told to revoke in an earlier rebalance, but has not finished revoking. */
  readonly revoking: ReadonlySet<number>
  readonly rejected: readonly RejectedClaims[]
}

/** The part of the claims that the sticky strategy reads. */
export type StickyClaims = Pick<Claims, 'owner' | 'former' | 'revoking'>

/**
 * Whether partition `p`, planned for member `m`, is *withheld*: it stays unassigned in this rebalance, because another
 * member may still be consuming it and has to revoke it first (KIP-429).
 */
export function isWithheld({ owner, holder, ownerMustWait }: Claims, p: number, m: number): boolean {
  if (holder[p] === nobody || holder[p] === m) return false
  return owner[p] !== m || ownerMustWait[p] === 1
}

/**
 * Validates all members' claims. On each partition, the claim with the highest generation is accepted. If several
 * claims share that generation, none is accepted (KIP-341, KAFKA-12984). Malformed claims are rejected without an
 * exception.
 */
export function* readClaims(group: NumberedGroup, specs: PlanRequest['topics'], isCooperative: boolean): Work<Claims> {
  const { members, start } = group
  const generation = Float64Array.from(members, generationOf)
  const owner = new Int32Array(start.at(-1)!).fill(nobody)
  const holder = owner.slice()
  const ownerMustWait = new Uint8Array(owner.length)
  const former = new Map<number, number>()
  /** The partitions that several members claim with the same, highest generation. They end up without an owner. */
  const disputed = new Set<number>()
  /** Maps a partition to the generation of a member that still holds it but no longer subscribes to its topic. */
  const unsubscribedHolders = new Map<number, number>()
  const rejections = new Rejections(members)
  const find = finderOf(group.topics)
  /** For each topic index, 1 if the member whose claims are being read subscribes to that topic. */
  const subscribed = new Uint8Array(group.topics.length)

  const readList = (m: number, topic: string, list: unknown, isReleased: boolean) => {
    const t = find(topic)
    const first = t < 0 ? 0 : start[t]!
    const count = t < 0 ? partitionsOf(specs, topic) : start[t + 1]! - first
    const isSubscribed = t >= 0 && subscribed[t] === 1
    const isHeld = isCooperative && !isReleased && t >= 0
    const ids = isList(list) ? list : [list]
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i]
      if (typeof id !== 'number' || (id | 0) !== id || id < 0 || id >= count) {
        rejections.add(m, topic, count === 0 ? 'unknown-topic' : 'invalid-partition', id)
        continue
      }
      const p = first + id
      if (!isSubscribed) rejections.add(m, topic, 'not-subscribed', id)
      else if (owner[p] === nobody) {
        owner[p] = m
        if (isReleased) ownerMustWait[p] = 1
      } else if (generation[m]! < generation[owner[p]!]!) {
        rejections.add(m, topic, 'older-generation', id)
        if (isReleased && !former.has(p)) former.set(p, m)
      } else if (owner[p] !== m) {
        disputed.add(p)
        for (const rival of [m, owner[p]!]) rejections.add(rival, topic, 'same-generation', id)
      }
      if (!isHeld) continue
      if (!isSubscribed && !unsubscribedHolders.has(p)) unsubscribedHolders.set(p, generation[m]!)
      if (holder[p] !== m) holder[p] = holder[p] === nobody ? m : several
    }
  }

  // Read the members with the newest generation first, so that the first claim on a partition wins, except in a tie.
  const order = group.classes.flatMap(({ topics, members }) => members.map(m => ({ m, topics })))
  order.sort((a, b) => generation[b.m]! - generation[a.m]!)
  yield* forEach(order, ({ m, topics }, i) => {
    if (i === 0 || topics !== order[i - 1]!.topics) mark(subscribed.fill(0), topics)
    forEachList(members[m]!.owned, (topic, list) => readList(m, topic, list, false))
    forEachList(members[m]!.released, (topic, list) => readList(m, topic, list, true))
  })
  for (const p of disputed) owner[p] = nobody
  for (const [p, holderGeneration] of unsubscribedHolders)
    if (owner[p] !== nobody && holderGeneration > generation[owner[p]!]!) ownerMustWait[p] = 1
  const revoking = new Set<number>()
  yield* forEach(members, ({ revoked }, m) => {
    for (const { topic, partitions } of listsOf(revoked)) {
      const t = find(topic)
      const exists = (id: number) => t >= 0 && Number.isInteger(id) && id >= 0 && id < start[t + 1]! - start[t]!
      for (const p of partitions.filter(exists).map(id => start[t]! + id))
        if (owner[p] === m && holder[p] === m) revoking.add(p)
    }
  })
  return { owner, holder, ownerMustWait, former, revoking, rejected: rejections.list() }
}

/**
 * Calls `act` for each topic in `claims`, which may be an object or a list. `ids` is whatever the member gave as the
 * topic's partition ids, without validation.
 */
function forEachList(claims: ClaimedPartitions | undefined, act: (topic: string, ids: unknown) => void): void {
  if (Array.isArray(claims)) {
    for (const item of claims) if (typeof item?.topic === 'string') act(item.topic, item.partitions)
  } else if (claims && typeof claims === 'object') {
    // Two passes are faster here than one loop. That matters when 1,000 members each claim partitions of 1,000 topics.
    const names = Object.keys(claims)
    const lists = names.map(name => (claims as Readonly<Record<string, unknown>>)[name])
    for (let i = 0; i < names.length; i++) act(names[i]!, lists[i])
  }
}

/**
 * Converts claims, given as an object or a list, to a list. Omits empty entries, and those whose ids are not a list.
 */
export function listsOf(claims: ClaimedPartitions | undefined): PartitionList[] {
  const lists: PartitionList[] = []
  forEachList(claims, (topic, ids) => {
    if (isList(ids) && ids.length > 0) lists.push({ topic, partitions: ids as number[] })
  })
  return lists
}

const isList = (value: unknown): value is ArrayLike<unknown> =>
  Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView))
