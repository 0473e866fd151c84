import { type Claims, listsOf, nobody } from './claims'
import { finderOf, generationOf, type NumberedGroup, topicsByPartition } from './numbered-group'
import { isOffRack, type Racks } from './racks'
import { planAmong } from './sticky'
import type { ClaimedPartitions, PlanMember } from './types'
import type { Work } from './work'

/** What a round with hand-overs adds to a plan. Members are indexes into `NumberedGroup.members`. */
export interface HandOvers {
  /** For each partition, the member that is to have it in the end. Until that member is ready, its owner keeps it. */
  readonly target: Int32Array
  /** The new members that get nothing yet, because a member of another version is expected to stop. */
  readonly waiting: readonly number[]
  readonly leaving: readonly number[]
}

/** Whether a member's subscription can make the plan differ from the plain sticky one. */
export const affectsHandOvers = ({ leaving, waiting, version, warmsUp, incoming }: PlanMember): boolean =>
  Boolean(leaving || warmsUp || (waiting && version)) || listsOf(incoming).length > 0

/**
 * Plans a cooperative round in which leaving members give their partitions straight to new ones. Members repeat in each
 * JoinGroup what is on its way to them, so every round and every leader arrives at the same plan. docs/design.md explains it.
 *
 * @returns each partition's member in this round. `handOvers` is absent if the plan is the plain sticky one.
 */
export function* planHandOvers(
  group: NumberedGroup,
  claims: Claims,
  racks: Racks | undefined,
): Work<{ owners: Int32Array; handOvers?: HandOvers }> {
  const { members } = group
  const { owner, readyFor, hasIncoming } = readIncoming(group, claims)
  yield
  const succession = new Succession(group, racks, owner)
  yield
  const target = yield* planAmong(succession.planned, group, { ...claims, owner }, racks)

  // A successor has to confirm its partitions even if it needs no warm-up. If it missed this round's SyncGroup while the
  // owner revoked them, the next round could not tell whom they were meant for.
  const mustBeReady = (m: number) => members[m]!.warmsUp || succession.successors.has(m)
  const owners = target.map((m, p) => {
    const holder = claims.holder[p]!
    const isConsumed = holder >= 0 && holder === claims.owner[p]
    return isConsumed && m !== holder && mustBeReady(m) && readyFor[p] !== m ? holder : m
  })
  const { waiting, leaving } = succession
  const isPlain = waiting.length + leaving.length === 0 && !hasIncoming && owners.every((m, p) => m === target[p])
  return isPlain ? { owners } : { owners, handOvers: { target, waiting, leaving } }
}

/** Makes each member the `owner` of its incoming partitions, and notes in `readyFor` those that it has warmed up for. */
function readIncoming({ members, topics, start }: NumberedGroup, claims: Claims) {
  const find = finderOf(topics)
  const indexesOf = (member: PlanMember, lists: ClaimedPartitions | undefined) => {
    const subscribed = new Set(member.topics)
    return listsOf(lists).flatMap(({ topic, partitions }) => {
      const t = subscribed.has(topic) ? find(topic) : -1
      const exists = (id: number) => Number.isInteger(id) && id >= 0 && id < start[t + 1]! - start[t]!
      return t < 0 ? [] : partitions.filter(exists).map(id => start[t]! + id)
    })
  }
  const owner = claims.owner.slice()
  const readyFor = new Int32Array(owner.length).fill(nobody)
  // A member that has missed a round may list a partition that now goes elsewhere. The newest generation is read last, and wins.
  const expecting = [...members.keys()]
    .filter(m => !members[m]!.leaving && listsOf(members[m]!.incoming).length > 0)
    .sort((a, b) => generationOf(members[a]!) - generationOf(members[b]!) || b - a)
  for (const m of expecting) {
    const member = members[m]!
    const warming = new Set(indexesOf(member, member.warming))
    for (const p of indexesOf(member, member.incoming)) {
      owner[p] = m
      readyFor[p] = warming.has(p) ? nobody : m
    }
  }
  return { owner, readyFor, hasIncoming: expecting.length > 0 }
}

/** Decides which member succeeds which, and who waits. Gives each successor its predecessor's entries in `owner`. */
class Succession {
  readonly successors = new Set<number>()
  readonly leaving: readonly number[]
  readonly waiting: readonly number[]
  /** The members among which the partitions are balanced. A leaving member is not among them, and keeps what it has. */
  readonly planned = new Set<number>()
  private readonly members: readonly PlanMember[]
  private readonly topicOf: Int32Array
  private readonly topicsOf: ReadonlySet<number>[] = []
  /** Members of one kind have the same subscription and, if racks matter, the same rack. They can replace each other exactly. */
  private readonly kindOf: string[] = []
  /** The partitions of each member that owns any. */
  private readonly shares = new Map<number, number[]>()
  /** The members that own nothing and are not leaving. */
  private readonly free: Set<number>

  constructor(
    group: NumberedGroup,
    racks: Racks | undefined,
    private readonly owner: Int32Array,
  ) {
    const { members } = group
    this.members = members
    this.topicOf = topicsByPartition(group)
    group.classes.forEach((each, c) => {
      const topics = new Set(each.topics)
      for (const m of each.members) {
        this.topicsOf[m] = topics
        this.kindOf[m] = `${c} ${racks?.rackOf[m] ?? ''}`
      }
    })
    const unowned: number[] = []
    owner.forEach((m, p) => {
      if (m === nobody) unowned.push(p)
      else if (!this.shares.get(m)?.push(p)) this.shares.set(m, [p])
    })
    const all = [...members.keys()]
    this.leaving = all.filter(m => members[m]!.leaving)
    this.free = new Set(all.filter(m => !members[m]!.leaving && !this.shares.has(m)))

    this.replaceDeparted(unowned)
    this.replaceLeaving((m, old) => this.kindOf[m] === this.kindOf[old])
    // A different rack or subscription makes further partitions move. So it is accepted only if no exact match can come.
    const mayMatch = this.waitsFor((m, old) => this.kindOf[m] === this.kindOf[old])
    // Where members own one partition each, the match of a new member may have been an idle one, and may be gone already.
    const isSpare = (m: number, [p, second]: readonly number[]) =>
      members[m]!.waiting && members[m]!.version && second === undefined && racks && isOffRack(racks, m, p!)
    this.replaceLeaving((m, old) => !mayMatch.has(m) && !isSpare(m, this.shares.get(old)!) && this.canTakeFrom(m, old))
    const waiting = this.waitsFor((m, old) => this.canTakeFrom(m, old))
    for (const m of all) if (!members[m]!.leaving && !waiting.has(m)) this.planned.add(m)
    this.leaveNothingUnread(unowned, [...waiting])
    this.waiting = [...waiting].filter(m => !this.planned.has(m))
  }

  /** Lets new members take the partitions without an owner: one member for each average share of them. */
  private replaceDeparted(unowned: readonly number[]): void {
    const averageShare = (this.owner.length - unowned.length) / this.shares.size
    const departed = this.shares.size === 0 ? this.free.size : Math.round(unowned.length / averageShare)
    const topics = [...new Set(unowned.map(p => this.topicOf[p]!))]
    const able = [...this.free].filter(m => topics.some(t => this.topicsOf[m]!.has(t)))
    // Another client has no version, and does not say what was revoked for it. Those partitions have no owner now either.
    const takers = new Set([
      ...able.filter(m => !this.members[m]!.version),
      ...able.filter(m => this.members[m]!.waiting),
    ])
    for (const m of [...takers].slice(0, departed)) this.free.delete(m)
  }

  /**
   * Finds each leaving member a successor that `fits`: one of another version, or else one that has just started. An idle
   * member of the same version is no successor, because the deploy is about to stop it too.
   */
  private replaceLeaving(fits: (m: number, old: number) => boolean): void {
    const hasJustStarted = (m: number) => this.members[m]!.waiting === true
    for (const qualifies of [this.differInVersion, hasJustStarted])
      for (const old of this.leaving) {
        const share = this.shares.get(old)
        const successor = share && [...this.free].find(m => qualifies(m, old) && fits(m, old))
        if (!share || successor === undefined) continue
        for (const p of share) if (this.topicsOf[successor]!.has(this.topicOf[p]!)) this.owner[p] = successor
        this.shares.delete(old)
        this.free.delete(successor)
        this.successors.add(successor)
      }
  }

  /** The new members that still wait, and for which an owner of another version, without a successor so far, `fits`. */
  private waitsFor(fits: (m: number, old: number) => boolean): Set<number> {
    const owners = [...this.shares.keys()]
    const waits = (m: number) => owners.some(old => this.differInVersion(m, old) && fits(m, old))
    return new Set([...this.free].filter(m => this.members[m]!.waiting && this.members[m]!.version && waits(m)))
  }

  /** If no planned member subscribes to an unowned partition, plans the waiting members that do, or else the leaving ones. */
  private leaveNothingUnread(unowned: readonly number[], waiting: readonly number[]): void {
    const stillOwning = this.leaving.filter(m => this.shares.has(m))
    for (const t of new Set(unowned.map(p => this.topicOf[p]!))) {
      const subscribes = (m: number) => this.topicsOf[m]!.has(t)
      const readers = [[...this.planned], waiting, stillOwning, this.leaving].find(some => some.some(subscribes))!
      for (const m of readers.filter(subscribes)) this.planned.add(m)
    }
  }

  private canTakeFrom(m: number, old: number): boolean {
    return this.shares.get(old)!.some(p => this.topicsOf[m]!.has(this.topicOf[p]!))
  }

  private readonly differInVersion = (a: number, b: number): boolean => {
    const [x, y] = [this.members[a]!.version, this.members[b]!.version]
    return Boolean(x && y && x !== y)
  }
}
