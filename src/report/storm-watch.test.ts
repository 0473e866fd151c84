import { expect, test } from '@jest/globals'
import type { GroupPlanReport, RebalanceReport } from './rebalance-report'
import { StormWatch } from './storm-watch'

/** Builds a rebalance report with only the fields that StormWatch reads. */
const report = (fields: Partial<RebalanceReport> = {}) =>
  ({ gained: {}, gaveUp: {}, lostMembership: false, plan: null, finished: {}, ...fields }) as RebalanceReport

const planned = (joined: string[], left: string[], unreadable: string[] = []) =>
  ({
    joined,
    left,
    unreadableMembers: unreadable.map(memberId => ({ memberId, reason: 'empty', topicsKnown: false })),
  }) as unknown as GroupPlanReport

test('is silent up to the limit, warns once above it, and again in the next window', () => {
  const watch = new StormWatch({ rebalances: 3, windowMs: 1000 })
  const storms = Array.from({ length: 10 }, (_, i) => watch.observe(report(), i * 100))
  expect(storms.map(storm => storm?.rebalances ?? 0)).toEqual([0, 0, 0, 4, 0, 0, 0, 0, 0, 0])
  expect(watch.observe(report(), 1300)?.rebalances).toBe(7)
})

test('by default, a deploy in which 20 members leave and 20 join is no storm', () => {
  const watch = new StormWatch()
  expect(Array.from({ length: 40 }, (_, i) => watch.observe(report(), i * 1000)).filter(Boolean)).toEqual([])
})

test('does not count rebalances that are older than the window', () => {
  const watch = new StormWatch({ rebalances: 3, windowMs: 1000 })
  for (let i = 0; i < 20; i++) expect(watch.observe(report(), i * 400)).toBeNull()
})

test('counts only finished rebalances that this member led, and lost memberships', () => {
  const watch = new StormWatch({ rebalances: 2 })
  for (let i = 0; i < 20; i++) expect(watch.observe(report({ finished: null }), i)).toBeNull()
  for (let i = 0; i < 2; i++) expect(watch.observe(report({ finished: null, lostMembership: true }), i)).toBeNull()
  expect(watch.observe(report({ finished: null, lostMembership: true }), 30)?.rebalances).toBe(3)
})

test('names a partition that moves more often than the limit', () => {
  const watch = new StormWatch({ moves: 2 })
  watch.observe(report({ gained: { t: [1, 2] } }), 0)
  watch.observe(report({ gaveUp: { t: [2] } }), 1)
  expect(watch.observe(report({ gained: { t: [2] } }), 2)).toMatchObject({
    partition: 't-2',
    moves: 3,
    rebalances: 3,
  })
})

test.each([
  ['lost memberships', report({ lostMembership: true }), /lost its membership 3 times/],
  ['members that come and go', report({ plan: planned(['x', 'y'], ['z']) }), /6 joined, 3 left/],
  ['unreadable metadata', report({ plan: planned([], [], ['odd']) }), /metadata of odd cannot be read/],
  ['nothing known', report(), /not known to this member/],
])('names the cause: %s', (_, seen, cause) => {
  const watch = new StormWatch({ rebalances: 2 })
  watch.observe(seen, 0)
  watch.observe(seen, 1)
  expect(watch.observe(seen, 2)?.cause).toMatch(cause)
})
