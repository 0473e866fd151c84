import { expect, test } from '@jest/globals'
import type { GroupPlanReport, RebalanceReport } from './rebalance-report'
import { type StormLimits, StormWatch } from './storm-watch'

/** Builds a rebalance report with only the fields that StormWatch reads. */
const report = (fields: Partial<RebalanceReport> = {}) =>
  ({ gained: {}, revoked: {}, lostMembership: false, plan: null, finished: {}, ...fields }) as RebalanceReport

const planned = (joined: string[], left: string[], unreadableMembers: { memberId: string }[] = []) =>
  report({ plan: { joined, left, unreadableMembers } as unknown as GroupPlanReport })

/** The warning, or null, for each of the reports, which arrive 100 ms apart. */
function warningsFor(limits: StormLimits, reports: RebalanceReport[]) {
  const watch = new StormWatch()
  return reports.map((each, i) => watch.observe(each, i * 100, limits))
}

const times = (count: number, each = report()) => Array<RebalanceReport>(count).fill(each)
const unfinished = report({ finished: null })
const lost = report({ finished: null, lostMembership: true })

test.each([
  ['once above the limit, and again in the next window', { windowMs: 1000 }, times(14), { 3: 4, 13: 10 }],
  ['never of rebalances that are older than the window', { windowMs: 250 }, times(20), {}],
  ['of lost memberships, not of unfinished rounds', {}, [...times(20, unfinished), ...times(4, lost)], { 23: 4 }],
  ['by default not of a deploy in which 20 members leave and 20 join', { rebalances: undefined }, times(40), {}],
])('warns %s', (_, limits, reports, countsByRound) => {
  const warnings = warningsFor({ rebalances: 3, ...limits }, reports)
  const counts = warnings.flatMap((each, round) => (each ? [[round, each.rebalances]] : []))
  expect(Object.fromEntries(counts)).toEqual(countsByRound)
})

test('names a partition that moves more often than the limit', () => {
  const reports = [{ gained: { t: [1, 2] } }, { revoked: { t: [2] } }, { gained: { t: [2] } }].map(report)
  expect(warningsFor({ moves: 2 }, reports)).toMatchObject([null, null, { partition: 't-2', moves: 3, rebalances: 3 }])
})

test.each([
  ['lost memberships', lost, /lost its membership 3 times.*maxPollIntervalMs/],
  ['members that come and go', planned(['x', 'y'], ['z']), /6 joined, 3 left/],
  ['unreadable metadata', planned([], [], [{ memberId: 'odd' }]), /metadata of odd cannot be read/],
  ['nothing known', report(), /not known to this member/],
])('names the cause: %s', (_, seen, cause) => {
  expect(warningsFor({ rebalances: 2 }, times(3, seen))[2]?.cause).toMatch(cause)
})
