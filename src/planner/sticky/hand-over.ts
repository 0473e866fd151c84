import type { Input } from '../input'
import { type Claims, listsOf, nobody } from '../input/claims'
import { finderOf, generationOf, type NumberedGroup, topicsByPartition } from '../input/numbered-group'
import { isOffRack, type Racks } from '../input/racks'
import { areUnequal } from '../input/weights'
import type { Outcome } from '../output/report'
import type { ClaimedPartitions, PlanMember } from '../types'
import { runAtOnce, type Work } from '../work'
import { makeGrid } from './model/grid'
import { restoreFormerOwners } from './steps/pick-partitions'
import { planAmong } from './sticky'
import { planWeighted } from './weighted'

/** Whether a member reports anything about hand-overs or warm-ups. If no member does, `planHandOvers` is not needed. */
export const affectsHandOvers = ({ leaving, waiting, version, warmsUp, incoming }: PlanMember): boolean =>
  Boolean(leaving || warmsUp || (waiting && version)) || listsOf(incoming).length > 0

/**
 * Plans a cooperative rebalance with hand-overs: each leaving member gives its partitions straight to one new member,
 * its *successor*. The leader keeps no state for this. Instead, members repeat in each JoinGroup which partitions are
 * on their way to them, so a later rebalance or another leader reaches the same plan. docs/maintainers/algorithm.md
 * lists the steps.
 *
 * If a deploy adds a topic, the first new member takes all of it, and so succeeds nobody: one old member waits until its
 * `timeoutMs`. If a deploy drops a topic, the last old members have nobody to give it to, and wait as long.
 *
 * @returns an outcome without `handOvers` if no hand-over or warm-up is under way.
 */
export function* planHandOvers(given: Input, evenTopics: boolean): Work<Outcome> {
  const { group, claims, racks, weights } = given
  const { members } = group
  const { owner, readyFor, hasIncoming } = readIncoming(group, claims)
  yield
  const { planned, successors, waiting, leaving } = planSuccession(given, owner)
  yield
  // `owner` now gives each announced or inherited partition to its next owner. Leave those partitions out of
  // `revoking`, because the next owner is not the member that is revoking them.
  const revoking = new Set([...claims.revoking].filter(p => owner[p] === claims.owner[p]))
  const input = { group, claims: { ...claims, owner, revoking }, racks }
  const isByWeight = areUnequal(weights)
  const sticky = isByWeight
    ? { owners: yield* planWeighted(input, weights, planned), evened: [], limitReached: false }
    : yield* planAmong(planned, input, evenTopics)
  const target = sticky.owners
  if (hasIncoming && sticky.evened.length > 0) {
    // Suppose that a partition is announced to B, but stays with A until B has warmed up. Evening out the topics may
    // now move another partition from B to A. Swap the two, so that neither has to move.
    const former = new Map([...claims.owner.entries()].filter(([p, m]) => m !== nobody && m !== owner[p]))
    restoreFormerOwners(makeGrid(group, racks), target, { owner, former, revoking })
  }

  // A successor has to confirm its partitions before their owner revokes them, even if it has no `onWarmUp`. Otherwise
  // the successor might miss the SyncGroup response that announces them. In the next rebalance, no member would then
  // report them, and the leader could not tell whom they were meant for.
  const mustBeReady = (m: number) => members[m]!.warmsUp || successors.has(m)
  const owners = target.map((m, p) => {
    const holder = claims.holder[p]!
    const isConsumed = holder >= 0 && holder === claims.owner[p]
    return isConsumed && m !== holder && mustBeReady(m) && readyFor[p] !== m ? holder : m
  })
  const isPlain = waiting.length + leaving.length === 0 && !hasIncoming && owners.every((m, p) => m === target[p])
  // `evened` names the topics that cause moves for the sake of `evenTopics`. The plan above treats incoming partitions
  // as if they had moved already, which hides that cause. So plan again without the members' `incoming` lists.
  const evened = () => {
    if (!evenTopics || !hasIncoming || isByWeight) return sticky.evened
    const unannounced = { ...group, members: members.map(({ incoming, ...member }) => member) }
    return runAtOnce(planHandOvers({ group: unannounced, claims, racks }, true)).evened!()
  }
  const handOvers = isPlain ? undefined : { target, waiting, leaving }
  return { ...given, owners, evened, handOvers, isByWeight, limitReached: sticky.limitReached }
}

/**
 * Reads the partitions that members report as `incoming`. The returned `owner` treats each of them as if it belonged to
 * that member already. `readyFor` has, for each such partition, the member if it has finished warming up.
 */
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
  // Two members can list the same partition as incoming, if one of them has missed a rebalance. Members are processed
  // from the oldest generation to the newest, so the newest overwrites the others.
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

/** The properties of a member that decide whether it gets a successor, or becomes one. */
interface Peer extends Pick<PlanMember, 'version' | 'waiting' | 'leaving' | 'hasSought'> {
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
 * Pairs leaving members with successors, and decides which new members go on waiting. Changes `owner`, so that each
 * successor counts as the owner of the leaving member's partitions.
 *
 * The caller then balances the partitions among the returned `planned` members, which normally exclude the leaving and
 * the waiting members. A leaving member without a successor keeps all its partitions. A leaving member with a successor
 * keeps only the partitions whose topics no planned member subscribes to.
 */
function planSuccession({ group, claims, racks, weights }: Input, owner: Int32Array) {
  const topicOf = topicsByPartition(group)
  const { all, unowned } = readPeers(group, racks, owner)
  const unownedTopics = [...new Set(unowned.map(p => topicOf[p]!))]
  // Pair the members in the order in which they began to wait, because every wait has a timeout. In any other order,
  // one member could time out while a member with time to spare was served first.
  const leaving = all.filter(peer => peer.leaving).sort(longestWaitingFirst)
  /**
   * `owners` has the members that own partitions and have no successor yet. `free` has the members that could become
   * successors: they own nothing, are not leaving, and have not been paired yet.
   */
  const owners = new Set(all.filter(peer => peer.share.length > 0))
  const free = new Set(all.filter(peer => !peer.leaving && !owners.has(peer)).sort(longestWaitingFirst))
  /** The successors that are chosen in this rebalance. `successorOf` also has those chosen in earlier rebalances. */
  const successors = new Set<number>()
  const successorOf = earlierSuccessors(all, claims.owner)

  const canTake: Relation = (next, old) => old.share.some(p => next.topics.has(topicOf[p]!))
  /**
   * Returns the unpaired new members that have someone to wait for: an owner of another version for which `fits` is
   * true.
   */
  const waitingFor = (fits: Relation) => {
    const olds = [...owners]
    return [...free].filter(next => next.waiting && olds.some(old => differInVersion(next, old) && fits(next, old)))
  }
  // Gives each leaving member a successor for which `fits` is true. A member of another version is preferred, and then
  // a member that has just started. An older idle member of the same version does not qualify, because the deploy is
  // about to stop that member too.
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

  // Partitions without an owner, as after a crash, need a consumer at once. Estimate how many members have gone, from
  // the average load of an owner. As many new members stop waiting, so that they can take these partitions.
  const byWeight = areUnequal(weights)
  const loadOf = ({ share }: Pick<Peer, 'share'>) =>
    byWeight ? share.reduce((sum, p) => sum + weights[p]!, 0) : share.length
  const averageLoad = all.reduce((sum, peer) => sum + loadOf(peer), 0) / owners.size
  const departed =
    owners.size === 0 ? free.size : Math.min(unowned.length, Math.round(loadOf({ share: unowned }) / averageLoad))
  const able = [...free].filter(peer => unownedTopics.some(t => peer.topics.has(t)))
  // Idle members without a version come first. Such a member may run another Kafka client, which does not report
  // incoming partitions. So the partitions that were just revoked for that member look as if they had no owner.
  const takers = new Set([...able.filter(peer => !peer.version), ...able.filter(peer => peer.waiting)])
  for (const peer of [...takers].slice(0, departed)) free.delete(peer)

  // First pair members of the same kind, because a successor of another kind causes extra moves. Then pair the rest,
  // except for two sorts of new member that do better to go on waiting. For a `matched` member, an old member of its
  // own kind is still running. `isSpare` covers groups in which members own one partition or none: a new member whose
  // rack has no replica of the partition probably replaces an idle member, and not the partition's owner.
  replaceLeaving(isSameKind)
  const matched = new Set(waitingFor(isSameKind))
  const isSpare = ({ waiting, version, index }: Peer, { share }: Peer) =>
    waiting && version && share.length === 1 && racks && isOffRack(racks, index, share[0]!)
  replaceLeaving((next, old) => !matched.has(next) && !isSpare(next, old) && canTake(next, old))

  const waiting = waitingFor(canTake)
  const planned = new Set(all.filter(peer => !peer.leaving))
  for (const peer of waiting) planned.delete(peer)
  for (const p of leftOver(successorOf, [...planned], topicOf)) owner[p] = nobody
  const seekers = [...planned].filter(peer => peer.hasSought)
  for (const old of leaving.filter(peer => owners.has(peer)))
    for (const p of old.share)
      if (seekers.some(next => differInVersion(next, old) && next.topics.has(topicOf[p]!))) owner[p] = nobody
  // Every partition without an owner needs a planned subscriber. If a topic has none, add its waiting subscribers to
  // `planned`. Failing that, add its leaving subscribers, preferably those that have no successor yet.
  const stillOwning = leaving.filter(peer => owners.has(peer))
  for (const t of unownedTopics) {
    const subscribes = (peer: Peer) => peer.topics.has(t)
    const readers = [[...planned], waiting, stillOwning, leaving].find(some => some.some(subscribes))!
    for (const peer of readers.filter(subscribes)) planned.add(peer)
  }
  const stillWaiting = indexesIn(waiting.filter(peer => !planned.has(peer)))
  return { planned: new Set(indexesIn(planned)), successors, waiting: stillWaiting, leaving: indexesIn(leaving) }
}

/**
 * Finds the pairs of earlier rebalances: maps each leaving member to the new member that reports some of the leaving
 * member's partitions as incoming.
 */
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
 * Returns the partitions that a successor cannot take over, because it does not subscribe to their topic, but that a
 * staying member can take. If the leaving member kept these partitions, its hand-over would wait until the timeout.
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
      const { version, waiting, leaving, hasSought } = members[index]!
      const waitingSince = members[index]!.waitingSince ?? Number.MAX_SAFE_INTEGER
      const kind = `${c} ${racks?.rackOf[index] ?? ''}`
      all[index] = { index, version, waiting, leaving, hasSought, waitingSince, topics, kind, share: [] }
    }
  })
  const unowned: number[] = []
  for (let p = 0; p < owner.length; p++) (owner[p] === nobody ? unowned : all[owner[p]!]!.share).push(p)
  return { all, unowned }
}
