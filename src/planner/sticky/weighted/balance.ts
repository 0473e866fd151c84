// The rule for weights. Whether it changes an assignment depends only on the loads and the subscriptions, never on a
// member's id. So a group stays settled while successors take its members' places.

import { maxOf } from '../../../support/lists'
import { nobody } from '../../input/claims'
import { forEach, type Work } from '../../work'
import { Loads } from './loads'
import type { WeightedGroup } from './weighted-group'

/** The receiver of a partition has to stay lighter than the giver was, by this share. So has the giver in a trade. */
export const margin = 0.05
/** A trade moves several partitions, so the heaviest member has to exceed the mean by this share. */
const tolerated = 0.1

/** Gives out the free partitions, and then moves and trades partitions until the rule allows no more. */
export function* balance(weighted: WeightedGroup, owner: Int32Array): Work<Int32Array> {
  const loads = new Loads(weighted, owner)
  const free = weighted.free(owner)
  yield* forEach(free, p => loads.place(p))
  // The free partitions move anyway, so first see what they alone can mend.
  for (const movable of [free.toReversed(), weighted.byWeight]) {
    loads.allowMoves(movable)
    for (let hasChanged = true; hasChanged; )
      hasChanged = (yield* moveFromEach(loads)) || (yield* relieveHeaviest(loads))
  }
  return exchangeShares(weighted, owner, loads.owners)
}

/** Lets two members with the same subscription exchange all that `plan` gives them, if they then keep more. */
function exchangeShares({ classOf }: WeightedGroup, owner: Int32Array, plan: Int32Array): Int32Array {
  // A share has the number of the member that `plan` gives it to.
  const kept = new Int32Array(classOf.length)
  const lost = new Map<number, number>()
  const owns = (m: number, share: number) => (m === share ? kept[m]! : (lost.get(m * kept.length + share) ?? 0))
  const taken: number[] = []
  for (let p = 0; p < plan.length; p++) {
    const m = owner[p]!
    if (m === plan[p]) kept[m]!++
    else if (m !== nobody) {
      lost.set(m * kept.length + plan[p]!, owns(m, plan[p]!) + 1)
      taken.push(p)
    }
  }
  const shareOf = classOf.map((_, m) => m)
  const memberOf = shareOf.slice()
  for (const p of taken) {
    const [a, b] = [owner[p]!, memberOf[plan[p]!]!]
    const [ofA, ofB] = [shareOf[a]!, shareOf[b]!]
    if (classOf[a] !== classOf[b] || owns(a, ofB) + owns(b, ofA) <= owns(a, ofA) + owns(b, ofB)) continue
    shareOf[a] = ofB
    shareOf[b] = ofA
    memberOf[ofA] = b
    memberOf[ofB] = a
  }
  for (let p = 0; p < plan.length; p++) plan[p] = memberOf[plan[p]!]!
  return plan
}

interface Giver {
  readonly from: number
  /** Rules out members that subscribe to nothing that fits. While one member goes on giving, that does not change. */
  mayTake?: (m: number) => boolean
}

/** Lets the members give partitions away, always the heaviest that can. Returns whether any has moved. */
function* moveFromEach(loads: Loads): Work<boolean> {
  let hasMoved = false
  let giver: Giver = { from: nobody }
  // Both members of a move end lighter than the giver was, so the members above `i` stay in their places.
  for (let i = loads.members.length - 1, steps = 1; i > 0; steps++) {
    if (giver.from !== loads.members[i]) giver = { from: loads.members[i]! }
    if (giveAway(loads, giver)) hasMoved = true
    else i--
    if (steps % 8 === 0) yield
  }
  return hasMoved
}

/** Moves one partition to the lightest member that may get one. The best one would leave the two equal. */
function giveAway(loads: Loads, giver: Giver): boolean {
  const { from } = giver
  const { load, members, weighted } = loads
  const list = loads.movable[from]!
  for (let i = 0; i < members.length; i++) {
    const to = members[i]!
    const room = load[from]! * (1 - margin) - load[to]!
    if (list.length === 0 || room < weighted.weight[list[0]!]!) break
    if (giver.mayTake?.(to) === false) continue
    const p = loads.nearest(from, to, room / 2, room / 2)
    if (p !== nobody) {
      loads.move(p, to)
      return true
    }
    giver.mayTake = weighted.subscribersOf(list.slice(0, loads.countUpTo(list, room)))
  }
  return false
}

/**
 * Lets the heaviest members trade, if all of them can. It counts the members that have partitions, planned or not,
 * because a hand-over changes neither their loads nor their number.
 */
function* relieveHeaviest(loads: Loads): Work<boolean> {
  const busy = loads.load.filter(load => load > 0)
  const highest = maxOf(busy)
  if (highest * busy.length <= busy.reduce((sum, load) => sum + load, 0) * (1 + tolerated)) return false
  const heaviest = loads.members.filter(m => loads.load[m] === highest)
  if (heaviest.length !== busy.filter(load => load === highest).length) return false
  for (const m of heaviest) {
    if (!findTrade(loads, m)) return false
    yield
  }
  yield* forEach(heaviest, m => {
    const trade = findTrade(loads, m)
    if (!trade) return
    loads.move(trade.given, trade.to)
    for (const p of trade.taken) loads.move(p, m)
  })
  return true
}

interface Trade {
  readonly given: number
  readonly to: number
  readonly taken: readonly number[]
}

/** Finds the lightest member that can take one partition for some lighter ones, and as few of those as it can. */
function findTrade({ load, members, movable, weighted }: Loads, from: number): Trade | undefined {
  const { weight } = weighted
  const limit = load[from]! * (1 - margin)
  const candidates = movable[from]!.filter(p => load[from]! - weight[p]! < limit && weight[p]! <= limit)
  for (const to of candidates.length > 0 ? members : []) {
    if (load[from]! + load[to]! > 2 * limit) break
    let best: Trade | undefined
    for (const given of candidates.filter(p => weighted.subscribes(to, p))) {
      let own = load[from]! - weight[given]!
      let other = load[to]! + weight[given]!
      const taken: number[] = []
      for (let i = movable[to]!.length - 1; i >= 0 && other > limit; i--) {
        const p = movable[to]![i]!
        if (own + weight[p]! > limit || !weighted.subscribes(from, p)) continue
        taken.push(p)
        own += weight[p]!
        other -= weight[p]!
      }
      if (other <= limit && taken.length < (best?.taken.length ?? Infinity)) best = { given, to, taken }
    }
    if (best) return best
  }
  return undefined
}
