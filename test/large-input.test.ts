/** Large, well-formed input must neither freeze a consumer nor overflow its stack. The tests count work, not time. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { checkSubscription, reportSplitUnit } from '../src/assignment/units'
import { RecordReader } from '../src/loop/decoding/record-reader'
import { Ownership } from '../src/loop/group/ownership'
import { fakeConsumer, fakeMember } from '../src/loop/group/testing/fake-group'
import { pass } from '../src/loop/group/testing/fake-timers'
import { validateOptions } from '../src/options/validate'
import { plan } from '../src/planner'
import { root } from './support/root'

const Encoder = require('kafkajs/src/protocol/encoder')

const range = (length: number) => Array.from({ length }, (_, i) => i)
const topicsOf = (count: number) => range(count).map(i => `tenant-${i}`)
const pairsOf = (topics: string[]) => range(topics.length / 2).map(i => topics.slice(2 * i, 2 * i + 2))

/** The total length of the arrays that `work` searches or copies with the methods of `Array`. */
function elementsVisitedBy(work: () => unknown): number {
  const names = 'concat every filter find findIndex flat flatMap includes indexOf map slice some'.split(' ')
  const originals = names.map(name => [name, Reflect.get(Array.prototype, name)])
  let visited = 0
  for (const [name, original] of originals)
    Reflect.set(Array.prototype, name, function (this: unknown[], ...args: unknown[]) {
      const result = original.apply(this, args)
      visited += Math.max(this.length, Array.isArray(result) ? result.length : 0)
      return result
    })
  try {
    work()
  } finally {
    for (const [name, original] of originals) Reflect.set(Array.prototype, name, original)
  }
  return visited
}

function readsRepeatedHeader(count: number) {
  const encoder = new Encoder().writeVarInt(count)
  for (const _ of range(count)) encoder.writeVarIntBytes('h').writeVarIntBytes(null)
  return () => expect(new RecordReader(encoder.buffer).headers().h).toHaveLength(count)
}

/** Plans for members that all subscribe to `topics`, each with its own `coPartitioned`. */
function plans(topics: string[], ...listsByMember: string[][][]) {
  const members = listsByMember.map((coPartitioned, m) => ({ memberId: `m${m}`, topics, coPartitioned }))
  return () => plan({ strategy: 'sticky', topics: Object.fromEntries(topics.map(topic => [topic, 2])), members })
}

/** Takes the steps of a member that use `coPartitioned`, from its start to a revocation. */
function consumes(coPartitioned: string[][]) {
  const topics = coPartitioned.flat()
  const assigned = topics.map(topic => ({ topic, partitions: [0] }))
  const { membership, group, subscription, partitions } = fakeMember()
  const { consumer, listener } = fakeConsumer()
  return () => {
    subscription.configure(['cooperative-sticky'], validateOptions('stickyAssignor', { coPartitioned }))
    checkSubscription(coPartitioned, topics)
    subscription.subscribe(topics)
    subscription.protocols()
    partitions.assign(assigned, 2)
    reportSplitUnit(coPartitioned, assigned, group)
    partitions.revokeAll()
    new Ownership(membership, group, consumer, listener).releaseIdle()
  }
}

test.each<[string, (n: number) => () => unknown]>([
  ['a record that has the same header n times', readsRepeatedHeader],
  ['a plan for n topics that are co-partitioned in pairs', n => plans(topicsOf(n), pairsOf(topicsOf(n)))],
  ['a plan while a coPartitioned list of n topics grows', n => plans(topicsOf(n), [topicsOf(n - 1)], [topicsOf(n)])],
  ['a subscription that repeats a topic n times', n => plans([...Array(n).fill('a'), 'b'], [['a', 'b']])],
  ['its own n topics that are co-partitioned in pairs', n => consumes(pairsOf(topicsOf(n)))],
  ['its own coPartitioned list of n topics', n => consumes([topicsOf(n)])],
])('a consumer does not freeze at %s: ten times the input is about ten times the work', (_, prepare) => {
  const [small, large] = [100, 1000].map(n => elementsVisitedBy(prepare(n)))
  expect(large).toBeLessThanOrEqual(12 * small!)
})

test('a consumer gives up 130,000 partitions without a crash', async () => {
  const { membership, group, partitions } = fakeMember()
  const { consumer, listener } = fakeConsumer()
  const crash = jest.fn()
  const inBackground = (work: () => unknown) => void Promise.resolve(work()).catch(crash)
  const ownership = new Ownership(membership, { ...group, inBackground }, consumer, listener)
  partitions.assign([{ topic: 't', partitions: range(130_000) }], 2)
  await ownership.accept(partitions.held)
  partitions.revokeAll()
  ownership.releaseIdle()
  await pass(1)
  expect([crash.mock.calls, partitions.held.length]).toEqual([[], 0])
}, 60_000)

test('no source file spreads a list into the arguments of a built-in function, where a long list overflows the stack', () => {
  const spread = /\.(?:assign|concat|fromCharCode|max|min|of|push|splice|unshift)\((?:[^()[{]*,)?\s*\.\.\..*/g
  const found = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts') && !/\.test\.ts$|\/testing\//.test(file))
    .flatMap(file =>
      (readFileSync(join(root, 'src', file), 'utf8').match(spread) ?? []).map(call => `${file}: ${call}`),
    )
  expect(found).toEqual([])
})
