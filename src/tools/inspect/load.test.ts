import { expect, test } from '@jest/globals'
import { sampleParts } from '../cluster/offsets'
import { type FakeMember, fakeCluster, groupOf, inspect, inspectJson, refuse } from '../testing/fake-broker'
import { run } from '../testing/run'
import { loadOf } from './load'

type Rates = Record<string, number[]>

/** Three members that have the partitions in turn, and ten seconds of traffic. `inPart` gives a part's records. */
function sampled(
  rates: Rates,
  inPart = (mean: number, _part: number) => mean,
  more: object = {},
  count = 3,
  lags: (number | null)[] = [],
) {
  const entries = Object.entries(rates)
  const members = Array.from({ length: count }, (_, m) => ({
    memberId: `m${m}`,
    topics: Object.keys(rates),
    owned: entries.map(([topic, all]) => ({ topic, partitions: [...all.keys()].filter(id => id % count === m) })),
    ...more,
  }))
  const partsOf = (rate: number) => Array.from({ length: sampleParts }, (_, i) => inPart((10 * rate) / sampleParts, i))
  const records = new Map(entries.flatMap(([topic, all]) => all.map((rate, id) => [`${topic}-${id}`, partsOf(rate)])))
  const topics = Object.fromEntries(entries.map(([topic, all]) => [topic, all.length]))
  return loadOf(
    { topics, members },
    { seconds: 10, records },
    { lags: new Map([['t', lags]]), unnoticed: [], isMeasured: false },
  )
}
const even = (count: number, rate: number) => Array<number>(count).fill(rate)
const oneBusy = [50, ...even(11, 5)]

test('one busy partition gets a weight, which leaves it alone on its member', () => {
  expect(sampled({ orders: oneBusy })).toMatchObject({
    finding: 'weights',
    members: [{ memberId: 'm0', perSecond: 65, busiest: [{ partition: 'orders-0', perSecond: 50 }, {}, {}] }, {}, {}],
    meanPerSecond: 35,
    advice: { option: 'weights: { orders: { 0: 10 } }', moves: 3, heaviestPerSecond: 50 },
    limit: { partitions: ['orders-0'], perSecond: 50 },
  })
})

test.each<[Rates, string]>([
  [{ orders: oneBusy, 'audit.v1': even(3, 1) }, "{ 'audit.v1': 0.2, orders: { 0: 10 } }"],
  [{ orders: [200, ...even(5, 40)], audit: even(12, 4) }, '{ orders: { 0: 50, default: 10 } }'],
  [{ idle: [30, 0, 0, 30, ...even(50, 0)] }, '{ idle: { 0: 1, 3: 1, default: 0.0033 } }'],
  [{ orders: oneBusy, nightly: even(30, 0) }, '{ nightly: 0.02, orders: { 0: 10 } }'],
  [{ ['__proto__']: oneBusy }, "{ ['__proto__']: { 0: 10 } }"],
  [{ '007': oneBusy }, "{ '007': { 0: 10 } }"],
])('the option is JavaScript for the weights of the prediction: %#', (rates, text) => {
  const { option, weights } = sampled(rates).advice!
  expect(option).toBe(`weights: ${text}`)
  expect(JSON.stringify(new Function(`return { ${option} }`)())).toBe(JSON.stringify({ weights }))
})

test.each<[string, string, Parameters<typeof sampled>]>([
  ['even traffic', 'little', [{ t: even(12, 50) }]],
  ['one busy partition on each member', 'little', [{ t: [500, 500, 500, ...even(9, 5)] }]],
  ['partitions that cannot be shared out evenly', 'little', [{ t: even(4, 500) }]],
  ['one member', 'little', [{ t: oneBusy }, undefined, {}, 1]],
  ['a partition with nearly all records', 'one-partition', [{ t: [500, ...even(11, 1)] }]],
  ['a busy unit', 'one-partition', [{ a: [90, 1, 1], b: [90, 1, 1] }, undefined, { coPartitioned: [['a', 'b']] }]],
  ['the same without coPartitioned', 'weights', [{ a: [90, 1, 1], b: [90, 1, 1] }]],
  ['no traffic', 'too-few', [{ t: even(12, 0) }]],
  ['a few records', 'too-few', [{ t: oneBusy.map(rate => rate / 10) }]],
  ['one burst', 'too-few', [{ t: [500, 0, 0, 500, 0, 0] }, (mean, part) => (part === 2 ? mean : 0)]],
])('%s: %s', (_, finding, sample) => {
  const load = sampled(...sample)
  expect([load.finding, load.advice !== null]).toEqual([finding, finding === 'weights'])
})

test('names the topics that were idle, whose weights may be wrong at other times', () => {
  expect(sampled({ orders: oneBusy, 'nightly-1': even(3, 0) }).advice!.idleTopics).toEqual(['nightly-1'])
})

test('chance does not pass for a busy partition, and does not hide one', () => {
  let state = 7
  const random = () => (state = (state * 48271) % 2147483647) / 2147483647
  function poisson(mean: number) {
    let count = -1
    for (let time = 0; time < mean; time += Math.log(1 / random())) count++
    return count
  }
  const options = (rates: number[], members: number) =>
    new Set(Array.from({ length: 100 }, () => sampled({ t: rates }, poisson, {}, members).advice?.option))
  expect([...options(even(12, 3), 3), ...options(even(120, 3), 30)]).toEqual([undefined, undefined])
  for (const option of options(oneBusy, 3)) expect(option).toMatch(/^weights: { t: { 0: [\d.]+(, \d+: [\d.]+)? } }$/)
})

interface Setting {
  /** The first reading's lag of each partition, or null if it has no commit. */
  lags?: (number | null)[]
  sizes?: { t: number }
  each?: FakeMember
  onlyA?: FakeMember
}

/** A group whose logs grow by these records with each request for their ends. */
function growing(
  records: number[],
  a = [0, 1],
  b = [2, 3],
  { lags = [], sizes = { t: 4 }, each, onlyA }: Setting = {},
) {
  const has = (t: number[]) => ({ topics: ['t'], assigned: { t }, ...each })
  const broker = fakeCluster(sizes, groupOf({ a: { ...has(a), ...onlyA }, b: has(b) }))
  const ends = records.map(() => 100_000)
  const partitions = records.map((count, partition) => {
    const { [partition]: lag = 0 } = lags
    return { partition, offset: `${lag === null ? -1 : 100_000 + count - lag}` }
  })
  broker.offsetFetch = async () => ({ responses: [{ topic: 't', partitions }] })
  broker.listOffsets = async ({ topics }) => ({
    responses: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition: p }) => ({ partition: p, offset: `${(ends[p]! += records[p]!)}` })),
    })),
  })
  return broker
}

test.each([
  [
    [300, 100, 100, 100],
    /a +\d+ {2}busiest: t-0 \d+, t-1 \d+\n.*take 25% off.* 1 move\..*\n\n {2}weights: { t: { 0: 3 } }\n$/s,
  ],
  [[300, 1, 1, 1], /Weights would not help, because t-0 alone gets \d+ records a second/],
  [[100, 100, 100, 100], /Weights would gain little/],
  [[1, 0, -9, 0], /The sample of 5 records is too small/],
])('--load watches logs that grow by %j', async (records, output) => {
  growing(records)
  expect(await inspect('--load --seconds 1')).toEqual({ status: 0, stdout: expect.stringMatching(output), stderr: '' })
})

test('even traffic on uneven shares, as under outdated weights, needs no option', async () => {
  growing([100, 100, 100, 100], [0], [1, 2, 3])
  expect((await inspect('--load --seconds 1')).stdout).toMatch(
    /\n\nBalancing by number would take 33% off.* 1 move\.\n.*equally busy, so use \w+\(\) without weights\.\n$/,
  )
})

const watch = async () => (await inspect('--load --seconds 1')).stdout
const skewed = [300, 100, 100, 100]

test('names concurrency before weights', async () => {
  growing(skewed)
  expect(await watch()).toMatch(
    /\n\nFirst try .*partitionsConsumedConcurrently.* handlers .*wait.*\nWeights would take/,
  )
})

test('gives no advice until the group has noticed added partitions, and calls their lag unknown', async () => {
  growing([...skewed, 1, 1], undefined, undefined, { sizes: { t: 6 }, lags: [0, 0, 0, 0, null, null] })
  const text = await watch()
  expect(text).toContain('\nLag         unknown in 2 partitions without a committed offset\n')
  expect(text).toMatch(/\n\nNo advice yet: .*new partitions \(t-4, t-5\).*\n$/)
})

test('gives no advice if a topic grows during the sample', async () => {
  const sizes = { t: 4 }
  const broker = growing([...skewed, 100], undefined, undefined, { sizes })
  const { listOffsets } = broker
  let requests = 0
  broker.listOffsets = request => {
    if (++requests === 6) sizes.t = 5
    return listOffsets(request)
  }
  expect((await inspectJson('--load --seconds 1')).load).toMatchObject({
    finding: 'grown',
    added: ['t-4'],
    advice: null,
  })
})

test('a pod that is behind at an ordinary rate is called slow, with the remedies', async () => {
  growing(even(4, 100), undefined, undefined, { lags: [0, 0, 50_000, 0] })
  const text = await watch()
  expect(text).toMatch(/\nb is 50000 records behind.* its records or the pod are slow/)
  expect(text).toMatch(/partitionsConsumedConcurrently.*\n.*cooperativeStickyAssignor\({ weights: 'measured' }\)/)
  expect(text).toMatch(/\nNearly all of that is in t-2\. If it has a worker to itself, .*spread its keys/)
  expect(text).not.toContain('gain little')
})

test.each<[string, string, number[], (number | null)[]]>([
  ['a lag of a few seconds', 'little', even(3, 100), [500, 0, 0]],
  ['a lag on all members', 'little', even(3, 100), even(3, 5000)],
  ['a lag beside unknown ones', 'little', even(3, 100), [5000, null, null]],
  ['a lag that the traffic explains', 'weights', oneBusy, [5000, ...even(11, 0)]],
  ['a lag of a quiet member, to which weights would add', 'slow', oneBusy, [0, 5000, ...even(10, 0)]],
  ['a lag beside idle partitions without commits', 'slow', [50, 50, 50, 0, 0, 0], [5000, 0, 0, null, null, null]],
])('%s: %s', (_, finding, t, lags) => {
  expect(sampled({ t }, undefined, {}, 3, lags).finding).toBe(finding)
})

const measuring = { says: { load: { weights: null, isOverloaded: false, partitions: [] } } }

test.each([
  [skewed, []],
  [even(4, 100), []],
  [even(4, 1), []],
  [even(4, 100), [0, 0, 50_000, 0]],
])('a group that measures gets no advice to set weights, with traffic %j and lags %j', async (records, lags) => {
  growing(records, undefined, undefined, { each: measuring, lags })
  const text = await watch()
  expect(text).toMatch(/\nThe group measures its weights.*\n$/)
  expect(text).not.toMatch(/weights: |Weights would/)
  expect(text.includes('the pod are slow')).toBe(lags.length > 0)
})

const reporting = (...shares: number[]) => ({
  says: {
    load: { ...measuring.says.load, partitions: shares.map((share, id) => ({ topic: 't', id, share, grain: 0 })) },
  },
})

test('measured loads are given in shares of a worker, and a partition without a report is estimated', async () => {
  growing(even(4, 100), undefined, undefined, { each: measuring, onlyA: reporting(0.4, 0.2) })
  expect((await watch()).match(/(?<=^ {2}Load +)\d.*worker/gm)).toEqual(['60% of a worker', '60% of a worker'])
})

test.each([
  [50_000, /\n\nt-0 needs more than one worker, so no assignment helps: spread its keys[^\n]*\n$/],
  [5, /\n\nThe group measures its weights[^\n]*\n$/],
])('a partition that has filled its worker is the advice only while it is behind: lag %d', async (lag, advice) => {
  growing(even(4, 100), undefined, undefined, { each: measuring, onlyA: reporting(1, 0.1), lags: [lag] })
  expect(await watch()).toMatch(advice)
})

test('a member that is behind while its handlers are idle gets weights by traffic, and no advice for handlers', async () => {
  growing(skewed, undefined, undefined, { each: measuring, onlyA: reporting(0.01, 0.01), lags: [50_000] })
  const text = await watch()
  expect(text).toMatch(/\na is behind, .* its work cannot be measured/)
  expect(text).toMatch(/in place of weights: 'measured':\n\n {2}weights: { t: { 0: 3 } }\n$/)
  expect(text).not.toMatch(/set none by hand|partitionsConsumedConcurrently/)
})

test('a member that was idle until the last rebalance gave it a busy partition is left to measured weights', async () => {
  const partitions = [2, 3].map(id => ({ topic: 't', id, share: 0.01, grain: 0 }))
  const onlyA = { says: { load: { ...measuring.says.load, partitions } } }
  growing(skewed, undefined, undefined, { each: reporting(0.6, 0.2), onlyA, lags: [50_000] })
  expect(await watch()).not.toContain('cannot be measured')
})

test('at an ordinary rate, a member with idle handlers is not told to measure either', async () => {
  growing(even(4, 100), undefined, undefined, { each: measuring, onlyA: reporting(0.01, 0.01), lags: [50_000] })
  expect(await watch()).toMatch(/cannot be measured.*\n.*the pod are slow.*\n.*\nReplace the pod, or set fixed .*\n$/)
})

test.each<[string, FakeMember, number]>([
  ['keeps up', reporting(0.01, 0.01), 0],
  ['has busy handlers', reporting(0.6, 0.2), 50_000],
  ['has measured nothing yet', reporting(), 50_000],
])('a member that %s is left to measured weights', async (_, onlyA, lag) => {
  growing(skewed, undefined, undefined, { each: measuring, onlyA, lags: [lag] })
  const text = await watch()
  expect(text).toContain('set none by hand')
  expect(text).not.toContain('cannot be measured')
})

test('a group in which only some members measure is told to complete that', async () => {
  growing(skewed, undefined, undefined, { onlyA: measuring })
  expect(await watch()).toMatch(/\nOnly some members measure their load\. Give weights: 'measured' to b\b.*\n$/)
})

test('gives no advice without all ends, or without members', async () => {
  growing([]).listOffsets = refuse(6)
  expect((await inspectJson('--load')).error?.message).toMatch(/topic "t" cannot be read: NOT_LEADER/)
  fakeCluster({ t: 1 }, groupOf({}))
  expect((await inspectJson('--load')).error?.message).toContain('no members')
})

test.each([
  ['--seconds 5', '--seconds needs --load'],
  ['--load --seconds 0', 'seconds from 1 to'],
  ['--load --replay file', '--load cannot be combined with --replay'],
])('refuses %s', async (flags, message) => {
  expect(await run(`inspect ${flags}`)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) })
})
