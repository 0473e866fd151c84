import type { Group } from './group'
import { doRacksMatter } from './range'
import type { PlanRequest } from './types'
import type { Work } from './work'

/** The racks of members and replicas, for rack-aware assignment (KIP-881). */
export interface Racks {
  /** The rack of each member. An empty string means no rack, which matches every partition. */
  readonly rackOf: readonly string[]
  /** For each partition, the index of its set in `localRacks`. */
  readonly localRacksOf: Int32Array
  /** Sets of member racks that hold a replica. A replica with an unknown rack matches all racks. */
  readonly localRacks: readonly ReadonlySet<string>[]
}

/** Tells whether no replica of a partition is in the rack of a member. */
export const isOffRack = ({ rackOf, localRacksOf, localRacks }: Racks, m: number, p: number): boolean =>
  rackOf[m] !== '' && !localRacks[localRacksOf[p]!]!.has(rackOf[m]!)

/**
 * Reads the racks, or returns undefined if they do not matter. As in Kafka, they matter if some member's rack holds a
 * replica and not all partitions have their replicas in the same racks.
 */
export function* readRacks(group: Group, specs: PlanRequest['topics']): Work<Racks | undefined> {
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
      listOf[p] = indexIn(distinctLists, typeof spec === 'number' ? '' : spec[p - first]!.join('\n'))
    yield
  }
  // In these lists of replica racks, an empty name stands for an unknown rack.
  const lists = [...distinctLists.keys()].map(key => [...new Set(key.split('\n'))])
  if (!doRacksMatter(racks, lists)) return undefined

  // Merge replica lists that match the same member racks.
  const distinctSets = new Map<string, number>()
  const setOfList = lists.map(list => {
    const local = list.includes('') ? racks : racks.filter(rack => list.includes(rack))
    return indexIn(distinctSets, JSON.stringify(local))
  })
  const localRacks = [...distinctSets.keys()].map(key => new Set<string>(JSON.parse(key)))
  return { rackOf, localRacksOf: listOf.map(list => setOfList[list]!), localRacks }
}

/** Returns the index of a key. A new key gets the next free index. */
function indexIn(indexes: Map<string, number>, key: string): number {
  let index = indexes.get(key)
  if (index === undefined) indexes.set(key, (index = indexes.size))
  return index
}
