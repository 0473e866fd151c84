import { expect, test } from '@jest/globals'
import { plan, planInSlices } from '../planner'
import { assignments, oneLine } from '../planner/testing/notation'
import { yieldToEventLoop } from '../timing'
import { planDuringDelay } from './delay'

const delayed = (group: string) => planInSlices(oneLine(group, 'cooperative-sticky'), yieldToEventLoop, planDuringDelay)

test.each([
  ['a member left', 't=9 | a: *: t-0..2 | b: *: t-3..5', ['t-0,1,2', 't-3,4,5'], 3],
  ['its replacement joined', 't=9 | a: *: t-0..2 | b: *: t-6..8 | new: *:', ['t-0,1,2', 't-6,7,8', 't-3,4,5'], 0],
  ['one of two replacements joined', 't=9 u=3 | a: *: t-0..2 u-0 | new: *:', ['t-0,1,2 u-0', 't-3,5,7 u-1'], 4],
  ['a member returned with old claims', 't=6 | a: *: t-0..1 | back: *: t-4..5 @0', ['t-0,1', 't-4,5'], 2],
  ['subscriptions differ', 't=6 u=1 | a: t: t-0..2 | b: u: u-0', ['t-0,1,2', 'u-0'], 3],
])('during the delay, members keep exactly their partitions: %s', async (_, group, expected, waiting) => {
  const result = await delayed(group)
  const { report } = result
  expect(Object.values(assignments(result))).toEqual(expected)
  expect(report).toMatchObject({ waiting, withheld: 0, partitions: report.kept + report.moved + waiting })
})

test.each([
  ['more members joined than left', 't=9 | a: *: t-0..2 | b: *: t-3..5 | c: *: | d: *:'],
  ['the group is new', 't=4 | a: *: | b: *:'],
  ['all partitions are claimed', 't=3 | a: *: t-0..2 | b: *:'],
  ['an idle member can take over', 't=3 | a: *: t-0 | b: *: t-1 | idle: *:'],
  ['two members hold the same partition', 't=6 | a: *: t-0..1 | b: *: t-1..2'],
  ['subscriptions differ and a member joined', 't=9 u=1 | a: t: t-0..2 | b: u: u-0 | new: t:'],
])('the normal plan applies if %s', async (_, group) => {
  expect((await delayed(group)).report).toEqual(plan(oneLine(group, 'cooperative-sticky')).report)
})
