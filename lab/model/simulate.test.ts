import { createHash } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { deployOf, podId, type Scenario, servicesOf } from '../../src/tools/scenario/scenario'
import { presets } from './presets'
import { countsOf, type Run, simulate, totalOf } from './simulate'
import { nextNames, parseTopics } from './wording'

const presetOf = (key: string) => presets.find(preset => preset.key === key)!
const runOf = (scenario: Scenario, name: string) => simulate(scenario).find(({ setup }) => setup.name === name)!

test.each([
  ['there-and-back', 'sticky', [4, 4, 4], { moved: 8, least: 8, stopped: 24, peak: 6 }],
  ['fleet', 'cooperative-sticky', [18, 18, 18, 18], { moved: 54, least: 54, stopped: 54 }],
  ['idle', 'range', [3, 3, 0, 0, 0, 0, 0, 0, 0, 3], { moved: 6, least: 8 }],
  ['own-topics', 'kafkajs', [2, 1, 1, 2], { moved: 4 }],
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
  expect(totalOf(outcomes)).toEqual({ moved: 72, least: 72, evening: 0, stopped: 72, peak: 9 })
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

const own = (topics: string, count: number, ...steps: Scenario['steps']): Scenario => ({
  start: { topics: parseTopics(topics), consumers: Array.from({ length: count }, (_, i) => ({ id: podId(i, 1) })) },
  steps,
})
const join = { do: 'join', consumer: { id: 'c1' } } as const
const crash = { do: 'crash', consumer: { id: podId(0, 1) } } as const
const grow = (topic: string, partitions: number) => ({ do: 'grow', topic: { topic, partitions } }) as const

test('kafkajs keeps the order of the topics, and leaves partitions unread if subscriptions differ', () => {
  const { owners } = runOf(own('orders=1 audit=1', 2), 'kafkajs').outcomes[0]!
  expect([owners.get('orders-0'), owners.get('audit-0')]).toEqual([podId(0, 1), podId(1, 1)].sort())
  expect(runOf(presetOf('own-topics'), 'kafkajs').shortfall).toBe('unread')
})

test.each<[string, Scenario, number, number, number]>([
  ['a new topic', own('a=4', 2, [grow('b', 6)]), 0, 4, 0],
  ['new partitions', own('a=4', 2, [grow('a', 6)]), 0, 4, 0],
  ['a new topic and a crash', own('a=4', 2, [grow('b', 6), crash]), 2, 4, 2],
  ['a topic that is created again', own('a=4', 2, [{ ...grow('a', 4), do: 'delete' }], [grow('a', 4)]), 0, 0, 0],
  ['the first consumer', own('a=4', 0, [join]), 0, 0, 0],
  ['the crash of the only consumer', own('a=4', 1, [crash]), 0, 4, 4],
  ['a consumer after that', own('a=4', 1, [crash], [join]), 4, 4, 4],
  [
    'a topic that loses its last reader',
    own('a=4 b=2', 1, [{ do: 'subscribe', consumer: { ...crash.consumer, topics: ['a'] } }]),
    0,
    6,
    2,
  ],
])('a first assignment is no move, and what loses its owner stops: %s', (_, scenario, moved, eager, cooperative) => {
  expect(totalOf(runOf(scenario, 'sticky').outcomes)).toMatchObject({ moved, least: moved, stopped: eager })
  const totals = totalOf(runOf(scenario, 'cooperative-sticky').outcomes)
  expect(totals).toMatchObject({ moved, least: moved, stopped: cooperative })
})

test('a move that only evens out topics is not part of the least possible', () => {
  const totalsOf = (name: string) => totalOf(runOf(own('a=4 b=4 c=6', 5, [join]), name).outcomes)
  expect(totalsOf('sticky')).toMatchObject({ moved: 3, least: 2, evening: 1 })
  expect(totalsOf('kafka-sticky')).toMatchObject({ moved: 2, least: 2, evening: 0 })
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

test.each(['small-deploy', 'deploy', 'deploy-surge', 'deploy-no-surge', 'one-crashes', 'fleet', 'there-and-back'])(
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
