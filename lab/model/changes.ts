/** Tells what has happened to a live group between two of the server's snapshots. */

import { namesOf } from '../../src/planner/partition-lists'
import { counted } from '../../src/report/wording'
import { maxOf } from '../../src/support/lists'
import type { Snapshot } from '../../src/tools/lab/poller'
import { partitionsOf } from '../../src/tools/scenario/scenario'
import { type Member, nameOf, ownersOf, topicsOf } from './snapshot'
import { enumerate } from './wording'

/** The member that had each partition last, even if the partition has had no owner since. */
type LastOwners = ReadonlyMap<string, { readonly id: string; readonly name: string }>

export interface Change {
  /** The Unix time in milliseconds at which the change was seen. */
  readonly at: number
  readonly text: string
  /**
   * The partitions that went to another member than their last owner. One that moved repeatedly in between counts once.
   * As in the leader's log, a partition's first assignment is not a move.
   */
  readonly moved: number
  /** The earlier owners of the partitions that moved. */
  readonly movedFrom: ReadonlyMap<string, string>
  /** A line for each partition that moved, or got its first owner. */
  readonly reasons: ReadonlyMap<string, string>
  readonly lastOwners: LastOwners
}

/** Whether moving partitions are revoked and not yet assigned, so that it is too early to tell what has changed. */
export const isBetweenRounds = ({ verdict }: Snapshot): boolean => verdict?.isBetweenRounds ?? false

/**
 * Returns undefined if both snapshots have the same members, with the same partitions.
 *
 * @param earlier the `lastOwners` of the change that led to `before`
 */
export function changeBetween(before: Snapshot, after: Snapshot, earlier: LastOwners = new Map()): Change | undefined {
  const [gone, arrived] = [onlyIn(before, after), onlyIn(after, before)]
  const owners = ownersOf(after)
  const successors = new Map(
    before.members.flatMap(old => {
      const successor = successorOf(old, before, after, owners)
      return successor ? [[old, successor]] : []
    }),
  )
  const restarts = restartsAmong(
    gone.filter(old => !successors.has(old)),
    arrived,
    restartTest(before, after),
  )

  const restarted = arrived.filter(({ memberId }) => [...restarts.values()].includes(memberId))
  const joined = arrived.filter(member => !restarted.includes(member) && ![...successors.values()].includes(member))
  const waiting = joined.filter(({ handOver }) => handOver === 'waiting')
  const left = gone.filter(old => !successors.has(old) && !restarts.has(old.memberId))
  const phrase = (members: Member[], snapshot: Snapshot, verb: string) =>
    members.length > 0 ? [`${enumerate(members.map(member => nameOf(member, snapshot)))} ${verb}`] : []
  const causes = [
    ...[...successors].map(([old, next]) => `${nameOf(old, before)} handed over to ${nameOf(next, after)}`),
    ...phrase(restarted, after, 'restarted'),
    ...phrase(
      joined.filter(member => !waiting.includes(member)),
      after,
      'joined',
    ),
    ...phrase(waiting, after, `joined and ${waiting.length > 1 ? 'wait' : 'waits'} for a hand-over`),
    ...phrase(left, before, 'left'),
  ]

  // New weights are worth a line only if something else has changed.
  const hasNewWeights = JSON.stringify(before.weights) !== JSON.stringify(after.weights)
  const cause = [
    ...causes,
    ...(hasNewWeights && after.members.length > 0 && before.members.length > 0 ? ['the weights changed'] : []),
  ].join(', ')
  const [had, has] = [new Map([...earlier, ...namedOwnersOf(before)]), namedOwnersOf(after)]
  const movedFrom = new Map<string, string>()
  const reasons = new Map<string, string>()
  for (const { topic, name } of partitionsOf(topicsOf(after))) {
    const [from, to] = [had.get(name), has.get(name)]
    if (!to) continue
    if (!from) reasons.set(name, `${name}: → ${to.name}, its first owner that this page has seen, which is no move`)
    if (!from || (restarts.get(from.id) ?? from.id) === to.id) continue
    const old = findIn(before, from.id)
    const stayed = findIn(after, restarts.get(from.id) ?? from.id)
    let why = cause ? `the leader has rebalanced, as ${cause}` : 'the leader has rebalanced'
    if (old && successors.has(old)) why = `${from.name} has handed over`
    else if (!stayed) why = `${from.name} has left`
    else if (!stayed.subscription.topics.includes(topic)) why = `${from.name} no longer subscribes to ${topic}`
    movedFrom.set(name, from.id)
    reasons.set(name, `${name}: ${from.name} → ${to.name}, ${why}`)
  }

  const ownersBefore = ownersOf(before)
  const moved = movedFrom.size
  const assigned = [...owners.keys()].filter(name => !ownersBefore.has(name) && !movedFrom.has(name)).length
  const dropped = [...ownersBefore.keys()].filter(name => !owners.has(name)).length
  if (causes.length + assigned + moved + dropped === 0) return undefined
  const effects = [
    moved > 0 && `${moved} of ${counted(owners.size, 'partition')} moved`,
    assigned > 0 && `${counted(assigned, 'partition')} got an owner`,
    dropped > 0 && `${counted(dropped, 'partition')} became unassigned`,
  ]
  const text = `${cause || 'Rebalance'}: ${effects.filter(Boolean).join(', ') || 'no partition moved'}.`
  return { at: after.at, text, moved, movedFrom, reasons, lastOwners: new Map([...had, ...has]) }
}

const namedOwnersOf = (snapshot: Snapshot): LastOwners =>
  new Map(
    snapshot.members.flatMap(member => {
      const owner = { id: member.memberId, name: nameOf(member, snapshot) }
      return namesOf(member.assigned).map(partition => [partition, owner])
    }),
  )

const findIn = ({ members }: Snapshot, id: string | undefined) => members.find(({ memberId }) => memberId === id)
const onlyIn = ({ members }: Snapshot, other: Snapshot) => members.filter(({ memberId }) => !findIn(other, memberId))

/**
 * The member to which `old` has handed all its partitions over, if any. A hand-over can begin and end between two
 * snapshots. It then shows only in that the new owner runs another version, and had no partitions before.
 *
 * @param owners the `ownersOf(after)`
 */
function successorOf(old: Member, before: Snapshot, after: Snapshot, owners: Map<string, string>): Member | undefined {
  const [id, ...others] = new Set(namesOf(old.assigned).map(name => owners.get(name)))
  const next = findIn(after, id)
  if (!next || others.length > 0 || namesOf(findIn(before, id)?.assigned ?? {}).length > 0) return undefined
  const wasLeaving = [old, findIn(after, old.memberId)].some(member => member?.handOver === 'leaving')
  return wasLeaving || (old.version && next.version && old.version !== next.version) ? next : undefined
}

/** Maps the ids of members that are `gone` to those of the members that `arrived` in their place. */
function restartsAmong(gone: Member[], arrived: Member[], isRestart: ReturnType<typeof restartTest>) {
  const restarts = new Map<string, string>()
  for (const next of arrived) {
    const old = gone.find(each => !restarts.has(each.memberId) && isRestart(each, next))
    if (old) restarts.set(old.memberId, next.memberId)
  }
  return restarts
}

/**
 * As for the leader, a new member is an old one only if it has the same instance id, or has joined with the old one's
 * partitions as its claims, as after a crash. Other pods can have the same client id and host.
 */
function restartTest(before: Snapshot, after: Snapshot) {
  const generationOf = (member: Member | undefined) => member?.claimed.generation ?? null
  const claimed = before.members.map(generationOf).filter(generation => generation !== null)
  // Members claim what the generation before the current one gave them.
  const generation = claimed.length > 0 ? maxOf(claimed) + 1 : Infinity
  // An instance id that equals the client id cannot be seen. But only a static member is replaced without a rebalance.
  const hasNoRebalance = before.members.some(
    old => generationOf(old) !== null && generationOf(old) === generationOf(findIn(after, old.memberId)),
  )
  return (old: Member, next: Member): boolean => {
    if (old.instanceId || next.instanceId) return old.instanceId === next.instanceId
    if (old.clientId !== next.clientId) return false
    const [claims, had] = [namesOf(next.claimed.partitions), new Set(namesOf(old.assigned))]
    const isOwnClaim = claims.some(name => had.has(name)) && (generationOf(next) ?? Infinity) <= generation
    return hasNoRebalance || (isOwnClaim && !next.claimed.held)
  }
}
