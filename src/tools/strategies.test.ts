import { expect, test } from '@jest/globals'
import { namesOf, partitionsByTopic } from '../planner/partition-lists'
import { goldenRows } from '../planner/testing/golden'
import type { Plan, PlanMember } from '../planner/types'
import { planAny, type ToolRequest } from './strategies'

const sharesOf = (plan: Plan) => Object.fromEntries(plan.memberIds.map(id => [id, namesOf(plan.assignment(id))]))
const sorted = (shares: Record<string, string[]>) =>
  Object.fromEntries(Object.entries(shares).map(([id, share]) => [id, share.toSorted()]))

test.each(goldenRows())('$kind group $n gets the assignments recorded from Kafka', ({ kind, answers, ...group }) => {
  for (const strategy of ['range', 'roundrobin'] as const)
    expect(sorted(sharesOf(planAny({ strategy, ...group })))).toEqual(sorted(answers[strategy]))
  // Some groups of the other kinds happen to be within the model too. It may refuse those, but never get one wrong.
  let modelled: Plan
  try {
    modelled = planAny({ strategy: 'kafka-sticky', ...group })
  } catch (error) {
    expect(kind).not.toBe('uniform')
    expect(String(error)).toMatch(/kafka-sticky is not modelled for (different subscriptions|racks|conflicting claims)/)
    return
  }
  expect(sorted(sharesOf(modelled))).toEqual(sorted(answers.sticky))
})

const measured: (Omit<ToolRequest, 'members'> & { shares: object[]; joins: number[]; ids?: string[] })[] =
  require('../../test/cases/kafka-4.3.1-share-sets.json').scenarios

test.each(measured)('$strategy with $joins consumers of $topics gives the shares measured on Kafka 4.3.1', row => {
  const strategy = row.strategy.includes('sticky') ? 'kafka-sticky' : row.strategy
  let owned: ReturnType<typeof partitionsByTopic>[] = []
  for (const size of row.joins) {
    const members = Array.from({ length: size }, (_, i): PlanMember => {
      return { memberId: row.ids?.[i] ?? `c${i + 1}`, topics: Object.keys(row.topics), owned: owned[i] }
    })
    const plan = planAny({ strategy, topics: row.topics, members })
    owned = members.map(({ memberId }) => partitionsByTopic(plan.assignment(memberId)))
  }
  const asSet = (shares: object[]) => shares.map(share => JSON.stringify(share)).sort()
  expect(asSet(owned)).toEqual(asSet(row.shares))
})
