import { expect, test } from '@jest/globals'
import { presets } from './presets'
import { deployTo } from './scenario'
import { simulate } from './simulate'
import { decode, encode } from './url'

test.each([...presets])('preset $key can be opened by its key, and stored as a custom scenario', preset => {
  expect(decode(`#preset=${preset.key}`).scenario).toBe(preset)
  const position = { scenario: { start: preset.start, steps: preset.steps }, step: 1 }
  expect(decode(encode(position))).toEqual(position)
})

test.each(presets.filter(({ steps }) => steps.some(deployTo)))(
  'preset $key opens on a step at which hand-overs do not look worse',
  preset => {
    const { step } = decode(`#preset=${preset.key}`)
    const sticky = simulate(preset).filter(({ setup }) => setup.strategy === 'cooperative-sticky')
    const moves = sticky.map(({ outcomes }) => outcomes[step]!.moved)
    expect(moves.at(-1)).toBe(Math.min(...moves))
  },
)

const group = (topics: object[], steps: object[]) =>
  `#group=${btoa(JSON.stringify({ start: { topics, consumers: [] }, steps }))}`

test.each([
  ['#preset=nope', 'neither a known preset nor a group'],
  ['#preset=fleet&step=3', 'there is no step 3'],
  ['#preset=fleet&step=1.5', 'there is no step 1.5'],
  ['#group=abc', 'truncated or corrupt'],
  [`#group=${btoa('null')}`, 'truncated or corrupt'],
  [group([{ topic: 't', partitions: -1 }], []), 'truncated or corrupt'],
  [group([], [[{ do: 'fly', consumer: { id: 'a' } }]]), 'truncated or corrupt'],
  [group([], [[{ do: 'leave', consumer: { id: 'a' } }]]), '"a" is not in the group'],
  [group([{ topic: 't', partitions: 1e9 }], []), "1000000000 partitions exceed this page's limit of 400"],
])('rejects %s: %s', (hash, message) => {
  expect(() => decode(hash)).toThrow(message)
})
