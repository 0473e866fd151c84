import { expect, test } from '@jest/globals'
import type { GroupPlanReport, RebalanceReport } from './rebalance-report'
import { type StormLimits, StormWatch } from './storm-watch'

/** Builds a rebalance report with only the fields that StormWatch reads. */
const report = (fields: Partial<RebalanceReport> = {}) =>
  ({ gained: {}, revoked: {}, lostMembership: false, plan: null, finished: {}, ...fields }) as RebalanceReport

const planned = (joined: string[], left: string[], unreadableMembers: { memberId: string }[] = []) =>
  report({ plan: { joined, left, unreadableMembers } as unknown as GroupPlanReport })

/** The warning, or null, for each of the reports, which arrive 100 ms apart. */
function warningsFor(limits: StormLimits, reports: RebalanceReport[], isKafkaJSLoop = false) {
  const watch = new StormWatch()
  return reports.map((each, i) => watch.observe(each, i * 100, limits, isKafkaJSLoop))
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

const unchanged = planned([], [])
const manyPods = Array.from({ length: 30 }, (_, i) => `pod-${i}`)

test.each([
  ['one member has joined', planned(['x'], [])],
  ['many members have joined at once', planned(manyPods, [])],
])('does not blame the membership for a storm that goes on after %s', (_, change) => {
  expect(warningsFor({ rebalances: 50 }, [change, ...times(50, unchanged)])[50]?.cause).toMatch(/^not known/)
})

test.each([true, false])(
  'blames the membership if each change takes two rebalances (keepKafkaJSLoop: %s)',
  isKafkaJSLoop => {
    const reports = Array.from({ length: 26 }, () => [planned(['x'], ['y']), unchanged]).flat()
    expect(warningsFor({ rebalances: 50 }, reports, isKafkaJSLoop)[50]?.cause).toMatch(
      /membership keeps changing: 26 joined, 26 left/,
    )
  },
)

test.each([
  ['keeps losing its membership', [...times(20, unfinished), ...times(9, lost)]],
  [
    'was the leader, and keeps restarting',
    [...times(8, unchanged), ...times(11, { ...unfinished, gained: { t: [1] } })],
  ],
])("on kafkajs' loop, a follower that %s blames no handler", (_, reports) => {
  expect(warningsFor({ rebalances: 8, moves: 10 }, reports, true).at(-1)?.cause).toMatch(/^not known/)
})
