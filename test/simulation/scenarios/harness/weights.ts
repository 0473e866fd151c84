// Judges an assignment by its weights. Only the margin comes from the planner.
import type { Weights } from '../../../../src'
import { margin } from '../../../../src/planner/sticky/weighted/balance'
import { topicOf } from './subscriptions'

/** A partition's `own` weight, and that of its `unit`. */
type WeightOf = (key: string) => { own: number; unit: number }

/** Returns null if the units all weigh the same, so that their numbers have to be balanced. */
export function unitWeights(keys: string[], weights: Weights = {}, unitOf: (key: string) => string): WeightOf | null {
  const own = (key: string) => {
    const stated = weights[topicOf(key)] ?? 1
    return typeof stated === 'number' ? stated : (stated[Number(key.split('-').at(-1))] ?? stated.default ?? 1)
  }
  const units = new Map<string, number>()
  for (const key of keys) units.set(unitOf(key), (units.get(unitOf(key)) ?? 0) + own(key))
  if (Object.keys(weights).length === 0 || new Set(units.values()).size < 2) return null
  return key => ({ own: own(key), unit: units.get(unitOf(key))! })
}

/** Names a partition that another subscriber could take, and still be clearly lighter than its owner. Null if none. */
export function overload(members: { keys: string[]; topics: string[] }[], weightOf: WeightOf) {
  const loads = members.map(({ keys }) => keys.reduce((sum, key) => sum + weightOf(key).own, 0))
  for (const [i, { keys }] of members.entries())
    for (const key of keys) {
      const room = loads[i]! * (1 - margin) - weightOf(key).unit - 1e-9
      if (members.some(({ topics }, other) => topics.includes(topicOf(key)) && loads[other]! < room))
        return `unbalanced loads: ${loads}, although ${key} could move`
    }
  return null
}
