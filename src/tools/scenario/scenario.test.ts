import { expect, test } from '@jest/globals'
import { readScenario, writeScenario } from './json'
import { describeStep, groupsOf, topicSpec } from './scenario'
import { simulate } from './simulate'

const scenario = readScenario({
  topics: { t: 4, u: { partitions: 2, racks: ['r1', 'r2'], replicas: 1 } },
  consumers: [{ id: 'a', topics: ['t'] }, 'b'],
  owned: { a: { t: [0, 1, 2] }, b: { t: [3], u: [0, 1] } },
  steps: [
    { join: [{ id: 'c', topics: ['u'], rack: 'r2' }, 'd'] },
    { subscribe: { a: null, d: [] } },
    { crash: ['a', 'd'] },
    { restart: 'a', leave: 'd' },
    { topics: { t: 8, v: 1 } },
    [{ delete: 'u' }, { crash: 'b', restart: 'b' }],
  ],
})

test.each(['sticky', 'cooperative-sticky'] as const)('%s runs every kind of step', strategy => {
  const outcomes = simulate(scenario, [strategy]).outcomes.get(strategy)!.slice(1)
  const owners = outcomes.map(({ owners }) => [...owners.values()].flat().sort().join(''))
  expect(scenario.steps.map((step, i) => [describeStep(step), owners[i]])).toEqual([
    ['c and d join', 'aabbcd'],
    ['a subscribes to every topic, d subscribes to nothing', 'aabbcc'],
    ['a and d crash', 'bbbbcc'],
    ['d leaves, a restarts', 'aabbcc'],
    ['topic t has 8 partitions, topic v has 1 partition', 'aaaaabbbbcc'],
    ['topic u is deleted, b crashes, b restarts', 'aaaaabbbb'],
  ])
  // Of the consumers a, b and c, only a claims partitions in the last step, so only a reports a generation. Consumer b
  // has just restarted, and the only topic of consumer c has been deleted.
  const { request, generation } = outcomes.at(-1)!.rounds[0]!
  expect(request.members.map(member => member.generation)).toEqual([generation - 1, null, null])
})

test('a topic keeps its racks when a step gives only a larger partition count', () => {
  const topics = { t: { partitions: 2, racks: ['r1', 'r2'], replicas: 2 } }
  const [, grown] = groupsOf(readScenario({ topics, consumers: 1, steps: [{ topics: { t: 4 } }] }))
  expect(grown!.topics).toEqual([{ topic: 't', ...topics.t, partitions: 4 }])
})

test('a scenario survives being written and read', () => {
  expect(readScenario(JSON.parse(JSON.stringify(writeScenario(scenario))))).toEqual(scenario)
})

test.each([
  [undefined, ['x', 'y', 'z', 'x']],
  [2, ['xy', 'yz', 'zx', 'xy']],
  [9, ['xyz', 'yzx', 'zxy', 'xyz']],
])('%s replicas are placed in consecutive racks, at most one in each', (replicas, racks) => {
  expect(topicSpec({ topic: 't', partitions: 4, racks: [...'xyz'], replicas })).toEqual(racks.map(each => [...each]))
})

test.each<[object, string]>([
  [{ topics: undefined }, 'topics: expected an object of topics, got nothing'],
  [{ topics: { t: -1 } }, 'topics.t: expected a number from 0 to 1000000, got -1'],
  [{ topics: { 'a b': { rack: 'r' } } }, 'topics["a b"]: expected only the fields partitions, racks, replicas'],
  [{ consumers: undefined }, 'consumers: expected a list'],
  [{ consumers: ['a', 'a'] }, 'consumers[1]: expected a unique id'],
  [{ consumers: [{ id: 'a', topics: 't' }] }, 'consumers[0].topics: expected a list'],
  [{ owned: { x: {} } }, 'owned.x: expected one of the consumers'],
  [{ owned: { c1: { t: [2] } } }, 'owned.c1.t: expected partitions below 2'],
  [{ owned: { c1: { t: [0] }, c2: { t: [0] } } }, 'owned.c2.t: expected partitions without another owner'],
  [{ steps: {} }, 'steps: expected a list'],
  [{ steps: [{ joins: 'x' }] }, 'steps[0]: expected only the fields'],
  [{ steps: [{ join: [5] }] }, 'steps[0].join[0]: expected the id'],
  [{ steps: [{}, { crash: 'x' }] }, 'step 2: "x" is not in the group'],
  [{ steps: [{ join: 'c1' }] }, '"c1" is already in the group'],
  [{ steps: [{ restart: 'c1' }] }, '"c1" is running'],
  [{ steps: [{ crash: 'c1', subscribe: { c1: [] } }] }, '"c1" is down'],
  [{ steps: [{ topics: { t: 2 } }] }, '"t" already has 2 partitions'],
  [{ steps: [{ delete: 'u' }] }, '"u" does not exist'],
])('rejects %j', (fields, message) => {
  expect(() => readScenario({ topics: { t: 2 }, consumers: 2, ...fields })).toThrow(message)
})
