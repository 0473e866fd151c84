/** The loads in a group that has weights. A member's load is the sum of its partitions' weights. */

import { weightOf } from '../../src/planner/input/weights'
import type { Weights } from '../../src/planner/types'
import { rounded } from '../../src/report/wording'
import { groupBy, maxOf, sumOf } from '../../src/support/lists'
import type { Owners } from '../../src/tools/scenario/play'
import { partitionsOf, type Topic } from '../../src/tools/scenario/scenario'
import { rangeText } from './wording'

export type Loads = ReturnType<typeof loadsOf>

export function loadsOf(weights: Weights, topics: readonly Topic[], ids: readonly string[], owners: Owners) {
  const byName = new Map(
    partitionsOf(topics).map(({ name, topic, partition }) => [name, weightOf(weights, topic, partition)]),
  )
  const shares = groupBy(byName.keys(), name => owners.get(name))
  const shareOf = (id: string) => shares.get(id) ?? []
  const loadOf = (id: string) => sumOf(shareOf(id).map(name => byName.get(name)!))
  const all = ids.map(loadOf)
  const withSeveral = ids.filter(id => shareOf(id).length > 1)
  const theirLoads = withSeveral.map(loadOf)
  const usualWeight = sumOf(theirLoads) / withSeveral.flatMap(shareOf).length
  return {
    all,
    heaviest: maxOf(all, 0),
    mean: sumOf(all) / (all.length || 1),
    loadText: (id: string) => `load ${rounded(loadOf(id))}`,
    weightText: (name: string) => `weight ${rounded(byName.get(name)!)}`,
    /** Why a member has one partition while others have several. Undefined unless that one is heavier than theirs. */
    whySingle(id: string): string | undefined {
      const [name, ...more] = shareOf(id)
      if (more.length > 0 || !(loadOf(id) > usualWeight)) return undefined
      return `${name} weighs ${rounded(loadOf(id))} by itself. Members with more partitions have a load of ${rangeText(theirLoads)}.`
    },
  }
}
