import { createHash } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { compareStrategies } from '../../src/tools/compare/comparison'
import { type Strategy, strategies } from '../../src/tools/kafka-sticky'
import { simulate } from '../../src/tools/scenario/simulate'
import { presets } from './presets'

const presetOf = (key: string) => presets.find(preset => preset.key === key)!
const hash = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 8)

test.each<[string, Strategy, object]>([
  ['there-and-back', 'sticky', { counts: [4, 4, 4], moved: 4 }],
  ['idle', 'range', { counts: [3, 3, 3, 0, 0, 0, 0, 0, 0, 0] }],
  ['own-topics', 'roundrobin', { counts: [3, 3, 2, 0] }],
  ['own-topics', 'sticky', { counts: [2, 2, 2, 2] }],
])('%s with %s ends as its description says', (key, strategy, result) => {
  expect(compareStrategies(simulate(presetOf(key), [strategy])).steps.at(-1)!.results).toMatchObject([result])
})

test.each(['deploy', 'one-crashes', 'fleet', 'there-and-back'])(
  'preset %s moves about as many partitions as with random ids',
  key => {
    const withRandomIds = Array.from({ length: 60 }, (_, i) =>
      JSON.parse(JSON.stringify(presetOf(key)), (field, value) => (field === 'id' ? hash(`${i} ${value}`) : value)),
    )
    const [shown, ...others] = [presetOf(key), ...withRandomIds].map(each =>
      compareStrategies(simulate(each, strategies)),
    )
    for (const [s, { moved }] of shown!.totals.entries()) {
      const average = others.reduce((sum, { totals }) => sum + totals[s]!.moved, 0) / others.length
      expect(Math.abs(moved - average)).toBeLessThan(0.2 * average)
    }
  },
)
