/** Properties of `evenTopics`. The oracle tries every assignment of a small group, and shares no code with the planner. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { expect, test } from '@jest/globals'
import type { Random } from '../../../test/simulation/runtime/random'
import { plan, unevenTopics } from '../index'
import { expectValid } from '../testing/expect-best-plan'
import { assignments, group, namesOf, nextRequest, oneLine } from '../testing/notation'
import { type Solution, scoreOf } from '../testing/oracle'
import { isMismatch, type OracleGroup, type OracleMember, readOracleGroup } from '../testing/oracle-group'
import { forAllRequests, seededRandom, times } from '../testing/random-requests'
import type { PlanMember, PlanRequest } from '../types'

const runs = Number(process.env.ORACLE_GROUPS ?? 600)
const isEven = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts) <= 1
const randomRack = ({ pick }: Random) => pick(['r0', 'r0', 'r0', 'r1', 'r1', null])
const randomTopic = ({ pick }: Random, size: number) => times(size, () => times(2, () => pick(['r0', 'r1', 'r2'])))

function hasEvenTopics(group: OracleGroup, solution: Solution): boolean {
  return [...group.members[0]!.topics].every(topic => {
    const owners = solution.filter((_, p) => group.partitions[p]!.topic === topic)
    return isEven(group.members.map(member => owners.filter(owner => owner === member).length))
  })
}

/** The lowest cost of any even plan. It goes partition by partition, and keeps the cheapest way to all counts so far. */
function lowestCost(group: OracleGroup, costOf: (p: number, member: OracleMember) => number): number {
  const { members, partitions } = group
  const none = members.map(() => 0)
  let states = [{ totals: none, shares: none, cost: 0 }]
  partitions.forEach(({ topic }, p) => {
    const endsTopic = partitions[p + 1]?.topic !== topic
    const next = new Map<string, (typeof states)[number]>()
    for (const state of states)
      members.forEach((member, m) => {
        const [totals, shares] = [
          state.totals.with(m, state.totals[m]! + 1),
          state.shares.with(m, state.shares[m]! + 1),
        ]
        if (totals[m]! > Math.ceil(partitions.length / members.length)) return
        if (endsTopic && !isEven(shares)) return
        const reached = { totals, shares: endsTopic ? none : shares, cost: state.cost + costOf(p, member) }
        const key = `${totals} ${reached.shares}`
        if (reached.cost < (next.get(key)?.cost ?? Infinity)) next.set(key, reached)
      })
    states = [...next.values()]
  })
  return Math.min(...states.filter(({ totals }) => isEven(totals)).map(({ cost }) => cost))
}

/** A group with one subscription, in which one member tends to own much of a topic. */
function lopsided(random: Random, hasRacks: boolean, size: number, partitions: number[]): PlanRequest {
  const { int, chance } = random
  const owners = partitions.map(count => {
    const favourite = int(0, size - 1)
    return times(count, () => (chance(0.5) ? favourite : int(0, size)))
  })
  const members = times(size, m => {
    const owned = owners.map((of, t) => ({ topic: `t${t}`, partitions: [...of.keys()].filter(p => of[p] === m) }))
    const revoked = owned.map(list => ({ ...list, partitions: list.partitions.filter(() => chance(0.1)) }))
    return [`m${m}`, { owned, revoked, rackId: hasRacks ? randomRack(random) : null }]
  })
  const topics = partitions.map((count, t) => [`t${t}`, randomTopic(random, count)])
  return group(Object.fromEntries(topics), Object.fromEntries(members), 'cooperative-sticky')
}

/** Asserts that the plan has even totals and even topics, and that a second round completes it. */
function expectEvenInTwoRounds(request: PlanRequest) {
  const group = readOracleGroup(request)
  const [first, plain] = [plan(request), plan({ ...request, evenTopics: false })]
  const [solution, plainSolution] = [expectValid(group, first), expectValid(group, plain)]
  const { loads, rackMismatches, moves } = scoreOf(group, solution)
  ok(isEven(loads) && hasEvenTopics(group, solution))
  deepEqual([rackMismatches, moves], [first.report.rackMismatches, first.report.minimumMoves])
  const isEvened = !hasEvenTopics(group, plainSolution)
  if (!isEvened) deepEqual([solution, first.reasons()], [plainSolution, plain.reasons()])

  const second = plan(nextRequest(request, first))
  equal(second.report.withheld, 0)
  ok(hasEvenTopics(group, expectValid(group, second)))
  equal(plan(nextRequest(request, second)).report.minimumMoves, 0)
  deepEqual(unevenTopics(nextRequest(request, second)), [])
  return { group, solution, isEvened }
}

test.each([false, true])(
  'no even plan has fewer rack mismatches or moves, and a plan that is even stays as it is; racks: %s',
  hasRacks => {
    const random = seededRandom()
    let evened = 0
    for (let run = 0; run < runs; run++) {
      const request = lopsided(
        random,
        hasRacks,
        random.int(2, 4),
        times(random.int(2, 3), () => random.int(1, 7)),
      )
      const { group, solution, isEvened } = expectEvenInTwoRounds(request)
      if (!isEvened) continue
      evened++
      const revoked = request.members.flatMap(member => namesOf(member.revoked))
      // By priority: rack mismatches, moves, and partitions that stay although they are being revoked.
      const costOf = (p: number, member: OracleMember) => {
        const partition = group.partitions[p]!
        const staying = Number(revoked.includes(partition.name))
        return (isMismatch(group, partition, member) ? 10_000 : 0) + (partition.owner === member ? staying : 100)
      }
      const cost = solution.reduce((sum, member, p) => sum + costOf(p, member), 0)
      equal(cost, lowestCost(group, costOf), JSON.stringify(request))
    }
    expect(evened).toBeGreaterThan(runs / 10)
  },
)

test.each([false, true])('200 members with 30 uneven topics are even after two rounds; racks: %s', hasRacks => {
  const request = lopsided(
    seededRandom(),
    hasRacks,
    200,
    times(30, t => 10 + 9 * t),
  )
  expect(expectEvenInTwoRounds(request).isEvened).toBe(true)
})

/** A group in three racks with two replicas of each partition. It is too large for an exhaustive search. */
function inThreeRacks(random: Random): PlanRequest {
  const sizes = times(30, () => random.int(50, 150))
  const { members, strategy } = lopsided(random, false, 100, sizes)
  const replicas = () => ['r0', 'r1', 'r2'].toSpliced(random.int(0, 2), 1)
  const topics = Object.fromEntries(sizes.map((size, t) => [`t${t}`, times(size, replicas)]))
  return { strategy, topics, members: members.map((member, m) => ({ ...member, revoked: [], rackId: `r${m % 3}` })) }
}

const afterEagerRound = (request: PlanRequest, evenTopics: boolean) =>
  nextRequest(request, plan({ ...request, strategy: 'sticky', evenTopics }))

test('a large group in three racks that had only even totals needs no third round', () => {
  const random = seededRandom()
  for (let run = 0; run < 2; run++)
    expect(expectEvenInTwoRounds(afterEagerRound(inThreeRacks(random), false)).isEvened).toBe(true)
})

test('evening out a few members of a large rack-aware group moves nothing else', () => {
  // A member has two partitions of each topic, but the first two members have three and one, in turns.
  const ownerOf = (t: number, p: number) => (p === 1 + (t % 2) ? 1 - (t % 2) : p >> 1)
  const topics = times(30, t => [`t${t}`, times(600, p => [`r${(p >> 2) % 3}`, `r${((p >> 2) + 1) % 3}`])])
  const ids = times(600, p => p)
  const members = times(300, m => {
    const owned = times(30, t => ({ topic: `t${t}`, partitions: ids.filter(p => ownerOf(t, p) === m) }))
    return [`m${m}`, { owned, rackId: `r${(m >> 1) % 3}` }]
  })
  expect(plan(group(Object.fromEntries(topics), Object.fromEntries(members))).report.moved).toBe(30)
})

test('topics that are confined to a rack are read from other racks too, unless evenTopics is false', () => {
  const request = group({ t: [['x'], ['x']], u: [['y'], ['y']] }, { a: { rackId: 'x' }, b: { rackId: 'y' } })
  expect(assignments(plan(request))).toEqual({ a: 't-0 u-0', b: 't-1 u-1' })
  expect(assignments(plan({ ...request, evenTopics: false }))).toEqual({ a: 't-0,1', b: 'u-0,1' })
})

test('with different subscriptions or one topic, evenTopics changes nothing', () => {
  forAllRequests(runs, request => {
    const subscriptions = readOracleGroup(request).members.map(({ topics }) => [...topics].sort())
    if (new Set(subscriptions.map(String)).size === 1 && subscriptions[0]!.length > 1) return
    deepEqual(assignments(plan(request)), assignments(plan({ ...request, evenTopics: false })))
  })
})

/** Plans one round, and returns its plan and the request for the next. Each warm-up ends before that round. */
function round(request: PlanRequest) {
  const result = plan(request)
  const members = nextRequest(request, result).members.map(member => {
    const incoming = result.incoming(member.memberId)
    const stillWaits = result.report.handOver?.waiting.includes(member.memberId) || incoming.length > 0
    return { ...member, incoming, waiting: member.waiting && stillWaits }
  })
  return { result, next: { ...request, members } }
}

function settle(request: PlanRequest, roundsLeft = 3): PlanRequest {
  ok(roundsLeft > 0, 'the group needs more than one round for warm-ups and two for the moves')
  const { result, next } = round(request)
  return result.report.withheld > 0 || result.report.handOver?.deferred ? settle(next, roundsLeft - 1) : next
}

test('topics and units are even after each deploy and each change of size, in any history', () => {
  const random = seededRandom()
  const { int, chance, pick } = random
  for (let run = 0; run < runs / 6; run++) {
    const [hasRacks, warmsUp] = times(2, () => chance(0.5))
    const topics = Object.fromEntries(['a', 'b'].map(name => [name, randomTopic(random, int(2, 16))]))
    // The units are the partitions of `a`, of which only some have a part in `joined`.
    if (chance(0.5)) topics.joined = topics.a!.slice(0, int(1, 16))
    let request: PlanRequest = { strategy: 'cooperative-sticky', topics, members: [], coPartitioned: [['a', 'joined']] }
    let [version, ids] = ['first', 0]
    const change = (members: readonly PlanMember[]) => void (request = settle({ ...request, members }))
    const update = (id: string, fields: Partial<PlanMember>) =>
      change(request.members.map(member => (member.memberId === id ? { ...member, ...fields } : member)))
    const remove = (id: string) => change(request.members.filter(({ memberId }) => memberId !== id))
    const add = (rackId = hasRacks ? randomRack(random) : null) => {
      const member = { memberId: `${int(0, 99)}-${ids++}`, topics: Object.keys(topics), version, rackId, warmsUp }
      change([...request.members, { ...member, waiting: true }])
    }
    times(int(2, 7), () => add())
    for (let step = 0; step < 5; step++) {
      const event = pick(['join', 'leave', 'hand-overs', 'rolling', 'static'])
      if (event === 'leave' && request.members.length > 1) remove(pick([...request.members]).memberId)
      else if (event === 'leave' || event === 'join') add()
      else {
        topics[`t${step}`] = randomTopic(random, int(1, 16))
        if (event !== 'static') version = event === 'hand-overs' ? `v${step}` : ''
        for (const { memberId, rackId } of request.members) {
          if (event === 'static') update(memberId, { topics: Object.keys(topics) })
          else add(rackId)
          if (event === 'hand-overs') update(memberId, { leaving: true })
          if (event !== 'static') remove(memberId)
        }
      }
      const units = readOracleGroup({ ...request, topics: { ...topics, joined: 0 } })
      const owners = units.partitions.map(({ owner }) => owner!)
      ok(hasEvenTopics(units, owners) && isEven(scoreOf(units, owners).loads), JSON.stringify(request))
    }
  }
})

test('the moves that even out a topic wait for the warm-up, and then still name the topic', () => {
  const request = oneLine('t=2 u=2 | a: *: t-0..1 | b: *: u-0..1', 'cooperative-sticky')
  const { result, next } = round({ ...request, members: request.members.map(each => ({ ...each, warmsUp: true })) })
  expect(result.report).toMatchObject({ kept: 4, handOver: { warming: ['a', 'b'], deferred: 2 } })
  expect(plan(next).reasons()).toEqual([expect.stringMatching(/evens out u$/), expect.stringMatching(/evens out t$/)])
})

test('growing from 6 to 8 members on three topics of 24 moves 18 partitions', () => {
  const eight = group({ t: 24, u: 24, v: 24 }, Object.fromEntries(times(8, m => [m, {}])))
  const six = plan({ ...eight, members: eight.members.slice(0, 6) })
  expect(plan(nextRequest(eight, six)).report.moved).toBe(18)
})

test.each(['false', 0, null])('evenTopics: %p is refused', value => {
  expect(() => plan({ ...oneLine('t=1 | a: *:'), evenTopics: value as never })).toThrow(
    expect.objectContaining({ code: 'STICKY_ERR_INVALID_REQUEST', field: 'evenTopics' }),
  )
})
