// Random inputs come from a seeded generator, not from fast-check: keeping each of a group's hundreds of random choices
// ready for shrinking took longer than planning and checking the group.
import { createRandom, type Random } from '../../../test/simulation/runtime/random'
import { plan } from '../index'
import type { PartitionList, PlanMember, PlanRequest } from '../types'

const topicNames = 't0 a __proto__ 10 constructor t10 t2 ü b.c A'.split(' ')
const memberNames = 'm1 m0 consumer-1-f00 B __proto__ a m10 m2 z toString 7 m-é c1 c0 c10 Z'.split(' ')

/** The most topics, members, and partitions of a topic. */
type Limits = readonly [topics: number, members: number, partitions: number]

export const times = <Item>(length: number, item: (i: number) => Item) => [...Array(length).keys()].map(item)

/** Generates a request for the `sticky` strategy: a group in which partitions were added and members have changed. */
function randomRequest({ int, chance, pick }: Random, [maxTopics, maxMembers, maxPartitions]: Limits): PlanRequest {
  const [hasRacks, hasStrays] = [chance(0.5), chance(0.5)]
  const density = pick([1, 1, 0.25, 0.5, 0.75])
  const names = topicNames.slice(0, int(1, maxTopics))
  const subscribe = () => (chance(0.05) ? ['gone'] : names.filter(() => chance(density)))
  const replicaRacks = () => [...new Set(times(int(0, 2), () => pick(['r0', 'r0', 'r1', 'r1', 'r2', 'r2', null])))]

  const topicsBefore: [string, PlanRequest['topics'][string]][] = []
  const topics = names.map(name => {
    const partitions = times(int(0, maxPartitions), replicaRacks)
    const older = partitions.slice(0, pick([undefined, undefined, undefined, -1, -2]))
    const isCount = !hasRacks || chance(1 / 8)
    topicsBefore.push([name, isCount ? older.length : older])
    return [name, isCount ? partitions.length : partitions] as const
  })
  const everybody = memberNames.slice(0, int(1, maxMembers)).map(memberId => {
    return { memberId, topics: subscribe(), rackId: pick([null, 'r0', 'r1', 'r2', 'elsewhere', '']) }
  })
  const membersBefore = everybody.filter(() => chance(6 / 7))
  const members = everybody
    .filter(() => chance(6 / 7))
    .map(each => (chance(1 / 7) ? { ...each, topics: subscribe() } : each))

  // Members claim what the planner gave them before the changes, or partitions that have a random subscriber or none.
  const before = { strategy: 'sticky', topics: Object.fromEntries(topicsBefore), members: membersBefore } as const
  const previous = chance(0.5) ? plan(before) : null
  const dealt = topics.map(([topic, spec]) => {
    const owners = [null, ...members.filter(member => member.topics.includes(topic))]
    return { topic, owners: times(typeof spec === 'number' ? spec : spec.length, () => pick(owners)) }
  })
  const dealtTo = (member: PlanMember) =>
    dealt.map(({ topic, owners }) => ({ topic, partitions: [...owners.keys()].filter(id => owners[id] === member) }))
  /** A claim whose topic may be unknown or unsubscribed, and whose id may be taken or malformed. */
  const stray = (): PartitionList => ({
    topic: pick([...names, 'gone']),
    partitions: [chance(6 / 7) ? int(0, 9) : (pick([-1, 1.5, null, '0', 1e9]) as number)],
  })
  const withClaims = (member: PlanMember): PlanMember => {
    const owned = previous?.assignment(member.memberId) ?? dealtTo(member)
    if (!hasStrays) return { ...member, generation: 5, owned }
    const claims = [...owned, ...times(int(0, 6), stray)]
    return { ...member, generation: pick([null, -1, 0, 4, 5]), [pick(['owned', 'released'])]: claims }
  }
  return { strategy: 'sticky', topics: Object.fromEntries(topics), members: members.map(withClaims) }
}

/** The seed is fixed, so that failures can be reproduced. ORACLE_SEED overrides it. */
export const seededRandom = () => createRandom(Number(process.env.ORACLE_SEED ?? 20_261_130))

/** Checks a property on random requests. Without `limits`, small ones come first, to keep failures easy to read. */
export function forAllRequests(runs: number, check: (request: PlanRequest, random: Random) => void, limits?: Limits) {
  const random = seededRandom()
  for (let run = 0; run < runs; run++) {
    const request = randomRequest(random, limits ?? (run < runs / 2 ? [4, 5, 6] : [10, 16, 14]))
    try {
      check(request, random)
    } catch (cause) {
      throw new Error(`the property fails for ${JSON.stringify(request)}`, { cause })
    }
  }
}
