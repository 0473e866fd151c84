/**
 * Checks that plans are optimal, using the independent checker in testing/oracle.ts. ORACLE_GROUPS=100000 runs this file with
 * 100,000 random groups instead of 5,000.
 */
import { expect, test } from '@jest/globals'
import { expectBestPlan } from './testing/expect-best-plan'
import { compareScores, findFlaws, type Solution, scoreOf } from './testing/oracle'
import { readOracleGroup } from './testing/oracle-group'
import { forAllRequests, times } from './testing/random-requests'
import type { PlanRequest } from './types'

test('balance, rack mismatches, moves and spread are optimal', () => {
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
