import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { AssignerProtocol } from 'kafkajs'
import { presets } from '../../../lab/model/presets'
import { simulate, totalOf } from '../../../lab/model/simulate'
import { partitionsByTopic } from '../../planner/partition-lists'
import { readRequest } from '../plan/read-request'
import { planAny, type ToolStrategy } from '../strategies'
import { fakeCluster, groupOf, inspect, inspectJson } from '../testing/fake-broker'
import { fileWith } from '../testing/files'
import { run } from '../testing/run'
import { limitsOf, predictDeploy } from './deploy'

function settled(
  strategy: ToolStrategy,
  protocol: string,
  topics: Record<string, number>,
  ids: string[],
  says?: object,
) {
  const members = ids.map(memberId => ({ memberId, topics: Object.keys(topics), ...says }))
  const plan = planAny({ strategy, topics, members })
  const stock = AssignerProtocol.MemberMetadata.encode({
    version: 0,
    topics: Object.keys(topics),
    userData: Buffer.of(),
  })
  const bytes = strategy === 'kafkajs' ? { memberMetadata: stock } : {}
  const described = members.map(({ memberId, topics }) => [
    memberId,
    { topics, assigned: partitionsByTopic(plan.assignment(memberId)), says, bytes },
  ])
  fakeCluster(topics, groupOf(Object.fromEntries(described), protocol))
}

const exactly = (count: number) => ({ min: count, max: count })
const pods = presets.find(({ key }) => key === 'deploy')!.start.consumers.map(({ id }) => id)

test.each([
  ['deploy', ''],
  ['deploy-surge', '--max-surge 1 --max-unavailable 0'],
  ['deploy-no-surge', '--max-surge 0% --max-unavailable 1%'],
])('a stock group gets about the figures of the lab’s preset %s', async (key, flags) => {
  settled('kafkajs', 'RoundRobinAssigner', { orders: 72 }, pods)
  const runs = simulate(presets.find(preset => preset.key === key)!)
  const figuresOf = (name: string) => {
    const { moved, stopped } = totalOf(runs.find(({ setup }) => setup.name === name)!.outcomes)
    return { moved, stopped }
  }
  const { deploy, whatIf } = await inspectJson(`--deploy ${flags}`)
  expect([deploy!.handOver, whatIf]).toEqual([{ moved: exactly(72), stopped: exactly(72) }, null])
  // The pods stop in another order.
  for (const [predicted, lab] of [
    [deploy!.now!, figuresOf('kafkajs')],
    [deploy!.sticky, figuresOf('sticky')],
  ] as const) {
    expect(predicted.stopped.max).toBe(lab.stopped)
    expect(Math.abs(predicted.moved.max / lab.moved - 1)).toBeLessThan(0.15)
  }
})

test('the ranges hold the medians that docs/benchmarks.md has for a real deploy', async () => {
  settled('kafkajs', 'RoundRobinAssigner', { orders: 72 }, pods)
  const { now, sticky } = (await inspectJson('--deploy')).deploy!
  for (const [{ moved }, measured] of [
    [now!, 200],
    [sticky, 89],
  ] as const) {
    expect(moved.min).toBeLessThanOrEqual(measured)
    expect(moved.max).toBeGreaterThanOrEqual(measured)
  }
})

test('prints the three ways, also for a saved group', async () => {
  settled('kafkajs', 'RoundRobinAssigner', { orders: 72 }, pods)
  const file = fileWith('')
  const [, text = ''] = (await inspect(`--deploy --save ${file}`)).stdout.split(/\n\n(?=A rolling)/)
  expect(
    text.replace(/\d{3}(?=[-\d]* +216-360)/g, 'nnn'),
  ).toContain(`8 pods with 72 partitions, with maxSurge 2 and maxUnavailable 2:
    moves   pauses
  nnn-nnn  216-360  as it runs now (kafkajs)
   72-nnn  216-360  with stickyAssignor()
       72       72  with cooperativeStickyAssignor() and handOver()
`)
  expect((await run(`inspect --replay ${file} --deploy`)).stdout).toBe(
    text.replace('as it runs now (kafkajs)', 'with the strategy kafkajs'),
  )
})

test('co-partitioned topics stay together during the deploy', async () => {
  settled('sticky', 'cooperative-sticky', { a: 1, b: 1 }, ['x'], { coPartitioned: [['a', 'b']] })
  expect((await inspectJson('--deploy')).deploy!.now).toEqual({ moved: exactly(2), stopped: exactly(2) })
})

test('gives no figure for a strategy that it does not know', async () => {
  settled('range', 'mine', { t: 4 }, ['x', 'y'])
  expect((await inspect('--deploy')).stdout).toMatch(
    /\? {2}as it runs now: there is no model.*\n +[\d-]+ +[\d-]+ {2}with/,
  )
})

test.each([
  ['--deploy', 'the group has no member to replace'],
  ['--max-surge 1', '--max-surge needs --deploy'],
  ['--deploy --max-surge many', '--max-surge: expected N or N%'],
  ['--deploy --max-surge 0 --max-unavailable 0%', 'cannot both be 0'],
])('refuses %s', async (flags, message) => {
  fakeCluster({ t: 1 }, groupOf({}))
  expect(await inspect(flags)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) })
})

test('with any subscriptions, units, weights and limits, the prediction ends, and each partition moves', () => {
  const names = ['a', 'b', 'c']
  const subscription = fc.constantFrom(names, ['a', 'b'], ['c'])
  const size = fc.integer({ min: 1, max: 9 })
  const group = fc.record({
    topics: fc.record({ a: size, b: size, c: size }),
    members: fc
      .array(subscription, { maxLength: 6 })
      .map(all => [names, ...all].map((topics, i) => ({ memberId: `m${i}`, topics }))),
    coPartitioned: fc.constantFrom([], [['a', 'b']]),
    weights: fc.option(fc.record({ a: fc.record({ 0: size, default: size }), c: size })),
  })
  const limits = fc.constantFrom({}, { 'max-surge': '0' }, { 'max-unavailable': '100%' })
  fc.assert(
    fc.property(group, limits, (given, flags) => {
      const request = readRequest({ ...given, strategy: 'cooperative-sticky' })
      const { now, sticky, handOver, partitions } = predictDeploy(request, limitsOf(flags), 'own')
      expect(Math.min(now!.moved.min, sticky.moved.min, handOver.moved.min)).toBeGreaterThanOrEqual(partitions)
    }),
    { numRuns: 200 },
  )
})
