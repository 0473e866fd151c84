/**
 * Invariants of every plan, checked on random groups and against the independent checker in testing/oracle.ts.
 * ORACLE_GROUPS=100000 checks the optimality of 100,000 groups instead of 5,000. These tests share one file because V8
 * compiles the planner anew for each test file, which takes seconds.
 */
import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { canonicalPartitions } from '../protocol'
import { plan } from './index'
import { expectBestPlan, expectValid } from './testing/expect-best-plan'
import { assignments, namesOf, nextRequest, text } from './testing/notation'
import { compareScores, findFlaws, type Solution, scoreOf } from './testing/oracle'
import { type OracleGroup, type OracleMember, readOracleGroup } from './testing/oracle-group'
import { forAllRequests, times } from './testing/random-requests'
import type { ClaimedPartitions, PartitionList, PlanMember, PlanRequest } from './types'

const runs = process.env.FULL ? 3200 : 320

const cooperative = (request: PlanRequest): PlanRequest => ({ ...request, strategy: 'cooperative-sticky' })
const idsOf = (members: readonly OracleMember[]) => members.map(({ memberId }) => memberId)

test('without evenTopics, balance, rack mismatches, moves and spread are optimal', () => {
  forAllRequests(Number(process.env.ORACLE_GROUPS ?? 5000), expectBestPlan)
})

test('of all possible plans for a small group, the oracle accepts exactly the best ones', () => {
  let plans = 0
  const check = (request: PlanRequest) => {
    const group = readOracleGroup(request)
    let all: Solution[] = [[]]
    for (const { subscribers } of group.partitions) {
      all = all.flatMap(solution => subscribers.map(member => [...solution, member]))
      if (all.length > 300) return
    }
    plans += all.length
    const scores = all.map(solution => scoreOf(group, solution))
    const best = scores.toSorted(compareScores)[0]!
    const accepted = all.map(solution => findFlaws(group, solution).length === 0)
    expect(accepted).toEqual(scores.map(score => compareScores(score, best) === 0))
  }
  forAllRequests(600, check, [3, 4, 4])
  expect(plans).toBeGreaterThan(5000)
})

test.each([
  ['uniform', 80, 100, 1, false],
  ['mixed', 60, 200, 2, false],
  ['mixed, racks', 40, 100, 2, true],
])('the plan is optimal at production size: %s', (_, members, partitions, modulus, hasRacks) => {
  const names = times(100, t => `topic-${t}`)
  const racks = (t: number) => times(partitions + (t % 7), p => [`r${p % 3}`, `r${(p + 1 + (t % 2)) % 3}`])
  expectBestPlan({
    strategy: 'sticky',
    topics: Object.fromEntries(names.map((name, t) => [name, hasRacks ? racks(t) : racks(t).length])),
    members: times(members, m => ({
      memberId: `member-${m}`,
      topics: names.filter((_, t) => ((t * 7 + m * 3) % 5) % modulus === 0),
      owned: Object.fromEntries(names.map((name, t) => [name, [(m * 31 + t) % partitions]])),
      generation: m % 3,
      rackId: hasRacks ? `r${m % 4}` : null,
    })),
  })
})

function shuffle(request: PlanRequest, random: () => number): PlanRequest {
  const mixed = <T>([...rest]: readonly T[]): T[] => [...rest].flatMap(() => rest.splice(random() * rest.length, 1))
  const claims = (given: ClaimedPartitions | undefined): PartitionList[] =>
    mixed(given as PartitionList[]).map(({ topic, partitions }) => ({ topic, partitions: mixed(partitions) }))
  return {
    ...request,
    topics: Object.fromEntries(mixed(Object.entries(request.topics))),
    members: mixed(request.members).map(member => ({
      ...member,
      topics: mixed(member.topics),
      ...(member.owned ? { owned: claims(member.owned) } : { released: claims(member.released) }),
    })),
  }
}

test('the order of members, topics and claims changes nothing', () => {
  const outcome = (request: PlanRequest) => {
    const result = plan(request)
    // Leave out the `examples` of rejected claims: they list non-numeric ids in input order, which the shuffle changes.
    const rejectedClaims = result.report.rejectedClaims.map(({ examples, ...rest }) => rest)
    return [assignments(result), result.reasons(), { ...result.report, rejectedClaims }]
  }
  forAllRequests(runs, (request, { next }) => expect(outcome(shuffle(request, next))).toEqual(outcome(request)))
})

test('partition lists are sorted, and the counts in the report match them', () => {
  forAllRequests(runs, request => {
    for (const result of [plan(request), plan(cooperative(request))]) {
      const { report } = result
      const lists = result.memberIds.flatMap(id => [result.assignment(id), result.withheld(id), result.revoked(id)])
      expect(lists.map(text)).toEqual(lists.map(canonicalPartitions).map(text))
      expect(report.kept + report.moved + report.withheld).toBe(report.partitions)
      expect(report.transferred + report.unclaimed).toBe(report.moved)
      expect(result.reasons()).toHaveLength(report.moved + report.withheld)
      const changes = result.memberIds.map((memberId, m) => {
        const [assigned, { kept }] = [namesOf(result.assignment(memberId)).length, report.changes[m]!]
        return { memberId, assigned, kept, gained: assigned - kept, lost: namesOf(result.revoked(memberId)).length }
      })
      expect(report.changes).toEqual(changes)
    }
  })
})

test('a cooperative group is stable after two rounds and never assigns a partition that another member holds', () => {
  forAllRequests(runs, request => {
    const group = readOracleGroup(request)
    const first = plan(cooperative(request))
    const intended = expectValid(group, first)
    expect(idsOf(intended)).toEqual(idsOf(expectValid(group, plan(request))))
    const free = group.partitions.filter(
      ({ owner, holders, ownerMustWait }, i) =>
        holders.every(holder => holder === intended[i]) || (owner === intended[i] && !ownerMustWait),
    )
    const assigned = first.memberIds.flatMap(id => namesOf(first.assignment(id)))
    expect(assigned.sort()).toEqual(free.map(({ name }) => name).sort())

    const next = nextRequest(cooperative(request), first)
    const second = plan(next)
    expect(second.report).toMatchObject({ withheld: 0, transferred: 0, moved: first.report.withheld })
    expectValid(readOracleGroup(next), second)
    const third = plan(nextRequest(next, second))
    expect(third.report).toMatchObject({ withheld: 0, moved: 0, minimumMoves: 0, rejectedClaims: [] })
  })
})

test('a random group whose topics each have a co-partitioned copy gets the plan of the group without the copies', () => {
  const copy = (topic: string) => `${topic} copy`
  const withCopies = (lists: PlanMember['owned'] = []) =>
    (lists as PartitionList[]).flatMap(list => [list, { ...list, topic: copy(list.topic) }])
  const sorted = (lists: PartitionList[]) => lists.toSorted((a, b) => (a.topic < b.topic ? -1 : 1))
  forAllRequests(Number(process.env.ORACLE_GROUPS ?? 1000), folded => {
    const expected = plan(folded)
    const copies = Object.entries(folded.topics).map(([topic, spec]) => [copy(topic), spec])
    const result = plan({
      strategy: 'sticky',
      topics: { ...folded.topics, ...Object.fromEntries(copies) },
      members: folded.members.map(member => ({
        ...member,
        topics: member.topics.flatMap(topic => [topic, copy(topic)]),
        owned: withCopies(member.owned),
        released: withCopies(member.released),
      })),
      coPartitioned: Object.keys(folded.topics).map(topic => [copy(topic), topic]),
    })
    const shares = expected.memberIds.map(id => [id, text(sorted(withCopies(expected.assignment(id))))])
    expect(assignments(result)).toEqual(Object.fromEntries(shares))
    expect(result.report).toMatchObject({ moved: 2 * expected.report.moved, kept: 2 * expected.report.kept })
  })
})

/**
 * The four steps of "The rule for one topic" in docs/assignment.md, written out plainly. Change the page with them.
 * Returns each partition's new member, and the free partitions, which the page counts as moved.
 */
function followTheSteps({ members, partitions }: OracleGroup) {
  const byId = members.filter(({ topics }) => topics.size > 0).sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
  // 1. Give each member a target.
  const target = Math.floor(partitions.length / byId.length)
  const states = byId.map(member => ({ member, target, has: partitions.filter(({ owner }) => owner === member) }))
  // 2. Raise some targets by one. Sorting is stable, so a tie goes to the smaller member id.
  const leftOver = partitions.length % byId.length
  for (const state of states.toSorted((a, b) => b.has.length - a.has.length).slice(0, leftOver)) state.target++
  // 3. Keep partitions up to the target.
  for (const state of states) state.has = state.has.slice(0, state.target)
  // 4. Give out the free partitions.
  const free = partitions.filter(partition => !states.some(({ has }) => has.includes(partition)))
  for (const partition of free) {
    const belowTarget = states.filter(({ has, target }) => has.length < target)
    belowTarget.sort((a, b) => a.has.length - b.has.length)[0]!.has.push(partition)
  }
  return { owners: partitions.map(partition => states.find(({ has }) => has.includes(partition))!.member), free }
}

const withoutRacksOrReleased = (request: PlanRequest): PlanRequest => ({
  ...request,
  members: request.members.map(({ released, rackId, ...member }) => member),
})

test('on one topic, the steps in docs/assignment.md give the assignment and the moves of the planner', () => {
  const check = (random: PlanRequest) => {
    const request = withoutRacksOrReleased(random)
    const group = readOracleGroup(request)
    const { owners, free } = followTheSteps(group)
    const result = plan(request)
    expect(idsOf(expectValid(group, result))).toEqual(idsOf(owners))
    expect(result.report.moved).toBe(free.length)
  }
  forAllRequests(2 * runs, check, [1, 8, 20])
})

test('on one topic, the steps in docs/assignment.md give an eager rebalance, and both cooperative ones', () => {
  /** The partition ids that the steps give each member. A cooperative member gets none that another member owns. */
  const expected = (request: PlanRequest) => {
    const group = readOracleGroup(request)
    const { owners } = followTheSteps(group)
    const isAssignedTo = (member: OracleMember, i: number) =>
      owners[i] === member && (request.strategy === 'sticky' || (group.partitions[i]!.owner ?? member) === member)
    const entries = group.members.map(member => [
      member.memberId,
      [...owners.keys()].filter(i => isAssignedTo(member, i)),
    ])
    return Object.fromEntries(entries)
  }
  const planned = (request: PlanRequest) => {
    const result = plan(request)
    return Object.fromEntries(result.memberIds.map(id => [id, result.assignment(id)[0]?.partitions ?? []]))
  }
  const check = (random: PlanRequest) => {
    // In a running group, each member reports just the partitions that it owns.
    const { partitions } = readOracleGroup(withoutRacksOrReleased(random))
    const reporting = (field: 'owned' | 'released') =>
      random.members.map(({ memberId, topics }) => {
        const ids = [...partitions.keys()].filter(id => partitions[id]!.owner?.memberId === memberId)
        return { memberId, topics, generation: 5, [field]: { t0: ids } }
      })
    const eager = { ...random, members: reporting('released') }
    const first = cooperative({ ...random, members: reporting('owned') })
    const second = nextRequest(first, plan(first))
    for (const request of [eager, first, second]) expect(planned(request)).toEqual(expected(request))
    expect(plan(first).report.moved + plan(second).report.moved).toBe(plan(eager).report.moved)
    expect(plan(second).report).toMatchObject({ withheld: 0, balance: plan(eager).report.balance })
  }
  forAllRequests(2 * runs, check, [1, 8, 20])
})

test('no malformed claim makes a strategy throw or leave a partition out', () => {
  const anything = fc.anything({ maxDepth: 2, withBigInt: true, withNullPrototype: true, withTypedArray: true })
  const lists = fc.array(fc.oneof(fc.integer({ min: -2, max: 9 }), anything), { maxLength: 6 })
  const topic = fc.constantFrom('t', 'u', '__proto__', 'gone')
  const claims = fc.oneof(
    fc.array(fc.oneof(fc.record({ topic, partitions: fc.oneof(lists, anything) }), anything), { maxLength: 4 }),
    fc.dictionary(topic, fc.oneof(lists, anything)),
    anything,
  )
  const member = fc.record({
    topics: fc.subarray(['t', 'u', '__proto__', 'gone']),
    owned: claims,
    released: claims,
    generation: fc.oneof(fc.integer({ min: -3, max: 5 }), anything),
    rackId: fc.constantFrom(null, undefined, '', 'r1'),
    instanceId: fc.constantFrom(null, undefined, '', 'i'),
  }) as unknown as fc.Arbitrary<PlanMember>
  const topics = { t: 5, u: 3, ['__proto__']: 2 }
  const property = fc.property(fc.array(member, { maxLength: 5 }), given => {
    const members = given.map((each, m) => ({ ...each, memberId: `m${m}` }))
    const subscribed = Object.entries(topics).filter(([name]) => members.some(each => each.topics.includes(name)))
    const partitions = subscribed.reduce((sum, [, count]) => sum + count, 0)
    for (const strategy of ['sticky', 'cooperative-sticky', 'range', 'roundrobin'] as const) {
      const { report } = plan({ strategy, topics, members })
      expect(report.kept + report.moved + report.withheld).toBe(partitions)
    }
  })
  fc.assert(property, { numRuns: 400, seed: 20_261_130 })
})
