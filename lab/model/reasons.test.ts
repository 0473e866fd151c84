import { expect, test } from '@jest/globals'
import type { Scenario, Step } from '../../src/tools/scenario/scenario'
import { presets } from './presets'
import { reasonsOf } from './reasons'
import { simulate, totalOf } from './simulate'

const runOf = (scenario: Scenario, name: string) => simulate(scenario).find(({ setup }) => setup.name === name)!

test.each([...presets])('in preset $key, each move of each strategy has a reason, and had an owner', preset => {
  for (const run of simulate(preset))
    for (const [step, { moved, owners, firstOwned }] of run.outcomes.entries()) {
      const reasons = [...reasonsOf(preset, run, step)]
      const lines = reasons.flatMap(([name, line]) => (owners.has(name) && !firstOwned.has(name) ? line : []))
      expect(lines).toHaveLength(moved)
      expect(lines.filter(line => !/^\S+: \S+ → \S+, \w/.test(line) || line.includes('nobody'))).toEqual([])
    }
})

const start = {
  topics: ['t', 'u'].map(topic => ({ topic, partitions: 1 })),
  consumers: [
    { id: 'a', owned: ['t-0'] },
    { id: 'b', owned: ['u-0'] },
    { id: 'c', topics: ['u'] },
  ],
}

test.each<[string, Step]>([
  ['t-0: a → b, a has left', [{ do: 'leave', consumer: { id: 'a' } }]],
  [
    'u-0: b → c, a crashed: chain (t-0) → b (u-0) → c; a has crashed; c owned 0, target 1',
    [{ do: 'crash', consumer: { id: 'a' } }],
  ],
  ['t-0: a → b, a no longer subscribes to t', [{ do: 'subscribe', consumer: { id: 'a', topics: [] } }]],
  [
    'u-1: → c, topic u grew to 2 partitions: u-1 gets its first owner, which is no move',
    [{ do: 'grow', topic: { topic: 'u', partitions: 2 } }],
  ],
  ['t-0: a → nobody, a has left', ['a', 'b'].map(id => ({ do: 'leave', consumer: { id } }))],
])('%s', (line, step) => {
  const scenario = { start, steps: [step] }
  for (const name of ['sticky', 'cooperative-sticky'])
    expect([...reasonsOf(scenario, runOf(scenario, name), 1).values()]).toContain(line)
})

test.each([
  [['audit'], 'c1 unsubscribed from orders: '],
  [['audit', 'refunds'], 'c1 subscribed to refunds and unsubscribed from orders: '],
])('if a reader of orders and audit changes to %j, a move that follows says so', (chosen, event) => {
  const topics = ['orders', 'audit', 'refunds'].map(topic => ({ topic, partitions: topic === 'refunds' ? 1 : 4 }))
  const consumers = [{ id: 'c1', topics: ['orders', 'audit'] }, { id: 'c2' }]
  const steps: Step[] = [[{ do: 'subscribe', consumer: { id: 'c1', topics: chosen } }]]
  const scenario = { start: { topics, consumers }, steps }
  const lines = [...reasonsOf(scenario, runOf(scenario, 'sticky'), 1).values()]
  expect(lines.find(line => line.startsWith('audit'))).toContain(`c2 → c1, ${event}`)
})

test('each reason names the event, and the owner that the second round chose', () => {
  let changedMinds = 0
  for (let size = 0; size < 200; size++) {
    const topics = ['a', 'b', 'c'].map((topic, t) => ({ topic, partitions: 1 + (Math.floor(size / 6 ** t) % 6) }))
    const consumers = ['pod-1', 'pod-2', 'pod-3'].map(id => ({ id }))
    const scenario: Scenario = { start: { topics, consumers }, steps: [[{ do: 'join', consumer: { id: 'pod-4' } }]] }
    const run = runOf(scenario, 'cooperative-sticky')
    const { before, owners, rounds } = run.outcomes[1]!
    if ([...rounds[0]!.coming].some(([name, id]) => owners.get(name) !== id)) changedMinds++
    for (const [name, line] of reasonsOf(scenario, run, 1)) {
      expect(line).toMatch(new RegExp(`^${name}: ${before.get(name)} → ${owners.get(name)}, pod-4 joined: \\w`))
      for (const [, link, to] of line.matchAll(/\((\S+)\) → ([\w-]+)/g)) expect(owners.get(link!)).toBe(to)
    }
  }
  expect(changedMinds).toBeGreaterThan(0)
})

test('a strategy that moves less than the least possible by ignoring racks is told apart from an uneven one', () => {
  const topics = [{ topic: 't', partitions: 2, racks: ['r1', 'r2'] }]
  const consumers = ['r2', 'r1'].map((rackId, i) => ({ id: `c${i}`, rackId }))
  const run = runOf({ start: { topics, consumers }, steps: [[]] }, 'kafkajs')
  expect([totalOf(run.outcomes), run.shortfall]).toMatchObject([{ moved: 0, least: 2 }, 'racks'])
  expect(runOf(presets.find(({ key }) => key === 'idle')!, 'range').shortfall).toBe('uneven')
})
