import { expect } from '@jest/globals'
import { plan } from '../index'
import type { Plan, PlanRequest } from '../types'
import { findFlaws, type Solution, scoreOf } from './oracle'
import { type OracleGroup, readOracleGroup } from './oracle-group'

/** Plans the request, and asserts that the plan is valid and optimal and that the numbers in its report are correct. */
export function expectBestPlan(request: PlanRequest): void {
  const group = readOracleGroup(request)
  const result = plan(request)
  const solution = expectValid(group, result)
  expect(findFlaws(group, solution)).toEqual([])

  const best = scoreOf(group, solution)
  const { report } = result
  const transferred = group.partitions.filter((p, i) => p.owner !== null && p.owner !== solution[i]).length
  expect(report).toMatchObject({
    strategy: 'sticky',
    members: request.members.length,
    partitions: group.partitions.length,
    kept: group.partitions.length - best.moves,
    moved: best.moves,
    transferred,
    unclaimed: best.moves - transferred,
    withheld: 0,
    minimumMoves: best.moves,
    balance: { min: best.loads[0] ?? 0, max: best.loads.at(-1) ?? 0 },
    spread: { sumOfSquares: best.spread, proven: true },
    rackMismatches: best.rackMismatches,
  })
  const outdated = report.rejectedClaims.filter(({ reason }) => reason.endsWith('-generation'))
  expect(outdated.reduce((sum, { count }) => sum + count, 0)).toBe(group.outdatedClaims)
}

/** Asserts that the plan lists every member, and gives each subscribed partition to exactly one subscriber. */
export function expectValid(group: OracleGroup, result: Plan): Solution {
  expect([...result.memberIds]).toEqual(group.members.map(({ memberId }) => memberId).sort())
  const planned = group.members.flatMap(member =>
    [...result.assignment(member.memberId), ...result.withheld(member.memberId)].flatMap(({ topic, partitions }) =>
      partitions.map(id => ({ topic, id, member })),
    ),
  )
  planned.sort((a, b) => (a.topic === b.topic ? a.id - b.id : a.topic < b.topic ? -1 : 1))
  expect(namesOf(planned)).toBe(namesOf(group.partitions))
  expect(planned.filter(({ topic, member }) => !member.topics.has(topic))).toEqual([])
  return planned.map(({ member }) => member)
}

const namesOf = (partitions: readonly { topic: string; id: number }[]) =>
  partitions.map(({ topic, id }) => `${topic}-${id}`).join('\n')
