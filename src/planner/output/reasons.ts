import { isWithheld, nobody } from '../input/claims'
import { append, countByMember, topicsByPartition } from '../input/numbered-group'
import { isOffRack } from '../input/racks'
import { loadByMember } from '../input/weights'
import type { Outcome } from './report'

/** In an explanation (see `reasonsFor`), a chain with more moves than this shows only its first two and last two. */
const maxMovesShown = 6
const maxTopicsShown = 3

/**
 * Explains in one line each partition that moves or is withheld (unassigned until another member has revoked it).
 *
 * Some moves make sense only together, and are printed as a *chain*. Say A has too many partitions and gives one to B,
 * so that B can give one of another topic to C, which has too few. A chain can also start with an unowned partition.
 */
export function reasonsFor(
  { group, claims, racks, weights, owners: plan, evened, isByWeight }: Outcome,
  leftBy?: (partition: string) => string | undefined,
): string[] {
  const { owner } = claims
  const moves = [...plan.keys()].filter(p => plan[p] !== owner[p] || isWithheld(claims, p, plan[p]!))
  moves.sort((a, b) => plan[a]! - plan[b]! || a - b)
  const { next, previous, chains } = findChains(moves, owner, plan)
  const topicOf = topicsByPartition(group)

  const owned = countByMember(group, owner)
  const target = countByMember(group, plan)
  const idOf = (m: number) => group.members[m]!.memberId
  const counts = (m: number) => `${idOf(m)} owned ${owned[m]}, target ${target[m]}`
  const from = (p: number) => (owner[p] === nobody ? '' : `${idOf(owner[p]!)} `)
  const to = (p: number) => `→ ${idOf(plan[p]!)}`
  const name = (p: number) => `${group.topics[topicOf[p]!]}-${p - group.start[topicOf[p]!]!}`
  const unowned = (p: number, it: string) => {
    const former = leftBy?.(name(p))
    return former === undefined ? `nobody owned ${it}` : `${former} owned ${it} and has left`
  }

  if (weights && isByWeight) {
    const [before, after] = [loadByMember(group, weights, owner), loadByMember(group, weights, plan)]
    const load = (m: number) => `${idOf(m)} had load ${rounded(before[m]!)}, target ${rounded(after[m]!)}`
    return moves.map(p => {
      const move = `${name(p)}: ${from(p)}${to(p)}`
      if (plan[p] === owner[p]) return `${move}, still held by another member`
      const source = owner[p] === nobody ? unowned(p, 'it') : load(owner[p]!)
      return `${move}, weight ${rounded(weights[p]!)}; ${source}; ${load(plan[p]!)}`
    })
  }

  const why = (p: number): string => {
    if (plan[p] === owner[p]) return ', still held by another member'
    const chain = chains.get(p)!
    const { length } = chain
    if (length === 1) return owner[p] === nobody ? '' : `, ${counts(owner[p]!)}`
    const isCycle = previous.has(chain[0]!)
    // A cycle (A gives to B, B gives to A) has no first move, so it is printed starting with `p`.
    const [first, last] = isCycle ? [p, previous.get(p)!] : [chain[0]!, chain[length - 1]!]
    const shown = [first, next.get(first)!]
    if (length > maxMovesShown) shown.push(previous.get(last)!, last)
    else while (shown.length < length) shown.push(next.get(shown.at(-1)!)!)
    const links = shown.map(each => `(${name(each)}) ${to(each)}`)
    if (length > maxMovesShown) links.splice(2, 0, `… ${length - 4} more …`)
    const path = `${from(first)}${links.join(' ')}`
    if (isCycle) return `, exchanged: ${path}`
    const start = owner[first] === nobody ? unowned(first, name(first)) : counts(owner[first]!)
    return `, chain ${path}; ${start}; ${counts(plan[last]!)}`
  }
  const rackReason = (p: number): string => {
    if (!racks || owner[p] === nobody || !isOffRack(racks, owner[p]!, p) || isOffRack(racks, plan[p]!, p)) return ''
    return `, no replica in the rack of ${idOf(owner[p]!)}`
  }
  const uneven = new Set(evened?.())
  const unevenIn = (some: readonly number[]) =>
    [...new Set(some.map(p => group.topics[topicOf[p]!]!))].filter(topic => uneven.has(topic))
  const topicReason = (p: number): string => {
    if (uneven.size === 0 || owner[p] === nobody || owner[p] === plan[p]) return ''
    // If `p` is part of a chain, its own topic may be even already. It then moves to make room for a partition of an
    // uneven topic. So name the first uneven topics found in: `p` itself, its chain, the whole group.
    const chain = chains.get(p)!
    const candidates = chain.length > 1 ? [unevenIn([p]), unevenIn(chain), [...uneven]] : [unevenIn([p])]
    const topics = candidates.find(some => some.length > 0)
    if (!topics) return ''
    return `, evens out ${topics.slice(0, maxTopicsShown).join(', ')}${topics.length > maxTopicsShown ? ', …' : ''}`
  }
  return moves.map(
    p =>
      `${name(p)}: ${from(p)}${to(p)}${owner[p] === nobody ? `, ${unowned(p, 'it')}` : ''}${why(p)}${rackReason(p) || topicReason(p)}`,
  )
}

/** Hides the rounding errors of a sum. */
const rounded = (load: number) => Number(load.toPrecision(6))

/**
 * Pairs each partition that a member gains with a partition that the same member loses. `next` maps the gained
 * partition to the lost one, and `previous` is the reverse. Following `next` gives a chain, in which A gives to B, B to
 * C, and so on. `chains` maps each moved partition to all the partitions of its chain.
 */
function findChains(moves: readonly number[], owner: Int32Array, plan: Int32Array) {
  /** The partitions that each member gains. The lists are reversed, so `pop` returns the lowest partition first. */
  const gains = new Map<number, number[]>()
  for (const p of [...moves].reverse()) if (plan[p] !== owner[p]) append(gains, plan[p]!, p)
  const next = new Map<number, number>()
  const previous = new Map<number, number>()
  for (const lost of moves) {
    const gained = plan[lost] === owner[lost] ? undefined : gains.get(owner[lost]!)?.pop()
    if (gained === undefined) continue
    next.set(gained, lost)
    previous.set(lost, gained)
  }

  const chains = new Map<number, readonly number[]>()
  // A move that is not in `previous` begins a chain, so start with those. All moves left after that are in cycles.
  for (const first of [...moves.filter(p => !previous.has(p)), ...moves]) {
    if (chains.has(first)) continue
    const chain = [first]
    for (let link = next.get(first); link !== undefined && link !== first; link = next.get(link)) chain.push(link)
    for (const link of chain) chains.set(link, chain)
  }
  return { next, previous, chains }
}
