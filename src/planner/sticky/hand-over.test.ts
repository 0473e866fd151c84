import { describe, expect, test } from '@jest/globals'
import { plan } from '../index'
import { expectValid } from '../testing/expect-best-plan'
import { assignments, group, type Members, namesOf, readClaim, type Topics, text } from '../testing/notation'
import { readOracleGroup } from '../testing/oracle-group'
import { forAllRequests, seededRandom, times } from '../testing/random-requests'
import type { PartitionList, PlanMember } from '../types'

const claims = (names: string) => names.split(' ').map(readClaim)
const old = (owned: string, more: Partial<PlanMember> = {}) => ({ version: '1', owned: claims(owned), ...more })
const leaving = (owned: string) => old(owned, { leaving: true })
const fresh = { version: '2', waiting: true }
const warming = (all: string, cold: string) => ({ warmsUp: true, incoming: claims(all), warming: claims(cold) })
const round = (members: Members, topics: Topics = { t: 6 }) => plan(group(topics, members, 'cooperative-sticky'))

/** Writes each member's assignment in the order of their ids, followed by its incoming partitions in parentheses. */
function outcome(members: Members, topics?: Topics): string {
  const result = round(members, topics)
  const incoming = (id: string) => text(result.incoming(id)).replace(/.+/, '($&)')
  return result.memberIds.map(id => `${id}: ${text(result.assignment(id))}${incoming(id)}`.trim()).join(' | ')
}

test('a new version waits, unless it alone subscribes to a topic', () => {
  expect(outcome({ a: old('t-0..2'), b: old('t-3..5'), n: fresh })).toBe('a: t-0,1,2 | b: t-3,4,5 | n:')
  expect(outcome({ a: old('t-0..8', { topics: ['t'] }), n: fresh }, { t: 9, u: 1 })).toMatch(/ n: u-0$/)
})

test('a group that grows waits only for the warm-up', () => {
  const n = { version: '1', waiting: true, warmsUp: true }
  expect(outcome({ a: old('t-0..5'), n })).toBe('a: t-0,1,2,3,4,5 | n: (t-3,4,5)')
})

test("a leaving member keeps its share, and gets none of a dead member's unless everybody is leaving", () => {
  const a = leaving('t-0..1')
  expect(outcome({ a: leaving('t-0..4'), b: old('t-5') })).toBe('a: t-0,1,2,3,4 | b: t-5')
  expect(outcome({ a, b: old('t-2..3') })).toBe('a: t-0,1 | b: t-2,3,4,5')
  expect(outcome({ a, b: leaving('t-2..3'), c: { leaving: true } })).toBe('a: t-0,1,4 | b: t-2,3,5 | c:')
})

test('a successor is told its partitions first, and they are revoked as it becomes ready for them', () => {
  const [a, b] = [leaving('t-0..2'), old('t-3..5')]
  expect(outcome({ a, b, n: fresh })).toBe('a: t-0,1,2 | b: t-3,4,5 | n: (t-0,1,2)')
  expect(outcome({ a, b, n: warming('t-0..2', 't-2') })).toBe('a: t-2 | b: t-3,4,5 | n: (t-0,1 t-2)')
})

test('the new member that has waited longest is the successor, also of a dead member', () => {
  const b = old('t-3..5')
  const fresher = { l: fresh, m: { ...fresh, waitingSince: 8 }, n: { ...fresh, waitingSince: 7 } }
  expect(outcome({ a: leaving('t-0..2'), b, ...fresher })).toBe('a: t-0,1,2 | b: t-3,4,5 | l: | m: | n: (t-0,1,2)')
  expect(outcome({ b, ...fresher })).toBe('b: t-3,4,5 | l: | m: | n: t-0,1,2')
})

test('the leaving member that has waited longest gets the next successor', () => {
  const [a, b] = [old('t-0..2', { leaving: true, waitingSince: 8 }), old('t-3..5', { leaving: true, waitingSince: 7 })]
  expect(outcome({ a, b, n: fresh })).toBe('a: t-0,1,2 | b: t-3,4,5 | n: (t-3,4,5)')
})

test('a warming member gets the partitions of a predecessor that is gone', () => {
  expect(outcome({ b: old('t-3..5'), m: fresh, n: warming('t-0..2', 't-0..2') })).toBe('b: t-3,4,5 | m: | n: t-0,1,2')
})

test("a waiting member takes a dead member's partitions first, but not those revoked for another client", () => {
  const b = old('t-2..3')
  expect(outcome({ a: leaving('t-0..1'), b, n: fresh })).toBe('a: t-0,1 | b: t-2,3 | n: t-4,5')
  expect(outcome({ a: old('t-0..1'), b, java: {}, n: fresh })).toBe('a: t-0,1 | b: t-2,3 | java: t-4,5 | n:')
})

test('of two members that expect the same partitions, the one of the newer generation keeps its share of them', () => {
  const a = leaving('t-0..5')
  const expecting = (generation: number) => ({ ...fresh, ...warming('t-3..5', 't-3..5'), generation })
  expect(outcome({ a, m: expecting(7), n: expecting(8) })).toBe('a: t-0,1,2,3,4,5 | m: (t-0,1,2) | n: (t-3,4,5)')
  expect(outcome({ a, m: expecting(8), n: expecting(7) })).toBe('a: t-0,1,2,3,4,5 | m: (t-3,4,5) | n: (t-0,1,2)')
})

test('a successor that is stopped itself gives way to the next', () => {
  const m = { leaving: true, incoming: claims('t-0..5') }
  expect(outcome({ a: leaving('t-0..5'), m, n: fresh })).toBe('a: t-0,1,2,3,4,5 | m: | n: (t-0,1,2,3,4,5)')
})

describe('in a deploy that drops a topic', () => {
  const topics = { t: 3, u: 3 }
  const [a, b, c] = [leaving('t-0 u-0'), old('t-1 u-1', { warmsUp: true }), old('t-2 u-2', { warmsUp: true })]
  const n = { ...fresh, topics: ['t'] }

  test('a leaving member keeps that topic until it has a successor, and then gives it to an old member', () => {
    expect(outcome({ a, b, c }, topics)).toBe('a: t-0 u-0 | b: t-1 u-1 | c: t-2 u-2')
    expect(outcome({ a, b, c, n }, topics)).toBe('a: t-0 u-0 | b: t-1 u-1(u-0) | c: t-2 u-2 | n: (t-0 t-1)')
  })

  test('if that member is stopped during the warm-up, another one takes its place', () => {
    const stopped = { ...b, ...warming('u-0', 'u-0'), leaving: true }
    const result = round({ a, b: stopped, c, n: { ...n, ...warming('t-0', 't-0') } }, topics)
    expect(text(result.incoming('c'))).toBe('u-0')
  })

  test('the last old member reads that topic until it stops', () => {
    expect(outcome({ a: leaving('t-0..2 u-0..2'), n }, topics)).toBe('a: t-0,1,2 u-0,1,2 | n: (t-0,1,2)')
  })
})

test('incoming partitions that do not exist are ignored', () => {
  const b = old('t-3..5', { incoming: claims('t-6 t--1 u-0') })
  expect(outcome({ a: old('t-0..2'), b })).toBe('a: t-0,1,2 | b: t-3,4,5')
})

test('a member in a rack that no old member is in does not wait for a match', () => {
  const [a, b] = [old('t-0', { rackId: 'x', leaving: true }), old('t-1', { rackId: 'y' })]
  const topics = { t: [['x', 'z'], ['y']] }
  expect(round({ a, b, n: { ...fresh, rackId: 'y' } }, topics).report.handOver?.waiting).toEqual(['n'])
  expect(round({ a, b, n: { ...fresh, rackId: 'z' } }, topics).report.handOver?.warming).toEqual(['n'])
})

test('while all members run one version and none leaves or warms up, the plan is the plain one', () => {
  forAllRequests(300, ({ topics, members }) => {
    const planOf = (more: Partial<PlanMember>) =>
      plan({ strategy: 'cooperative-sticky', topics, members: members.map(member => ({ ...member, ...more })) })
    const [plain, announced] = [planOf({}), planOf({ version: '1', waiting: true, incoming: [] })]
    expect([assignments(announced), announced.report]).toEqual([assignments(plain), plain.report])
  })
})

test('whatever members say, each partition goes to one subscriber, and none to a second member while it is held', () => {
  forAllRequests(1500, ({ topics, members: plain }, { chance, pick }) => {
    const members = plain.map((member, m) => {
      const { owned } = plain[(m + 1) % plain.length]!
      const flags = { waiting: chance(0.5), leaving: chance(0.25), warmsUp: chance(0.5) }
      const [incoming, warming] = [chance(0.25) ? owned : [], chance(0.5) ? owned : []]
      return { ...member, ...flags, version: pick(['0', '1']), incoming, warming }
    })
    const request = { strategy: 'cooperative-sticky', topics, members } as const
    const [result, group] = [plan(request), readOracleGroup(request)]
    expectValid(group, result)
    const takenWhileHeld = group.members.flatMap(({ memberId, held }) =>
      namesOf(result.assignment(memberId)).filter(name => !held.has(name) && group.members.some(m => m.held.has(name))),
    )
    expect([takenWhileHeld, result.report.partitions]).toEqual([[], group.partitions.length])
  })
})

type Pod = Omit<PlanMember, 'leaving'> & { leaving?: boolean; owned: PartitionList[]; incoming: PartitionList[] }

test('a deploy moves each partition once, in any order of starts, stops, warm-ups and missed rounds', () => {
  const { int, chance, pick } = seededRandom()
  const replicas = () => [...new Set(times(int(1, 4), () => pick(['r0', 'r1', 'r2'])))]
  const takeOne = (pods: Pod[]) => pods.splice(int(0, pods.length - 1), 1)
  for (let run = 0; run < Number(process.env.ORACLE_GROUPS ?? 1000); run++) {
    const [hasRacks, isUniform, warmsUp] = times(3, () => chance(0.5))
    const topics = { t: times(int(1, 20), replicas), u: times(int(0, 7), replicas) }
    const coPartitioned = isUniform && chance(0.5) ? [['t', 'u']] : []
    // Each pod has a rack and subscribes to topic t, to topic u, or to both. Its replacement is like it.
    const kinds = times(int(1, 9), () => ({
      topics: isUniform ? ['t', 'u'] : pick([['t'], ['u'], ['t', 'u']]),
      rackId: hasRacks ? `r${int(0, 2)}` : null,
    }))
    const started = { waiting: true, warmsUp, owned: [], incoming: [] }
    const podsOf = (version: string) =>
      kinds.map((kind, i): Pod => ({ memberId: `${int(0, 999)}-${version}-${i}`, version, ...kind, ...started }))
    const [toStop, toStart] = [podsOf('1'), podsOf('2')]
    let members = [...toStop]
    let [generation, moves] = [0, 0]
    const rebalance = (mayMiss: boolean) => {
      const result = plan({ strategy: 'cooperative-sticky', topics, members, coPartitioned })
      generation++
      for (const member of members) {
        if (mayMiss && chance(1 / 8)) continue
        const [owned, incoming] = [result.assignment(member.memberId), result.incoming(member.memberId)]
        const had = namesOf(member.owned)
        moves += namesOf(owned).filter(name => !had.includes(name)).length
        const isWaiting = result.report.handOver?.waiting.includes(member.memberId) || incoming.length > 0
        const startsWarmUp = warmsUp && text(incoming) !== text(member.incoming)
        const warming = startsWarmUp ? incoming.filter(each => !each.isRevoked) : pick([[], member.warming])
        Object.assign(member, { owned, incoming, warming, generation, waiting: member.waiting && isWaiting })
      }
      members = members.filter(({ leaving, owned }) => !leaving || owned.length > 0)
      return result.report
    }
    const { partitions } = rebalance(false)
    moves = 0
    const isOver = () => toStart.length === 0 && members.every(({ version }) => version === '2')
    for (let steps = 0; steps < 500 && !isOver(); steps++) {
      const step = pick(['start', 'stop', 'rebalance'])
      if (step === 'start') members.push(...takeOne(toStart))
      else if (step === 'stop') for (const member of takeOne(toStop)) member.leaving = true
      else rebalance(true)
    }
    const endsInTime = isOver()
    times(3, () => rebalance(false))
    expect({ run, endsInTime, moves }).toEqual({ run, endsInTime: true, moves: partitions })
  }
})
