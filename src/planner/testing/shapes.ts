import { createRandom } from '../../../test/simulation/runtime/random'
import type { PlanRequest } from '../types'

/** A group that is hard to plan. Without `isNested` and `replicas`, it is an ordinary group of the same size. */
export interface Shape {
  readonly topics: number
  readonly perTopic: number
  readonly members: number
  /** Each member subscribes to the first topics, and to more of them than the member before it. */
  readonly isNested?: boolean
  /** Members are in three racks, and each partition has a replica in so many of them. */
  readonly replicas?: number
  /** Half of the members own all partitions, at random. Otherwise all members but the last own them in turn. */
  readonly isUneven?: boolean
}

export function requestOf({ topics, perTopic, members, isNested, replicas, isUneven }: Shape): PlanRequest {
  const { int } = createRandom(1)
  const times = <Item>(length: number, item: (i: number) => Item) => Array.from({ length }, (_, i) => item(i))
  const names = times(topics, t => `t${t}`)
  const racksFrom = (first: number) => times(replicas!, i => `r${(first + i) % 3}`)
  const group = times(members, m => ({
    memberId: `m${m}`,
    topics: isNested ? names.slice(0, Math.ceil(((m + 1) * topics) / members)) : names,
    owned: {} as Record<string, number[]>,
    generation: 5,
    rackId: replicas ? `r${m % 3}` : null,
  }))
  const owners = group.slice(0, isUneven ? members >> 1 : -1)
  let turn = 0
  for (const [t, name] of names.entries()) {
    const readers = owners.filter(member => member.topics.length > t)
    for (let id = 0; id < perTopic && readers.length > 0; id++) {
      const { owned } = readers[isUneven ? int(0, readers.length - 1) : turn++ % readers.length]!
      owned[name] = [...(owned[name] ?? []), id]
    }
  }
  const specs = names.map(name => [name, replicas ? times(perTopic, () => racksFrom(int(0, 2))) : perTopic])
  return { strategy: 'sticky', topics: Object.fromEntries(specs), members: group }
}
