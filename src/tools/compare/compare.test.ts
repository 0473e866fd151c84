import { expect, test } from '@jest/globals'
import { run } from '../testing/run'
import type { Comparison } from './comparison'

const compare = async (flags: string, stdin = ''): Promise<Comparison> =>
  JSON.parse((await run(`compare ${flags} --format json`, stdin)).stdout)

const measured: { strategy: string; topics: object; shares: object[]; joins: number[]; ids?: string[] }[] =
  require('../../../test/cases/kafka-4.3.1-share-sets.json').scenarios

test.each(measured)('$strategy with $joins consumers of $topics assigns as measured on Kafka 4.3.1', async row => {
  const topics = Object.entries(row.topics).map(entry => entry.join('='))
  const strategy = row.strategy.includes('sticky') ? 'kafka-sticky' : row.strategy
  const ids = row.ids ? ` --ids ${row.ids}` : ''
  const { steps } = await compare(`--topics ${topics} --consumers ${row.joins} --strategies ${strategy}${ids}`)
  const sorted = (shares: object[]) => shares.map(share => JSON.stringify(Object.entries(share).sort())).sort()
  expect(sorted(Object.values(steps.at(-1)!.results[0]!.assignment))).toEqual(sorted(row.shares))
})

test('sums the moved and stopped partitions of all steps; the last consumers to join leave first', async () => {
  const { steps, totals } = await compare('--topics 3 --partitions 24 --consumers 6,8,2')
  expect(steps.slice(1).map(({ what }) => what)).toEqual(['c7 and c8 join', 'c3, c4 … c8 (6) leave'])
  expect(steps[1]!.results[0]).toMatchObject({ strategy: 'range', moved: 54, minimum: 18 })
  expect(totals).toContainEqual({ strategy: 'sticky', moved: 72, minimum: 72, stopped: 144 })
  expect(totals).toContainEqual({ strategy: 'cooperative-sticky', moved: 72, minimum: 72, stopped: 72 })
})

test('reports the minimum for a balanced plan even if range leaves consumers idle', async () => {
  const { steps } = await compare('--topics a=1,b=1,c=1 --consumers 1,3')
  expect(steps[1]!.results[0]).toMatchObject({ counts: [3, 0, 0], moved: 0, minimum: 2, idle: ['c2', 'c3'] })
})

test('accepts names like __proto__ and constructor', async () => {
  const json =
    '{"topics":{"__proto__":2,"10":1},"consumers":["__proto__","constructor"],"steps":[{"crash":"__proto__"}]}'
  const { steps } = await compare('--scenario -', json)
  expect(JSON.stringify(steps[0]!.results[0]!.assignment)).toContain('"__proto__":{"')
  for (const { counts } of steps[1]!.results) expect(counts).toEqual([3])
})

test('prints aligned text, or Markdown with escaped names', async () => {
  const command = 'compare --topics t=3 --consumers 1,2 --strategies range,cooperative-sticky --ids a|b'
  expect((await run(command)).stdout).toContain(`Step 1: c2 joins; 2 consumers, 3 partitions

  strategy            shares  idle  moved  minimum  stopped
  range               2/1     0     1      1        3
  cooperative-sticky  2/1     0     1      1        1

  consumer  range  cooperative-sticky
  a|b       t 0-1  t 0-1
  c2        t 2    t 2

Total

  strategy            moved  minimum  stopped
  range               1      1        3
`)
  expect((await run(`${command} --format markdown`)).stdout).toContain('| --- | --- | --- |\n| a\\|b | t 0-2 | t 0-2 |')
})

test.each([
  ['--topics 11 --partitions 999999 --consumers 2', 'topics: expected at most 10000000 partitions'],
  ['--scenario none', 'scenario: cannot be read: ENOENT'],
  ['--scenario LICENSE', 'scenario: expected JSON'],
])('rejects %s in one line, with exit status 2', async (flags, message) => {
  const stderr = expect.stringMatching(`^compare: ${message}.*\n$`)
  expect(await run(`compare ${flags}`)).toEqual({ status: 2, stdout: '', stderr })
})
