import { deepEqual } from 'node:assert/strict'
import { expect, test } from '@jest/globals'
import { plan, planBy } from '../index'
import { expectBestPlan, expectValid } from '../testing/expect-best-plan'
import { nextRequest } from '../testing/notation'
import { scoreOf } from '../testing/oracle'
import { readOracleGroup } from '../testing/oracle-group'
import { forAllRequests, seededRandom, times } from '../testing/random-requests'
import { requestOf } from '../testing/shapes'
import type { PlanRequest } from '../types'
import { runAtOnce } from '../work'
import { planSticky } from './sticky'

/** Groups with more members than fit into one block of `LatentEdges`. */
function awkwardRequests(count: number): PlanRequest[] {
  const { int, chance, pick } = seededRandom()
  return times(count, () =>
    requestOf({
      topics: int(5, 40),
      perTopic: pick([1, 3, 10]),
      members: int(30, 100),
      isNested: chance(0.7),
      replicas: int(0, 2),
      isUneven: chance(0.5),
    }),
  )
}

test('the plan is optimal with nested subscriptions, racks and many small topics', () => {
  for (const request of awkwardRequests(40)) expectBestPlan(request)
})

test('wherever the search for the best spread stops, balance, rack mismatches and moves are optimal', () => {
  let stops = 0
  const check = (request: PlanRequest, maxSteps: number) => {
    const work = planBy(request, function* (group, claims, racks) {
      const { owners, limitReached } = yield* planSticky({ group, claims, racks }, false, maxSteps)
      if (limitReached) stops++
      return owners
    })
    const group = readOracleGroup(request)
    const [limited, best] = [runAtOnce(work), plan({ ...request, evenTopics: false })].map(result => ({
      ...scoreOf(group, expectValid(group, result)),
      spread: undefined,
    }))
    deepEqual(limited, best)
  }
  forAllRequests(1000, (request, { pick }) => check(request, pick([-1, 0, 100])), [10, 16, 14])
  for (const [i, request] of awkwardRequests(40).entries()) check(request, 50 * i)
  expect(stops).toBeGreaterThan(100)
})

test('the report says that the limit was reached, and the next rebalance moves nothing', () => {
  const request = requestOf({ topics: 400, perTopic: 100, members: 470, isNested: true })
  const result = plan(request)
  expect(result.report.spread).toMatchObject({ proven: false, limitReached: true })
  expect(result.report.balance).toEqual({ min: 85, max: 86 })
  const { moved, spread } = plan(nextRequest(request, result)).report
  expect({ moved, spread }).toEqual({ moved: 0, spread: { sumOfSquares: expect.any(Number), proven: true } })
})
