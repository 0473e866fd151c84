import type { Group } from './group'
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

  const replicas = new ReplicaRacks()
  const listOf = new Int32Array(group.start.at(-1)!)
  for (let t = 0; t < group.topics.length; t++) {
    const spec = specs[group.topics[t]!]!
    const first = group.start[t]!
    for (let p = first; p < group.start[t + 1]!; p++)
      listOf[p] = replicas.numberOf(typeof spec === 'number' ? [] : spec[p - first]!)
    yield
  }
  if (!replicas.matterTo(racks)) return undefined

  // Merge replica lists that match the same member racks.
  const localRacks: Set<string>[] = []
  const byRacks = new Map<string, number>()
  const localRacksOfList = replicas.lists.map(list => {
    const those = list.has('') ? racks : racks.filter(rack => list.has(rack))
    const key = those.join('\n')
    if (!byRacks.has(key)) byRacks.set(key, localRacks.push(new Set(those)) - 1)
    return byRacks.get(key)!
  })
  return { rackOf, localRacksOf: listOf.map(list => localRacksOfList[list]!), localRacks }
}

class ReplicaRacks {
  /** The distinct sets of replica racks. An empty name stands for an unknown rack. */
  readonly lists: ReadonlySet<string>[] = []
  private readonly numbers = new Map<string, number>()

  numberOf(racks: readonly (string | null)[]): number {
    const key = racks.join('\n')
    let number = this.numbers.get(key)
    if (number === undefined) {
      number = this.lists.push(new Set(key.split('\n'))) - 1
      this.numbers.set(key, number)
    }
    return number
  }

  matterTo(racks: readonly string[]): boolean {
    const all = new Set(this.lists.flatMap(list => [...list]))
    return racks.some(rack => all.has(rack)) && this.lists.some(list => list.size < all.size)
  }
}
