import type { Input } from '../input'
import { type Claims, listsOf, nobody } from '../input/claims'
import { finderOf, generationOf, type NumberedGroup, topicsByPartition } from '../input/numbered-group'
import { isOffRack, type Racks } from '../input/racks'
import type { Outcome } from '../output/report'
import type { ClaimedPartitions, PlanMember } from '../types'
import { runAtOnce, type Work } from '../work'
import { makeGrid } from './model/grid'
import { restoreFormerOwners } from './steps/pick-partitions'
import { planAmong } from './sticky'

/** Whether a member's subscription can make the plan differ from the plain sticky one. */
export const affectsHandOvers = ({ leaving, waiting, version, warmsUp, incoming }: PlanMember): boolean =>
  Boolean(leaving || warmsUp || (waiting && version)) || listsOf(incoming).length > 0

/**
 * Plans a cooperative round in which leaving members give their partitions straight to new ones. Members repeat in each
 * JoinGroup what is coming to them, so every round and every leader reaches the same plan. docs/design.md explains it.
 *
 * @returns an outcome without `handOvers` if the plan is the plain sticky one.
 */
export function* planHandOvers({ group, claims, racks }: Input, evenTopics: boolean): Work<Outcome> {
  const { members } = group
  const { owner, readyFor, hasIncoming } = readIncoming(group, claims)
  yield
  const { planned, successors, waiting, leaving } = planSuccession({ group, claims, racks }, owner)
  yield
  // A revoked partition that was announced to another member counts as that member's already.
  const revoking = new Set([...claims.revoking].filter(p => owner[p] === claims.owner[p]))
  const input = { group, claims: { ...claims, owner, revoking }, racks }
  const sticky = yield* planAmong(planned, input, evenTopics)
  const target = sticky.owners
  if (hasIncoming && sticky.evened.length > 0) {
    // Evening out can reverse a move that still waits for a warm-up. Calling that off saves it and the move back.
    const former = new Map([...claims.owner.entries()].filter(([p, m]) => m !== nobody && m !== owner[p]))
    restoreFormerOwners(makeGrid(group, racks), target, { owner, former, revoking })
  }

  // A successor has to confirm its partitions even if it needs no warm-up. If it missed this round's SyncGroup while
  // the owner revoked them, the next round could not tell whom they were meant for.
  const mustBeReady = (m: number) => members[m]!.warmsUp || successors.has(m)
  const owners = target.map((m, p) => {
    const holder = claims.holder[p]!
    const isConsumed = holder >= 0 && holder === claims.owner[p]
    return isConsumed && m !== holder && mustBeReady(m) && readyFor[p] !== m ? holder : m
  })
  const isPlain = waiting.length + leaving.length === 0 && !hasIncoming && owners.every((m, p) => m === target[p])
  // Incoming partitions count as moved already, so only a plan without them shows which topics they even out.
  const evened = () => {
    if (!evenTopics || !hasIncoming) return sticky.evened
    const unannounced = { ...group, members: members.map(({ incoming, ...member }) => member) }
    return runAtOnce(planHandOvers({ group: unannounced, claims, racks }, true)).evened!()
  }
  return { group, claims, racks, owners, evened, handOvers: isPlain ? undefined : { target, waiting, leaving } }
}

/** Makes each member the `owner` of its incoming partitions, and notes in `readyFor` those it has warmed up for. */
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
  // A member that missed a round may list a partition now going elsewhere. The newest generation comes last and wins.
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

/** A member, as far as it matters for who succeeds whom. */
interface Peer extends Pick<PlanMember, 'version' | 'waiting' | 'leaving'> {
  readonly index: number
  readonly topics: ReadonlySet<number>
  /** Members of one kind have the same subscription and, if racks matter, the same rack. They are interchangeable. */
  readonly kind: string
  readonly share: number[]
  readonly waitingSince: number
}

type Relation = (next: Peer, old: Peer) => boolean
const isSameKind: Relation = (next, old) => next.kind === old.kind
const differInVersion: Relation = (next, old) => Boolean(next.version && old.version) && next.version !== old.version
const hasJustStarted: Relation = next => next.waiting === true
const longestWaitingFirst = (a: Peer, b: Peer) => a.waitingSince - b.waitingSince
const indexesIn = (peers: Iterable<Peer>) => Array.from(peers, ({ index }) => index).sort((a, b) => a - b)

/**
 * Decides which member succeeds which, and who waits. Gives each successor its predecessor's entries in `owner`. The
 * partitions are then balanced among the `planned` members. A leaving member is not among them. It keeps what it has
 * until it has a successor, and after that what no planned member subscribes to.
 */
function planSuccession({ group, claims, racks }: Input, owner: Int32Array) {
  const topicOf = topicsByPartition(group)
  const { all, unowned } = readPeers(group, racks, owner)
  const unownedTopics = [...new Set(unowned.map(p => topicOf[p]!))]
  // Every wait has a timeout. If later members could overtake, one would give up while another had time to spare.
  const leaving = all.filter(peer => peer.leaving).sort(longestWaitingFirst)
  /** The members that own partitions and have no successor, and those that own nothing and succeed nobody. */
  const owners = new Set(all.filter(peer => peer.share.length > 0))
  const free = new Set(all.filter(peer => !peer.leaving && !owners.has(peer)).sort(longestWaitingFirst))
  /** The successors that this round names. `successorOf` has those of earlier rounds too. */
  const successors = new Set<number>()
  const successorOf = earlierSuccessors(all, claims.owner)

  const canTake: Relation = (next, old) => old.share.some(p => next.topics.has(topicOf[p]!))
  /** The new members that still wait, and for which an owner of another version `fits`. */
  const waitingFor = (fits: Relation) => {
    const olds = [...owners]
    return [...free].filter(next => next.waiting && olds.some(old => differInVersion(next, old) && fits(next, old)))
  }
  // Finds each leaving member a successor that `fits`: one of another version, or else one that has just started. An
  // idle member of the same version is no successor, because the deploy is about to stop it too.
  const replaceLeaving = (fits: Relation) => {
    for (const qualifies of [differInVersion, hasJustStarted])
      for (const old of leaving) {
        const successor = owners.has(old) && [...free].find(next => qualifies(next, old) && fits(next, old))
        if (!successor) continue
        for (const p of old.share) if (successor.topics.has(topicOf[p]!)) owner[p] = successor.index
        owners.delete(old)
        free.delete(successor)
        successors.add(successor.index)
        successorOf.set(old, successor)
      }
  }

  // New members first take the partitions without an owner: one member for each average share of them.
  const averageShare = (owner.length - unowned.length) / owners.size
  const departed = owners.size === 0 ? free.size : Math.round(unowned.length / averageShare)
  const able = [...free].filter(peer => unownedTopics.some(t => peer.topics.has(t)))
  // Another client has no version, and does not say what was revoked for it. Those partitions have no owner now either.
  const takers = new Set([...able.filter(peer => !peer.version), ...able.filter(peer => peer.waiting)])
  for (const peer of [...takers].slice(0, departed)) free.delete(peer)

  // A successor of another kind moves more partitions, so a new member holds out while it may have a match. Where
  // members own one partition each, its match may have been an idle one that is now gone: then its rack has to tell.
  replaceLeaving(isSameKind)
  const matched = new Set(waitingFor(isSameKind))
  const isSpare = ({ waiting, version, index }: Peer, { share }: Peer) =>
    waiting && version && share.length === 1 && racks && isOffRack(racks, index, share[0]!)
  replaceLeaving((next, old) => !matched.has(next) && !isSpare(next, old) && canTake(next, old))

  const waiting = waitingFor(canTake)
  const planned = new Set(all.filter(peer => !peer.leaving))
  for (const peer of waiting) planned.delete(peer)
  for (const p of leftOver(successorOf, [...planned], topicOf)) owner[p] = nobody
  // If no planned member subscribes to an unowned partition, plan the waiting members that do, else the leaving ones.
  const stillOwning = leaving.filter(peer => owners.has(peer))
  for (const t of unownedTopics) {
    const subscribes = (peer: Peer) => peer.topics.has(t)
    const readers = [[...planned], waiting, stillOwning, leaving].find(some => some.some(subscribes))!
    for (const peer of readers.filter(subscribes)) planned.add(peer)
  }
  const stillWaiting = indexesIn(waiting.filter(peer => !planned.has(peer)))
  return { planned: new Set(indexesIn(planned)), successors, waiting: stillWaiting, leaving: indexesIn(leaving) }
}

/** Maps each leaving member to the new one to which some of its partitions are on their way. */
function earlierSuccessors(all: readonly Peer[], presentOwner: Int32Array): Map<Peer, Peer> {
  const successorOf = new Map<Peer, Peer>()
  for (const next of all)
    for (const p of next.share) {
      if (presentOwner[p] === next.index) continue
      const old = all[presentOwner[p]!]
      if (old?.leaving && (differInVersion(next, old) || hasJustStarted(next, old))) successorOf.set(old, next)
    }
  return successorOf
}

/**
 * Returns the partitions of leaving members to which their successors do not subscribe, but a member that stays does.
 * If a leaving member kept those, it would wait in vain.
 */
function leftOver(successorOf: ReadonlyMap<Peer, Peer>, staying: readonly Peer[], topicOf: Int32Array): number[] {
  const subscribes = ({ topics }: Peer, p: number) => topics.has(topicOf[p]!)
  return [...successorOf].flatMap(([old, next]) =>
    old.share.filter(p => !subscribes(next, p) && staying.some(peer => subscribes(peer, p))),
  )
}

function readPeers({ members, classes }: NumberedGroup, racks: Racks | undefined, owner: Int32Array) {
  const all = new Array<Peer>(members.length)
  classes.forEach((each, c) => {
    const topics = new Set(each.topics)
    for (const index of each.members) {
      const { version, waiting, leaving } = members[index]!
      const waitingSince = members[index]!.waitingSince ?? Number.MAX_SAFE_INTEGER
      const kind = `${c} ${racks?.rackOf[index] ?? ''}`
      all[index] = { index, version, waiting, leaving, waitingSince, topics, kind, share: [] }
    }
  })
  const unowned: number[] = []
  for (let p = 0; p < owner.length; p++) (owner[p] === nobody ? unowned : all[owner[p]!]!.share).push(p)
  return { all, unowned }
}
