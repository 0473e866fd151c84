import { createHash } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { presets } from './presets'
import { deployOf, nextNames, podId, type Scenario, servicesOf } from './scenario'
import { countsOf, type Run, simulate, totalOf } from './simulate'

const presetOf = (key: string) => presets.find(preset => preset.key === key)!
const runOf = (scenario: Scenario, name: string) => simulate(scenario).find(({ setup }) => setup.name === name)!

test.each([
  ['there-and-back', 'sticky', [4, 4, 4], { moved: 8, least: 8, stopped: 24, peak: 6 }],
  ['fleet', 'cooperative-sticky', [18, 18, 18, 18], { moved: 54, least: 54, stopped: 54 }],
  ['idle', 'range', [3, 3, 0, 0, 0, 0, 0, 0, 0, 3], { moved: 6, least: 8 }],
  ['own-topics', 'roundrobin', [3, 3, 0, 2], { moved: 6, least: 2 }],
  ['own-topics', 'sticky', [2, 2, 2, 2], { moved: 2, least: 2 }],
  ['deploy-surge', 'cooperative-sticky', Array(8).fill(9), { moved: 128, least: 72 }],
  ['deploy-no-surge', 'cooperative-sticky', Array(8).fill(9), { moved: 144, least: 72 }],
])('%s with %s ends with the shares %j and the totals %j', (key, name, counts, total) => {
  const { outcomes } = runOf(presetOf(key), name)
  expect(countsOf(outcomes.at(-1)!)).toEqual(counts)
  expect(totalOf(outcomes)).toMatchObject(total)
})

test.each(['deploy', 'deploy-surge', 'deploy-no-surge'])('with hand-overs, %s moves each partition once', key => {
  const { outcomes } = runOf(presetOf(key), 'hand-over')
  expect(totalOf(outcomes)).toEqual({ moved: 72, least: 72, stopped: 72, peak: 9 })
  expect(outcomes.map(({ owners }) => owners.size)).toEqual(outcomes.map(() => 72))
  expect(outcomes.at(-1)!.members.map(({ version }) => version)).toEqual(Array(8).fill('v2'))
})

test.each(presets.slice(3))('two deploys after $key move each partition twice', ({ start, steps: given }) => {
  const steps = [...given]
  for (const _ of [1, 2]) steps.push(...deployOf(servicesOf({ start, steps }).at(-1)!.consumers))
  const { outcomes } = runOf({ start, steps }, 'hand-over')
  const partitions = outcomes.at(-1)!.owners.size
  expect(totalOf(outcomes.slice(given.length + 1))).toMatchObject({ moved: 2 * partitions, least: 2 * partitions })
})

test('an edit in the middle of a deploy ends all waits', () => {
  const { start, steps } = presetOf('deploy')
  const { outcomes } = runOf({ start, steps: [steps[0]!, []] }, 'hand-over')
  expect(outcomes.map(countsOf)).toEqual([Array(8).fill(9), Array(8).fill(9), Array(6).fill(12)])
})

test('a deploy that an edit interrupts counts as two changes, so no move is counted twice in the least possible', () => {
  const { start, steps } = presetOf('deploy')
  const interrupted = { start, steps: [steps[0]!, [], ...steps.slice(1)] }
  const { outcomes, shortfall } = runOf(interrupted, 'sticky')
  expect([outcomes.map(({ least }) => least), shortfall]).toEqual([[0, 18, 0, 72, 0, 0, 0], undefined])
})

test('an edit at any step reuses earlier outcomes, and gives the same as playing the scenario anew', () => {
  const { start, steps: given } = presetOf('one-crashes')
  const scenario = { start, steps: [...given, ...deployOf(servicesOf({ start, steps: given }).at(-1)!.consumers), []] }
  const earlier = { scenario, runs: simulate(scenario) }
  const shown = (runs: Run[]) =>
    runs.map(({ shortfall, outcomes }) => [
      shortfall,
      outcomes.map(({ owners, moved, least }) => [owners, moved, least]),
    ])
  for (let step = 0; step <= scenario.steps.length; step++)
    for (const added of [[], [[{ do: 'join', consumer: { id: 'new' } } as const]]]) {
      const edited = { start, steps: [...scenario.steps.slice(0, step), ...added] }
      const runs = simulate(edited, earlier)
      expect(shown(runs)).toEqual(shown(simulate(edited)))
      expect(runs[0]!.outcomes[Math.min(step, 1)]).toBe(earlier.runs[0]!.outcomes[Math.min(step, 1)])
    }
  expect(shown(simulate(presetOf('idle'), earlier))).toEqual(shown(simulate(presetOf('idle'))))
})

test.each(['own-topics', 'racks'])('kafka-sticky says that %s is not modelled', key => {
  expect(runOf(presetOf(key), 'kafka-sticky').refusal).toContain('not modelled')
})

test.each(['deploy', 'deploy-surge', 'deploy-no-surge', 'one-crashes', 'fleet', 'there-and-back'])(
  'preset %s moves about as many partitions as with random ids',
  key => {
    const hash = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 8)
    const withRandomIds = Array.from({ length: 20 }, (_, i) =>
      JSON.parse(JSON.stringify(presetOf(key)), (field, value) => (field === 'id' ? hash(`${i} ${value}`) : value)),
    )
    const [shown, ...others] = [presetOf(key), ...withRandomIds].map(each =>
      simulate(each).map(({ outcomes }) => totalOf(outcomes).moved),
    )
    for (const [s, moved] of shown!.entries()) {
      const average = others.reduce((sum, moves) => sum + moves[s]!, 0) / others.length
      expect(Math.abs(moved - average)).toBeLessThan(0.2 * average)
    }
  },
)

test('names like __proto__ are ordinary, and a given start has only existing partitions, with one owner each', () => {
  const consumers = ['__proto__', 'constructor'].map(id => ({ id, owned: ['__proto__-0', 'gone-0'] }))
  const start = { topics: [{ topic: '__proto__', partitions: 2 }], consumers }
  const { outcomes } = runOf({ start, steps: [[]] }, 'sticky')
  expect(outcomes.map(outcome => countsOf(outcome).join('/'))).toEqual(['0/1', '1/1'])
})

test('a topic cannot shrink', () => {
  const steps = [[{ do: 'grow' as const, topic: { topic: 'orders', partitions: 9 } }]]
  expect(() => servicesOf({ ...presetOf('deploy'), steps })).toThrow('"orders" already has 72 partitions')
})

test('the pods of a deploy have distinct ids', () => {
  for (let version = 1; version <= 100; version++)
    expect(new Set(Array.from({ length: 64 }, (_, i) => podId(i, version))).size).toBe(64)
})

test.each([
  [[], 'c1'],
  [['api-7', 'api-1'], 'api-8'],
  [['W', 'X'], 'X1'],
  [['088-v1'], 'c1'],
])('the consumer after %j is named %s', (taken, name) => {
  expect(nextNames(taken, 1)).toEqual([name])
})
