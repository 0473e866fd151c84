/** Finds the members whose lag the number of their records does not explain. */

import { maxOf, sumOf } from '../../support/lists'

/** Commits trail the handlers by seconds, so a smaller lag is ordinary. */
export const minLagSeconds = 10
const minLag = 100
/** A rate is ordinary if it is at most this multiple of the mean, or of a rate with which another member keeps up. */
const maxExcess = 1 / 0.9
/** A partition with this share of its member's lag is the `only` one that is behind. */
const nearlyAll = 0.9

/** A partition's records a second, and its lag, which is null if it is unknown. */
interface Flow {
  readonly name: string
  readonly perSecond: number
  readonly lag: number | null
}

export function paceOf(memberId: string, flows: readonly Flow[]) {
  const rate = sumOf(flows.map(({ perSecond }) => perSecond))
  const lag = sumOf(flows.map(({ lag }) => lag ?? 0))
  const isBehind = lag > Math.max(minLag, minLagSeconds * rate)
  const keepsUp = !isBehind && rate > 0 && flows.every(each => each.lag !== null || each.perSecond === 0)
  const only = flows.find(each => (each.lag ?? 0) > nearlyAll * lag)?.name ?? null
  return { memberId, rate, lag, only, isBehind, keepsUp }
}

export function slowMembers(all: readonly ReturnType<typeof paceOf>[]) {
  const managed = all.flatMap(({ keepsUp, rate }) => (keepsUp ? rate : []))
  // If nobody keeps up, the whole group is too slow, which no assignment mends.
  if (managed.length === 0) return []
  const ordinary = maxExcess * maxOf(managed, sumOf(all.map(({ rate }) => rate)) / all.length)
  return all.flatMap(({ memberId, rate, lag, only, isBehind }) =>
    isBehind && rate <= ordinary ? { memberId, lag, only } : [],
  )
}
