import { finderOf, generationOf, type NumberedGroup, partitionsOf } from './numbered-group'
import { Rejections } from './rejections'
import type { ClaimedPartitions, PartitionList, PlanMember, PlanRequest, RejectedClaims } from './types'
import { forEach, type Work } from './work'

/** The member index that means "no member". */
export const nobody = -1
const several = -2

/** The validated claims. A claim is a member's statement that a partition was assigned to it. Indexes refer to `NumberedGroup`. */
export interface Claims {
  /** For each partition, its owner: the index of the member whose claim `readClaims` accepted, or `nobody`. */
  readonly owner: Int32Array
  /**
   * For each partition, its holder: the index of the member that may still be consuming it, even if its claim was rejected. The
   * value is `several` if there are several holders, and `nobody` if there is none, as always in an eager group.
   */
  readonly holder: Int32Array
  /**
   * For each partition, 1 if not even its owner may get it while another member is still consuming it. There are two cases: the
   * owner has stopped consuming it, or the other member has unsubscribed from the topic but has a newer generation.
   */
  readonly ownerMustWait: Uint8Array
  /** Maps a partition to an earlier owner that has rejoined with an outdated claim. `restoreFormerOwners` may give it back. */
  readonly former: ReadonlyMap<number, number>
  readonly rejected: readonly RejectedClaims[]
}

/** Whether partition `p`, planned for member `m`, must stay unassigned until another member has revoked it (KIP-429). */
export function isWithheld({ owner, holder, ownerMustWait }: Claims, p: number, m: number): boolean {
  if (holder[p] === nobody || holder[p] === m) return false
  return owner[p] !== m || ownerMustWait[p] === 1
}

/**
 * Validates all members' claims. Of the claims on one partition, the one with the highest generation is accepted. If several
 * share that generation, none is accepted (KIP-341, KAFKA-12984). Malformed claims are rejected without an exception.
 */
export function* readClaims(group: NumberedGroup, specs: PlanRequest['topics'], isCooperative: boolean): Work<Claims> {
  const reader = new ClaimReader(group, specs, isCooperative)
  // Read the members with the newest generation first, so that the first claim on a partition wins, unless there is a tie.
  const order = group.classes.flatMap(({ topics, members }) => members.map(m => ({ m, topics })))
  order.sort((a, b) => reader.generation[b.m]! - reader.generation[a.m]!)
  yield* forEach(order, ({ m, topics }) => reader.read(m, topics))
  return reader.finish()
}

class ClaimReader {
  readonly generation: Float64Array
  private readonly owner: Int32Array
  private readonly holder: Int32Array
  private readonly ownerMustWait: Uint8Array
  /** The partitions that several members claim with the same, highest generation. `finish` leaves them without an owner. */
  private readonly disputed = new Set<number>()
  private readonly former = new Map<number, number>()
  private isReadingReleased = false
  /** Maps a partition to the generation of a member that still holds it but no longer subscribes to its topic. */
  private readonly unsubscribedHolders = new Map<number, number>()
  private readonly rejections: Rejections
  private readonly find: (name: string) => number
  /** For each topic index, 1 if the member whose claims are being read subscribes to that topic. */
  private readonly isSubscribed: Uint8Array
  private subscription: readonly number[] = []

  constructor(
    private readonly group: NumberedGroup,
    private readonly specs: PlanRequest['topics'],
    private readonly isCooperative: boolean,
  ) {
    const { members, topics, start } = group
    this.generation = Float64Array.from(members, generationOf)
    this.owner = new Int32Array(start.at(-1)!).fill(nobody)
    this.holder = new Int32Array(this.owner.length).fill(nobody)
    this.ownerMustWait = new Uint8Array(this.owner.length)
    this.rejections = new Rejections(members)
    this.find = finderOf(topics)
    this.isSubscribed = new Uint8Array(topics.length)
  }

  read(m: number, topics: readonly number[]): void {
    if (topics !== this.subscription) {
      this.isSubscribed.fill(0)
      topics.forEach(t => {
        this.isSubscribed[t] = 1
      })
      this.subscription = topics
    }
    const { owned, released } = this.group.members[m]!
    this.isReadingReleased = false
    this.readLists(m, owned, this.isCooperative)
    this.isReadingReleased = true
    this.readLists(m, released, false)
  }

  private readLists(m: number, claims: PlanMember['owned'], isHeld: boolean): void {
    if (!claims || typeof claims !== 'object') return
    if (Array.isArray(claims)) {
      for (const item of claims)
        if (item && typeof item.topic === 'string') this.readList(m, item.topic, item.partitions, isHeld)
      return
    }
    // Two passes are faster here than one loop. That matters when 1,000 members each claim partitions of 1,000 topics.
    const byTopic = claims as Readonly<Record<string, unknown>>
    const names = Object.keys(byTopic)
    const lists = names.map(name => byTopic[name])
    for (let i = 0; i < names.length; i++) this.readList(m, names[i]!, lists[i], isHeld)
  }

  private readList(m: number, topic: string, list: unknown, isHeld: boolean): void {
    const { start } = this.group
    const { owner, holder } = this
    const t = this.find(topic)
    const first = t < 0 ? 0 : start[t]!
    const count = t < 0 ? partitionsOf(this.specs, topic) : start[t + 1]! - first
    const isSubscribed = t >= 0 && this.isSubscribed[t] === 1
    const ids = isList(list) ? list : [list]
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i]
      if (typeof id !== 'number' || (id | 0) !== id || id < 0 || id >= count) {
        this.rejections.add(m, topic, count === 0 ? 'unknown-topic' : 'invalid-partition', id)
        continue
      }
      const p = first + id
      if (!isSubscribed) this.rejections.add(m, topic, 'not-subscribed', id)
      else if (owner[p] === nobody) {
        owner[p] = m
        if (this.isReadingReleased) this.ownerMustWait[p] = 1
      } else if (owner[p] !== m) this.rejectOutdated(m, p, topic, id)
      if (!isHeld || t < 0) continue
      if (!isSubscribed && !this.unsubscribedHolders.has(p)) this.unsubscribedHolders.set(p, this.generation[m]!)
      if (holder[p] !== m) holder[p] = holder[p] === nobody ? m : several
    }
  }

  /** Rejects member `m`'s claim on partition `p`, which has an owner. On equal generations, rejects the owner's claim too. */
  private rejectOutdated(m: number, p: number, topic: string, id: number): void {
    const rival = this.owner[p]!
    const isTie = this.generation[m] === this.generation[rival]
    this.rejections.add(m, topic, isTie ? 'same-generation' : 'older-generation', id)
    if (this.isReadingReleased && !isTie && !this.former.has(p)) this.former.set(p, m)
    if (!isTie || this.disputed.has(p)) return
    this.disputed.add(p)
    this.rejections.add(rival, topic, 'same-generation', id)
  }

  finish(): Claims {
    const { owner, holder, ownerMustWait, generation, former } = this
    for (const p of this.disputed) owner[p] = nobody
    for (const [p, holderGeneration] of this.unsubscribedHolders)
      if (owner[p] !== nobody && holderGeneration > generation[owner[p]!]!) ownerMustWait[p] = 1
    return { owner, holder, ownerMustWait, former, rejected: this.rejections.list() }
  }
}

/** Returns claims of either form as a list. Malformed entries, which `readClaims` reports, and empty ones are left out. */
export function listsOf(claims: ClaimedPartitions | undefined): PartitionList[] {
  if (!claims || typeof claims !== 'object') return []
  const lists: readonly PartitionList[] = Array.isArray(claims)
    ? claims
    : Object.entries(claims).map(([topic, partitions]) => ({ topic, partitions }))
  return lists.filter(item => typeof item?.topic === 'string' && isList(item.partitions) && item.partitions.length > 0)
}

const isList = (value: unknown): value is ArrayLike<unknown> =>
  Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView))
