import { expect, jest, test } from '@jest/globals'
import { keepersOf, weightsByLoad } from './measured-weights'

const idsOf = (length: number) => Array.from({ length }, (_, id) => id)

/** Three members with four partitions each, whose shares are `shares`. */
function groupOf(shares: number[], { weights = null as object | null, grain = 0, isOverloaded = false } = {}) {
  const members = idsOf(3).map(i => ({
    memberId: `m${i}`,
    topics: ['t'],
    lastGeneration: 4,
    load: {
      weights: weights && JSON.stringify(weights),
      isOverloaded,
      partitions: idsOf(4).map(k => ({ topic: 't', id: 4 * i + k, share: shares[4 * i + k]!, grain })),
    },
  }))
  return { topics: { t: 12 }, members }
}
const sharesWith = (busy: Record<number, number>, rest = 0.1) => idsOf(12).map(id => busy[id] ?? rest)
const weigh = (group: Parameters<typeof weightsByLoad>[1], warnOnce = jest.fn()) => weightsByLoad({ warnOnce }, group)
const unchanged = (weights = {}) => ({ weights, loadChanged: [] })
const skewed = { t: { 0: 2.7, 3: 2.7, default: 0.67 } }

test('busy partitions get weights, in whatever order the members come', () => {
  const group = groupOf(sharesWith({ 0: 0.4, 3: 0.4 }))
  expect(weigh(group)).toEqual({ weights: skewed, loadChanged: ['t-0', 't-3'] })
  expect(weigh({ ...group, members: group.members.toReversed() })).toEqual(weigh(group))
})

test.each([
  ['even', sharesWith({})],
  ['idle', sharesWith({}, 0)],
  ['skewed, but nearly idle', sharesWith({ 0: 0.04 }, 0.001)],
  ['off by less than 15 % of a member', sharesWith({ 0: 0.3 }, 0.2)],
])('a group that is %s gets none', (_, shares) => expect(weigh(groupOf(shares))).toEqual(unchanged()))

test('the weights stay while all traffic rises or falls, and go when the skew has gone', () => {
  for (const factor of [0.5, 2])
    expect(weigh(groupOf(sharesWith({ 0: 0.4 * factor, 3: 0.4 * factor }, 0.1 * factor), { weights: skewed }))).toEqual(
      unchanged(skewed),
    )
  expect(weigh(groupOf(sharesWith({}), { weights: skewed })).weights).toEqual({})
})

test('what a few slow records may have caused counts only if a member is overloaded', () => {
  const shares = sharesWith({ 0: 0.3 })
  expect(weigh(groupOf(shares, { grain: 0.02 }))).toEqual(unchanged())
  expect(weigh(groupOf(shares, { grain: 0.02, isOverloaded: true })).loadChanged).toEqual(['t-0'])
})

test("an overloaded member's partitions count together", () => {
  const shares = sharesWith({ 0: 0.3, 1: 0.3, 2: 0.3, 3: 0.3 }, 0.15)
  expect(weigh(groupOf(shares))).toEqual(unchanged())
  expect(weigh(groupOf(shares, { isOverloaded: true, grain: 0.02 }))).toEqual(unchanged())
  expect(weigh(groupOf(shares, { isOverloaded: true })).weights).toEqual({
    t: { 0: 1.5, 1: 1.5, 2: 1.5, 3: 1.5, default: 0.75 },
  })
})

test.each([
  ['lacks the option', { load: undefined }],
  ['has missed a round', { lastGeneration: 3 }],
])('the partitions of a member that %s keep their weights', (_, change) => {
  const group = groupOf(sharesWith({}), { weights: skewed })
  const members = group.members.with(0, { ...group.members[0]!, ...change } as never)
  expect(weigh({ ...group, members })).toEqual(unchanged(skewed))
})

test('unreadable weights, and partitions that do not exist, are ignored', () => {
  const group = groupOf(sharesWith({}), { weights: { t: -1 } })
  for (const [topic, id] of [
    ['t', 12],
    ['constructor', 0],
  ] as const)
    group.members[0]!.load.partitions.push({ topic, id, share: 1, grain: 0 })
  expect(weigh(group)).toEqual(unchanged())
})

test('weights that are too large to be kept are not used, and the log says so', () => {
  const partitions = idsOf(12_000).map(id => ({ topic: 't', id, share: id % 3 ? 0.001 : 0.9, grain: 0 }))
  const load = { weights: null, isOverloaded: false, partitions }
  const members = idsOf(3000).map(i => ({
    memberId: `m${i}`,
    topics: ['t'],
    lastGeneration: 4,
    load: i ? undefined : load,
  }))
  const warnOnce = jest.fn()
  expect(weigh({ topics: { t: 12_000 }, members }, warnOnce)).toEqual(unchanged())
  expect(warnOnce).toHaveBeenCalledWith('weights-too-large', {}, expect.any(String))
})

test('at most five members keep the weights, all of which measure', () => {
  const { load } = groupOf(sharesWith({})).members[0]!
  const members = idsOf(100).map(i => ({
    memberId: `m${i}`,
    topics: [],
    lastGeneration: 1,
    load: i % 2 ? load : undefined,
  }))
  expect([...keepersOf(members)]).toEqual(['m1', 'm21', 'm41', 'm61', 'm81'])
})
