import { expect, test } from '@jest/globals'
import { sumOf } from '../../src/support/lists'
import { deployOf, podId, type Scenario, type Service, type Step } from '../../src/tools/scenario/scenario'
import { presets } from './presets'
import { compare } from './scores'
import { loadsAfter, simulate } from './simulate'
import { parseTopics } from './wording'

const pods = (count: number) => Array.from({ length: count }, (_, i) => ({ id: podId(i, 1) }))
const join: Step = [{ do: 'join', consumer: { id: 'new' } }]
const crash: Step = [{ do: 'crash', consumer: { id: podId(0, 1) } }]
const scoresOf = (scenario: Scenario) => compare(simulate(scenario), scenario.start.options)

test('in any group, a strategy’s moves are the one yardstick plus its marks', () => {
  const causes = new Set<string>()
  const scenarios = Array.from({ length: 60 }, (_, n): Scenario => {
    const racks = n % 2 ? ['r0', 'r1', 'r2'] : undefined
    const topics = parseTopics(`a=${3 + (n % 7)} b=${1 + (n % 5)} c=4`).map(topic => ({ ...topic, racks }))
    const consumers = pods(3 + (n % 4)).map((pod, i) => ({ ...pod, rackId: racks?.[i % 3] }))
    return { start: { topics, consumers }, steps: n % 3 ? [join, crash] : deployOf(consumers) }
  })
  for (const { yardstick, rows } of [...presets, ...scenarios].map(scoresOf)) {
    for (const { moved, excess } of rows.filter(({ refusal, shortfall }) => !refusal && !shortfall)) {
      expect(moved).toBe(yardstick!.moves + sumOf(excess.map(([, moves]) => moves)))
      for (const [cause] of excess) causes.add(cause)
    }
  }
  expect([...causes].sort()).toEqual(['earlier', 'racks', 'topics', 'waste'])
})

const weighted = (weight: number, ...shares: number[][]): Service => ({
  topics: [{ topic: 't', partitions: shares.flat().length }],
  consumers: shares.map((ids, i) => ({ id: `c${i}`, owned: ids.map(id => `t-${id}`) })),
  options: { weights: { t: { 0: weight } } },
})

test('with weights, a strategy that moves nothing but leaves a pod heavier is not the best', () => {
  const { yardstick, best, furtherMoves } = scoresOf({ start: weighted(10, [0, 1, 2], [3, 4, 5]), steps: [[]] })
  expect([yardstick, best?.name]).toEqual([undefined, 'cooperative-sticky'])
  expect(furtherMoves).toContainEqual({ name: 'sticky', cause: 'load', rivals: ['range', 'kafka-sticky'] })
})

test('in any weighted group, a strategy names only rivals that move less, and the load only if theirs is higher', () => {
  const causes = new Set<string>()
  for (let n = 0; n < 60; n++) {
    const weights = { a: { 0: 2 + (n % 11), 1: 1 + (n % 7), default: 2 } }
    const start = { topics: parseTopics(`a=${4 + (n % 5)} b=1`), consumers: pods(2 + (n % 3)), options: { weights } }
    const { rows, furtherMoves } = scoresOf({ start, steps: n % 2 ? [join] : [join, crash] })
    const rowOf = (name: string) => rows.find(({ setup }) => setup.name === name)!
    for (const { name, cause, rivals } of furtherMoves)
      for (const rival of rivals.map(rowOf)) {
        expect(rival.moved).toBeLessThan(rowOf(name).moved)
        expect(cause === 'load').toBe(rowOf(name).loads!.heaviest < rival.loads!.heaviest)
        causes.add(cause)
      }
  }
  expect([...causes]).toEqual(expect.arrayContaining(['load', 'earlierLoad']))
})

test('a lower load in the first assignment is not given as the cause of later moves', () => {
  const options = { weights: { orders: { 5: 20, 2: 8, default: 2 } } }
  const start = { topics: parseTopics('orders=6'), consumers: ['c1', 'c2', 'c3'].map(id => ({ id })), options }
  const { furtherMoves } = scoresOf({ start, steps: [[{ do: 'join', consumer: { id: 'c4' } }]] })
  const causes = furtherMoves.map(({ cause }) => cause)
  expect([causes.includes('lighter'), causes.includes('earlierLoad')]).toEqual([true, false])
})

test('in a weighted group, moves that bring coPartitioned topics together are not put down to the loads', () => {
  const consumers = [
    { id: 'c0', owned: ['t-0', 'u-1'] },
    { id: 'c1', owned: ['t-1', 'u-0'] },
  ]
  const options = { weights: { t: 2 }, coPartitioned: [['t', 'u']] }
  const { furtherMoves } = scoresOf({ start: { topics: parseTopics('t=2 u=2'), consumers, options }, steps: [[]] })
  expect(furtherMoves).toContainEqual({ name: 'sticky', cause: 'together', rivals: ['kafka-sticky'] })
})

test('sticky and cooperative-sticky part without weights only in a step that they start from different assignments', () => {
  let partings = 0
  for (let n = 0; n < 100; n++) {
    const topics = parseTopics(`a=${1 + (n % 5)} b=${1 + (Math.floor(n / 5) % 5)} c=${1 + Math.floor(n / 25)}`)
    const runs = simulate({ start: { topics, consumers: pods(3) }, steps: [join, crash] })
    const { parting } = compare(runs, undefined)
    if (!parting) continue
    partings++
    const [eager, cooperative] = runs.slice(-2).map(({ outcomes }) => outcomes[parting.step]!.before)
    expect(eager).not.toEqual(cooperative)
  }
  expect(partings).toBeGreaterThan(0)
})

test.each([
  [3, [[0], [1], [2, 3]], [true, false, false]],
  [3, [[0], [1], []], [false, false, false]],
  [0.5, [[0], [1, 2]], [false, false]],
])('if t-0 weighs %d, a weight explains a single partition among %j: %j', (weight, shares, explained) => {
  const start = weighted(weight, ...shares)
  const loads = loadsAfter(simulate({ start, steps: [] })[0]!.outcomes[0]!)!
  expect(start.consumers.map(({ id }) => loads.whySingle(id) !== undefined)).toEqual(explained)
})
