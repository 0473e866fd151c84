import { expect, test } from '@jest/globals'
import { readScenario } from '../../src/tools/scenario/json'
import { countsOf, simulate } from '../../src/tools/scenario/simulate'
import { hasStayed, idleOf, otherRackOf } from './figures'

function after(json: object) {
  const { groups, outcomes } = simulate(readScenario(json), ['sticky'])
  return { group: groups.at(-1)!, outcome: outcomes.get('sticky')!.at(-1)! }
}

test('a partition that returns to a restarted consumer counts as moved', () => {
  const { outcome } = after({ topics: { t: 2 }, consumers: 2, steps: [{ crash: 'c1', restart: 'c1' }] })
  expect([hasStayed(outcome, 't', 0, 'c1'), hasStayed(outcome, 't', 1, 'c2')]).toEqual([false, true])
})

test('crashed consumers are not counted, and only subscribed ones can be idle', () => {
  const { group, outcome } = after({ topics: { t: 1 }, consumers: 4, steps: [{ crash: 'c4', subscribe: { c3: [] } }] })
  expect(Object.fromEntries(countsOf(group, outcome.owners))).toEqual({ c1: 1, c2: 0, c3: 0 })
  expect(idleOf(group, outcome.owners)).toEqual(['c2'])
})

test.each([
  ['r1', ['r1', 'r2'], 2],
  [null, ['r1', 'r2'], undefined],
  ['r1', [], undefined],
])('a consumer in rack %s with brokers in %j has %s rack mismatches', (rack, racks, count) => {
  const { group, outcome } = after({ topics: { t: { partitions: 4, racks } }, consumers: [{ id: 'a', rack }] })
  expect(otherRackOf(group, outcome.owners)).toBe(count)
})
