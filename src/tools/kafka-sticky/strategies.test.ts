import { describe, expect, test } from '@jest/globals'
import fc from 'fast-check'
import { goldenRows } from '../../planner/testing/golden'
import { text } from '../../planner/testing/notation'
import type { PlanMember, TopicSpec } from '../../planner/types'
import { plan } from './index'
import { hashOrder, javaHashCode, partitionHashCode } from './java-hash'
import { PartitionMovements } from './partition-movements'

/** Plans with kafka-sticky, and returns each member's partitions as text such as `t-0,2`, in the order of `members`. */
function assigned(topics: Record<string, TopicSpec>, members: PlanMember[]): string[] {
  const result = plan({ strategy: 'kafka-sticky', topics, members })
  return members.map(({ memberId }) => text(result.assignment(memberId)))
}

test.each(goldenRows())("$kind group $n gets the assignments recorded from Kafka's Java assignors", row => {
  const { topics, members, answers, hashMapOrder } = row
  const ids = members.map(({ memberId }) => memberId)
  expect(hashOrder(ids, javaHashCode)).toEqual(hashMapOrder)
  for (const name of ['range', 'roundrobin', 'sticky'] as const) {
    const result = plan({ strategy: name === 'sticky' ? 'kafka-sticky' : name, topics, members })
    for (const memberId of ids) {
      const own = result.assignment(memberId).flatMap(({ topic, partitions }) => partitions.map(p => `${topic}-${p}`))
      expect(own.sort()).toEqual([...answers[name][memberId]!].sort())
    }
  }
})

describe("Java's hash order", () => {
  test('hash codes are those of String and TopicPartition', () => {
    expect(javaHashCode('')).toBe(0)
    expect(javaHashCode('orders')).toBe(-1008770331)
    expect(javaHashCode('polygenelubricants')).toBe(-2147483648)
    expect(javaHashCode('🎈')).toBe(1773260)
    expect(partitionHashCode('orders', 5)).toBe(-1008769215)
  })

  test.each([
    [12, [16, 64, 32, 1]],
    [13, [64, 32, 1, 16]],
    [25, [64, 1, 16, 32]],
  ])('a map that once had %i keys iterates %j: by bucket, then by insertion', (peakSize, order) => {
    expect(hashOrder([1, 16, 64, 32], key => key, peakSize)).toEqual(order)
  })
})

test('moves are undone in the order of Java’s HashSet, which keeps its buckets while it shrinks', () => {
  const partitions = Array.from({ length: 13 }, (_, i) => 3 * i)
  const movements = new PartitionMovements({ topics: ['t'], start: Int32Array.of(0, 50) }, new Int32Array(50))
  for (const p of partitions) movements.record(p, 0, 1)
  movements.record(0, 1, 2)
  movements.record(3, 1, 2)
  movements.record(3, 2, 1)
  for (const p of hashOrder(partitions.slice(1), p => partitionHashCode('t', p), 13)) {
    expect(movements.substitute(49, 1, 0)).toBe(p)
    movements.record(p, 1, 0)
  }
  expect(movements.substitute(49, 1, 0)).toBe(49)
})

describe("bugs of Kafka's sticky assignor", () => {
  test('a claim on a partition that does not exist is ignored, although Java throws', () => {
    const members = [
      { memberId: 'A', topics: ['t'], owned: { t: [0, 5] }, generation: 1 },
      { memberId: 'B', topics: ['t'], owned: { t: [1] }, generation: 1 },
    ]
    expect(assigned({ t: 3 }, members)).toEqual(['t-0,2', 't-1'])
  })

  test('a previous owner that is excluded from balancing gets nothing back, although Java throws', () => {
    const members = [
      { memberId: 'A', topics: ['u'], owned: { t: [0, 1] }, generation: 1 },
      { memberId: 'B', topics: ['t'], owned: { t: [0, 1, 2, 3] }, generation: 2 },
      { memberId: 'C', topics: ['t'], generation: 2 },
    ]
    expect(loads({ t: 4, u: 1 }, members)).toEqual([1, 2, 2])
  })

  test('a stale claim gives a partition to a member that does not subscribe to its topic, as in Java', () => {
    const members = [
      { memberId: 'c0', topics: ['t1'], generation: 2 },
      { memberId: 'c1', topics: ['t1', 't2'], owned: { t1: [0], t2: [0] }, generation: 3 },
      { memberId: 'c2', topics: ['t2'], owned: { t1: [0] }, generation: 2 },
    ]
    expect(assigned({ t1: 1, t2: 1 }, members)[2]).toContain('t1-0')
  })

  test('an empty subscription that comes first counts as equal to any other, as in Java', () => {
    const members = [
      { memberId: 'A', topics: [] },
      { memberId: 'B', topics: ['t'] },
    ]
    expect(assigned({ t: 4 }, members)).toEqual(['t-0,2', 't-1,3'])
  })
})

test('kafka-sticky does not hang where stale claims make its moves cycle', () => {
  const members: PlanMember[] = [
    { memberId: 'm0', topics: ['b', 'd'], owned: { a: [6], b: [0, 1, 2, 4] }, generation: 2 },
    { memberId: 'm1', topics: [], owned: { b: [4] }, generation: 0 },
    { memberId: 'm2', topics: ['a'], generation: 0 },
    { memberId: 'm3', topics: ['b'], owned: { a: [0, 3] }, generation: 1 },
    { memberId: 'm4', topics: ['a', 'c'], generation: 0 },
  ]
  expect(loads({ a: 7, b: 5, c: 2, d: 7 }, members).reduce((sum, load) => sum + load)).toBe(21)
})

const loads = (topics: Record<string, number>, members: PlanMember[]) =>
  plan({ strategy: 'kafka-sticky', topics, members }).report.changes.map(change => change.assigned)

const anyName = fc.constantFrom('a', 'b', 'c', '__proto__', 'constructor', '10')
const garbage = fc.oneof(
  fc.integer({ min: -2, max: 9 }),
  fc.double(),
  fc.constantFrom(null, '0', {}, [1]),
) as fc.Arbitrary<number>
const anyMember = fc.record({
  topics: fc.array(anyName, { maxLength: 6 }),
  owned: fc.array(fc.record({ topic: anyName, partitions: fc.array(garbage, { maxLength: 6 }) }), { maxLength: 4 }),
  generation: fc.constantFrom(null, -1, 0, 1, 2, 1.5, Number.NaN),
  rackId: fc.constantFrom(null, '', 'r1', 'r2', 'elsewhere'),
  instanceId: fc.constantFrom(null, 'i1', 'i2'),
})
const anySpec = fc.oneof(
  fc.nat(7),
  fc.array(fc.array(fc.constantFrom('r1', 'r2', '', null), { maxLength: 3 }), { maxLength: 7 }),
)

test('whatever the members claim, every partition of a subscribed topic has one owner', () => {
  fc.assert(
    fc.property(
      fc.uniqueArray(fc.tuple(anyName, anySpec), { selector: ([name]) => name }),
      fc.array(anyMember, { maxLength: 7 }),
      (list, given) => {
        const topics = Object.fromEntries(list)
        const members = given.map((member, i) => ({ memberId: `m${i}`, ...member }))
        const subscribed = new Set(members.flatMap(member => member.topics))
        const expected = list.flatMap(([name, spec]) =>
          subscribed.has(name)
            ? Array.from(new Array(typeof spec === 'number' ? spec : spec.length).keys(), p => `${name}-${p}`)
            : [],
        )
        for (const strategy of ['range', 'roundrobin', 'kafka-sticky'] as const) {
          const result = plan({ strategy, topics, members })
          const lists = result.memberIds.flatMap(id => result.assignment(id))
          const all = lists.flatMap(({ topic, partitions }) => partitions.map(p => `${topic}-${p}`))
          expect(all.sort()).toEqual(expected.sort())
        }
      },
    ),
    { numRuns: 500 },
  )
})
