import { expect, test } from '@jest/globals'
import { KnownTopics } from '../cluster/known-topics'
import { groupMember, t } from '../loop/group/testing/fake-group'
import { ReportedGroup } from '../loop/group/testing/reported-group'
import type { Weights } from '../planner/types'
import { decodeAssignment, encodeAssignment } from '../protocol'
import { Leader } from './leader'
import { statedWeights } from './weights'

/** The leader `b`, in a group with `a`. The topic `t` has four partitions. */
function lead(weights: Weights | undefined) {
  const { reporter, lines } = new ReportedGroup('sticky')
  const read = async () => ({ found: new Map([['t', [[], [], [], []]]]), failed: new Map() })
  const round = { generation: 2, memberId: 'b' }
  const leader = new Leader({ read }, round, reporter, new KnownTopics(0).added, { strategies: ['sticky'] })
  leader.configure({ weights })
  const plan = async () => {
    const { assignments } = (await leader.plan('sticky', [groupMember('a'), groupMember('b')]))!
    return assignments.map(({ memberAssignment }) => memberAssignment)
  }
  return { plan, lines }
}

test('the leader plans with its weights, and states them in its own assignment alone', async () => {
  const weights = { t: { 0: 10, default: 0.5 } }
  const [a, b] = await lead(weights).plan()
  expect(decodeAssignment(a)).toEqual({ partitions: t(0), problem: null })
  expect(decodeAssignment(b)).toMatchObject({ partitions: t(1, 2, 3), problem: null })
  expect(statedWeights([a, b])).toEqual(weights)
})

test.each([undefined, {}])('with the weights %j, no assignment has userData', async weights => {
  const assignments = await lead(weights).plan()
  expect(assignments.map(bytes => bytes.readInt32BE(bytes.length - 4))).toEqual([-1, -1])
  expect(statedWeights(assignments)).toBeUndefined()
})

test('weights that are too many to state still apply, and take no room', async () => {
  const assignments = await lead({ t: { ...Array(20_000).fill(1), 0: 10 } }).plan()
  expect([decodeAssignment(assignments[0]).partitions, statedWeights(assignments)]).toEqual([t(0), 'unknown'])
  expect(assignments[1]!.length).toBeLessThan(100)
})

test.each(['{', 'null', '[]', '{"t":-1}', '{"t":{"x":1}}'])('the statement %s is of unknown weights', weights => {
  expect(statedWeights([null, Uint8Array.of(0), encodeAssignment({ partitions: [], weights })])).toBe('unknown')
})

test('a statement that is cut short is a problem of its assignment, whose partitions still count', () => {
  const bytes = encodeAssignment({ partitions: t(1), weights: '{"t":2}' })
  bytes[bytes.length - '{"t":2}'.length - 1] = 99
  expect(decodeAssignment(bytes)).toMatchObject({ partitions: t(1), problem: { field: 'extension.weights' } })
})

test('the leader warns once of topics that nobody subscribes to', async () => {
  const { plan, lines } = lead({ t: 2, ordres: 3, audit: { 0: 1 } })
  await plan()
  await plan()
  expect(lines).toMatchObject([{ level: 'warn', fields: { event: 'weights-unused', topics: 'ordres, audit' } }])
})

test.each<[Weights, object[]]>([
  [{ t: { 3: 2, default: 5 } }, []],
  [{ t: { 3: 2, 4: 2, 12: 2, default: 5 } }, [{ event: 'weights-unused', partitions: 't-4, t-12' }]],
  [{ t: { 4: 2 }, ordres: { 9: 2 } }, [{ event: 'weights-unused', topics: 'ordres', partitions: 't-4' }]],
])('the leader warns once of the partitions in %j that their topic lacks', async (weights, expected) => {
  const { plan, lines } = lead(weights)
  await plan()
  await plan()
  expect(lines.map(({ fields }) => fields)).toMatchObject(expected)
})
