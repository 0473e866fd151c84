import type { PlanRequest } from '../types'
import type { Work } from '../work'
import type { NumberedGroup } from './numbered-group'

/** The racks of members and replicas, for rack-aware assignment (KIP-881). */
export interface Racks {
  /** The rack of each member. An empty string means that the member has no rack, so any partition suits it equally. */
  readonly rackOf: readonly string[]
  /** For each partition, an index into `localRacks`. Partitions with the same local racks share one entry there. */
  readonly localRacksOf: Int32Array
  /**
   * The distinct sets of local racks. A rack is *local* to a partition if it has both a member and a replica of the
   * partition. If the rack of a replica is unknown, every rack with a member counts as local.
   */
  readonly localRacks: readonly ReadonlySet<string>[]
}

/** Whether member `m` has a rack and partition `p` has no replica in it, so the member would fetch across racks. */
export const isOffRack = ({ rackOf, localRacksOf, localRacks }: Racks, m: number, p: number): boolean =>
  rackOf[m] !== '' && !localRacks[localRacksOf[p]!]!.has(rackOf[m]!)

/**
 * Reads the racks of members and replicas. Returns undefined if racks cannot affect the plan; `doRacksMatter` has the
 * rule.
 */
export function* readRacks(group: NumberedGroup, specs: PlanRequest['topics']): Work<Racks | undefined> {
  if (group.topics.every(name => typeof specs[name] === 'number')) return undefined
  const rackOf = group.members.map(() => '')
  for (const { topics, members } of group.classes)
    if (topics.length > 0) for (const m of members) rackOf[m] = group.members[m]!.rackId || ''
  const racks = [...new Set(rackOf)].filter(rack => rack !== '').sort()
  if (racks.length === 0) return undefined

  const distinctLists = new Map<string, number>()
  const listOf = new Int32Array(group.start.at(-1)!)
  for (let t = 0; t < group.topics.length; t++) {
    const spec = specs[group.topics[t]!]!
    const first = group.start[t]!
    for (let p = first; p < group.start[t + 1]!; p++)
      listOf[p] = intern(distinctLists, typeof spec === 'number' ? '' : spec[p - first]!.join('\n'))
    yield
  }
  // Each key is one partition's replica racks, joined by newlines. In the resulting lists, '' means an unknown rack.
  const lists = [...distinctLists.keys()].map(key => [...new Set(key.split('\n'))])
  if (!doRacksMatter(racks, lists)) return undefined

  // Only racks that have members are relevant. So lists of replica racks that differ only in other racks share one set.
  const distinctSets = new Map<string, number>()
  const setOfList = lists.map(list => {
    const local = list.includes('') ? racks : racks.filter(rack => list.includes(rack))
    return intern(distinctSets, JSON.stringify(local))
  })
  const localRacks = [...distinctSets.keys()].map(key => new Set<string>(JSON.parse(key)))
  return { rackOf, localRacksOf: listOf.map(list => setOfList[list]!), localRacks }
}

/**
 * Kafka's rule for when to assign by rack (KIP-881): some member must be in a rack that holds a replica, and the
 * partitions must not all have replicas in the same racks. `racks` lists the distinct replica racks of each partition.
 */
export function doRacksMatter(memberRacks: readonly string[], racks: readonly (readonly string[])[]): boolean {
  const all = new Set(racks.flat())
  return memberRacks.some(rack => all.has(rack)) && racks.some(each => each.length < all.size)
}

function intern(indexes: Map<string, number>, key: string): number {
  let index = indexes.get(key)
  if (index === undefined) indexes.set(key, (index = indexes.size))
  return index
}
