import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { plan } from './index'
import { assignments, group, readClaim, text } from './testing/notation'
import { forAllRequests } from './testing/random-requests'
import type { PartitionList, PlanMember, TopicSpec } from './types'

const claims = (names: string) => names.split(' ').map(readClaim)
const old = (owned: string, more: Partial<PlanMember> = {}) => ({ version: '1', owned: claims(owned), ...more })
const leaving = (owned: string) => old(owned, { leaving: true })
const fresh = { version: '2', waiting: true }
const round = (members: Record<string, Partial<PlanMember>>, topics: Record<string, TopicSpec> = { t: 6 }) =>
  plan(group(topics, members, 'cooperative-sticky'))

test.each<[string, Record<string, Partial<PlanMember>>, Record<string, string>, Record<string, string>]>([
  ['a new version waits', { a: old('t-0..2'), b: old('t-3..5'), n: fresh }, { a: 't-0,1,2', b: 't-3,4,5', n: '' }, {}],
  ['a leaving member keeps its share', { a: leaving('t-0..4'), b: old('t-5') }, { a: 't-0,1,2,3,4', b: 't-5' }, {}],
  [
    'a successor is told its partitions first',
    { a: leaving('t-0..2'), b: old('t-3..5'), n: fresh },
    { a: 't-0,1,2', b: 't-3,4,5', n: '' },
    { n: 't-0,1,2' },
  ],
  [
    'partitions are revoked as their successor becomes ready for them',
    {
      a: leaving('t-0..2'),
      b: old('t-3..5'),
      n: { warmsUp: true, incoming: claims('t-0..2'), warming: claims('t-2') },
    },
    { a: 't-2', b: 't-3,4,5', n: '' },
    { n: 't-0,1 t-2' },
  ],
  [
    'a warming member gets the partitions of a predecessor that is gone',
    { b: old('t-3..5'), m: fresh, n: { warmsUp: true, incoming: claims('t-0..2'), warming: claims('t-0..2') } },
    { b: 't-3,4,5', m: '', n: 't-0,1,2' },
    {},
  ],
  [
    "a waiting member takes a dead member's partitions before those of a leaving one",
    { a: leaving('t-0..1'), b: old('t-2..3'), n: fresh },
    { a: 't-0,1', b: 't-2,3', n: 't-4,5' },
    {},
  ],
  [
    'but not those that were revoked for a new member of another client',
    { a: old('t-0..1'), b: old('t-2..3'), java: {}, n: fresh },
    { a: 't-0,1', b: 't-2,3', java: 't-4,5', n: '' },
    {},
  ],
  [
    "a leaving member gets none of a dead member's partitions",
    { a: leaving('t-0..1'), b: old('t-2..3') },
    { a: 't-0,1', b: 't-2,3,4,5' },
    {},
  ],
  [
    'unless everybody is leaving',
    { a: leaving('t-0..1'), b: leaving('t-2..3'), c: { leaving: true } },
    { a: 't-0,1,4', b: 't-2,3,5', c: '' },
    {},
  ],
  [
    'a group that grows waits only for the warm-up',
    { a: old('t-0..5'), n: { version: '1', waiting: true, warmsUp: true } },
    { a: 't-0,1,2,3,4,5', n: '' },
    { n: 't-3,4,5' },
  ],
  [
    'a successor that is stopped itself gives way to the next',
    { a: leaving('t-0..5'), m: { leaving: true, incoming: claims('t-0..5') }, n: fresh },
    { a: 't-0,1,2,3,4,5', m: '', n: '' },
    { n: 't-0,1,2,3,4,5' },
  ],
  [
    'incoming partitions that do not exist are ignored',
    { a: old('t-0..2'), b: old('t-3..5', { incoming: claims('t-6 t--1 u-0') }) },
    { a: 't-0,1,2', b: 't-3,4,5' },
    {},
  ],
])('%s', (_, members, assigned, incoming) => {
  const result = round(members)
  expect(assignments(result)).toEqual(assigned)
  const announced = result.memberIds.map(id => [id, text(result.incoming(id))]).filter(([, lists]) => lists)
  expect(Object.fromEntries(announced)).toEqual(incoming)
})

test('a new version does not wait if it alone subscribes to a topic', () => {
  const result = round({ a: old('t-0..8', { topics: ['t'] }), n: fresh }, { t: 9, u: 1 })
  expect(text(result.assignment('n'))).toBe('u-0')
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
  let seed = 0
  forAllRequests(1500, ({ topics, members: plain }) => {
    const bit = () => ((seed = (seed * 1_103_515_245 + 12_345) % 2 ** 31) >> 16) & 1
    const members = plain.map((member, m) => {
      const { owned } = plain[(m + 1) % plain.length]!
      const [incoming, warming] = [bit() && bit() ? owned : [], bit() ? owned : []]
      return {
        ...member,
        version: `${bit()}`,
        waiting: !bit(),
        leaving: !bit() && !bit(),
        warmsUp: !bit(),
        incoming,
        warming,
      }
    })
    const result = plan({ strategy: 'cooperative-sticky', topics, members })
    const given = members.flatMap(({ memberId, topics: subscribed }) => {
      const lists = [...result.assignment(memberId), ...result.withheld(memberId)]
      expect(subscribed).toEqual(expect.arrayContaining(lists.map(({ topic }) => topic)))
      return namesOf(lists)
    })
    expect([given.length, new Set(given).size]).toEqual([result.report.partitions, result.report.partitions])
    for (const { memberId, owned } of members) {
      const heldByOthers = members.flatMap(other => (other.memberId === memberId ? [] : namesOf(other.owned)))
      const gained = namesOf(result.assignment(memberId)).filter(name => !namesOf(owned).includes(name))
      expect(gained.filter(name => heldByOthers.includes(name))).toEqual([])
    }
  })
})

const namesOf = (lists: PlanMember['owned'] = []) =>
  (lists as PartitionList[]).flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${JSON.stringify(id)}`))

const deploys = fc.record({
  // Each pod has a rack and subscribes to topic t, to topic u, or to both. Its replacement is like it.
  pods: fc.array(fc.record({ rack: fc.nat(2), kind: fc.nat(2) }), { minLength: 1, maxLength: 9 }),
  t: fc.array(fc.subarray(['r0', 'r1', 'r2'], { minLength: 1 }), { minLength: 1, maxLength: 20 }),
  u: fc.array(fc.subarray(['r0', 'r1', 'r2'], { minLength: 1 }), { maxLength: 7 }),
  hasRacks: fc.boolean(),
  isUniform: fc.boolean(),
  warmsUp: fc.boolean(),
  areJoined: fc.boolean(),
  dice: fc.infiniteStream(fc.noBias(fc.nat(999))),
})

test('a deploy moves each partition once, in any order of starts, stops, warm-ups and missed rounds', () => {
  fc.assert(
    fc.property(deploys, ({ pods, t, u, hasRacks, isUniform, warmsUp, areJoined, dice }) => {
      const roll = (sides: number) => dice.next().value % sides
      const podsOf = (version: string) =>
        pods.map(
          ({ rack, kind }, i): Mutable => ({
            memberId: `${roll(1000)}-${version}-${i}`,
            topics: isUniform ? ['t', 'u'] : [['t'], ['u'], ['t', 'u']][kind]!,
            rackId: hasRacks ? `r${rack}` : null,
            version,
            waiting: true,
            warmsUp,
          }),
        )
      const [toStop, toStart] = [podsOf('1'), podsOf('2')]
      let members = [...toStop]
      let [generation, moves, partitions] = [0, 0, 0]
      const rebalance = (mayMiss: boolean) => {
        const result = plan({
          strategy: 'cooperative-sticky',
          topics: { t, u },
          members,
          coPartitioned: areJoined && isUniform ? [['t', 'u']] : [],
        })
        generation++
        partitions = result.report.partitions
        for (const member of members) {
          if (mayMiss && roll(8) === 0) continue
          const [owned, incoming] = [result.assignment(member.memberId), result.incoming(member.memberId)]
          moves += namesOf(owned).filter(name => !namesOf(member.owned).includes(name)).length
          const isWaiting = result.report.handOver?.waiting.includes(member.memberId) || incoming.length > 0
          const warming =
            warmsUp && text(incoming) !== text(member.incoming ?? [])
              ? incoming.filter(each => !each.isRevoked)
              : roll(2)
                ? []
                : member.warming
          Object.assign(member, { owned, incoming, warming, generation, waiting: member.waiting && isWaiting })
        }
        members = members.filter(({ leaving, owned }) => !leaving || owned?.length)
      }
      rebalance(false)
      moves = 0
      for (let steps = 0; toStart.length > 0 || members.some(({ version }) => version === '1'); steps++) {
        expect(steps).toBeLessThan(500)
        const step = roll(3)
        if (step === 0) members.push(...toStart.splice(roll(toStart.length || 1), 1))
        else if (step === 1) for (const member of toStop.splice(roll(toStop.length || 1), 1)) member.leaving = true
        else rebalance(true)
      }
      for (let i = 0; i < 3; i++) rebalance(false)
      expect(moves).toBe(partitions)
    }),
    { numRuns: Number(process.env.ORACLE_GROUPS ?? 1000), seed: Number(process.env.ORACLE_SEED ?? 1) },
  )
})

type Mutable = Omit<PlanMember, 'leaving' | 'owned' | 'incoming'> & {
  leaving?: boolean
  owned?: PartitionList[]
  incoming?: PartitionList[]
}
