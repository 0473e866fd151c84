import fc from 'fast-check'
import { plan } from '../index'
import type { PlanMember, PlanRequest, TopicSpec } from '../types'

const topicNames = 't0 a __proto__ 10 constructor t10 t2 ü b.c A'.split(' ')
const memberNames = 'm1 m0 consumer-1-f00 B __proto__ a m10 m2 z toString 7 m-é c1 c0 c10 Z'.split(' ')

const listOf = <T>(item: fc.Arbitrary<T>, length: number) => fc.array(item, { minLength: length, maxLength: length })

const replicaRacks = fc.uniqueArray(fc.constantFrom('r0', 'r0', 'r1', 'r1', 'r2', 'r2', null), { maxLength: 2 })

/** Generates a claim on a random partition. Its topic may be unknown or unsubscribed, and its id may be taken or malformed. */
const strayClaim = fc.record({
  topic: fc.constantFrom(...topicNames, 'gone'),
  partitions: fc.tuple(fc.oneof({ weight: 6, arbitrary: fc.nat(9) }, fc.constantFrom(-1, 1.5, null, '0', 1e9))),
}) as fc.Arbitrary<{ topic: string; partitions: number[] }>

/** Generates random requests for the `sticky` strategy. `maxPartitions` is the limit for each topic. */
export function requestsUpTo(maxTopics: number, maxMembers: number, maxPartitions: number): fc.Arbitrary<PlanRequest> {
  const topic = fc.record({
    partitions: fc.array(replicaRacks, { maxLength: maxPartitions, size: 'max' }),
    added: fc.constantFrom(0, 0, 0, 1, 2),
    hasRacks: fc.nat(7).map(n => n > 0),
  })
  const member = fc.record({
    change: fc.constantFrom('none', 'none', 'none', 'none', 'joins', 'leaves', 'resubscribes'),
    // A number from 0 to 3 for each topic. The member subscribes to the topics whose number is below the group's `density`.
    interests: listOf(fc.nat(3), maxTopics),
    isIdle: fc.nat(19).map(n => n === 19),
    rackId: fc.constantFrom(null, 'r0', 'r1', 'r2', 'elsewhere', ''),
    generation: fc.constantFrom(null, -1, 0, 4, 5),
    claimField: fc.constantFrom('owned', 'released'),
    strays: fc.array(strayClaim, { maxLength: 6 }),
  })
  const group = fc.record({
    topics: fc.array(topic, { minLength: 1, maxLength: maxTopics, size: 'max' }),
    members: fc.array(member, { minLength: 1, maxLength: maxMembers, size: 'max' }),
    density: fc.constantFrom(4, 4, 1, 2, 3),
    hasRacks: fc.boolean(),
    hasStrays: fc.boolean(),
    // `owners` has a random number for each partition, which selects the member that claims it. If `owners` is null, the members
    // claim what the planner assigned to them in an earlier state of the group, `requestAt('before')`.
    owners: fc.option(listOf(fc.nat(maxMembers), maxTopics * maxPartitions), { freq: 2 }),
  })

  return group.map(({ topics, members, density, hasRacks, hasStrays, owners }) => {
    const requestAt = (time: 'before' | 'after'): PlanRequest => ({
      strategy: 'sticky',
      topics: Object.fromEntries(
        topics.map((topic, t): [string, TopicSpec] => {
          const partitions = topic.partitions.slice(time === 'before' ? topic.added : 0).reverse()
          return [topicNames[t]!, hasRacks && topic.hasRacks ? partitions : partitions.length]
        }),
      ),
      members: members.flatMap(({ change, interests, isIdle, rackId }, m) => {
        if (change === (time === 'before' ? 'joins' : 'leaves')) return []
        const current = change === 'resubscribes' && time === 'after' ? interests.toReversed() : interests
        const subscribed = topicNames.slice(0, topics.length).filter((_, t) => current[t]! < density)
        return { memberId: memberNames[m]!, topics: isIdle ? ['gone'] : subscribed, rackId }
      }),
    })
    const after = requestAt('after')
    const previous = plan(requestAt('before'))
    const withClaims = (member: PlanMember): PlanMember => {
      const owned = owners ? randomClaims(after, member, owners) : previous.assignment(member.memberId)
      if (!hasStrays) return { ...member, generation: 5, owned }
      const { generation, claimField, strays } = members[memberNames.indexOf(member.memberId)]!
      return { ...member, generation, [claimField]: [...owned, ...strays] }
    }
    return { ...after, members: after.members.map(withClaims) }
  })
}

/** Returns the partitions that `member` claims. For each partition, a random number in `owners` picks one subscriber or none. */
function randomClaims({ topics, members }: PlanRequest, member: PlanMember, owners: readonly number[]) {
  let next = 0
  return Object.entries(topics).map(([topic, spec]) => {
    const subscribers = members.filter(each => each.topics.includes(topic))
    const ids = [...Array(typeof spec === 'number' ? spec : spec.length).keys()]
    return { topic, partitions: ids.filter(() => subscribers[owners[next++]! % (subscribers.length + 1)] === member) }
  })
}

const anyRequest = fc.oneof(requestsUpTo(4, 5, 6), requestsUpTo(10, 16, 14))

/** Checks a property on random requests. The seed is fixed, so that failures can be reproduced. ORACLE_SEED overrides it. */
export function forAllRequests(numRuns: number, property: (request: PlanRequest) => void, requests = anyRequest): void {
  fc.assert(fc.property(requests, property), { numRuns, seed: Number(process.env.ORACLE_SEED ?? 20_261_130) })
}
