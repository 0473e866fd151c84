import { createHash } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { deployTo } from '../../src/tools/scenario/scenario'
import { presets } from './presets'
import releasedUrls from './released-urls.json'
import { simulate } from './simulate'
import { decode, encode } from './url'
import { describeStep } from './wording'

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

// Users have bookmarked these. The first release's page wrote them, and together they have every field and every verb.
test.each(releasedUrls)('a released URL opens whole: $steps', ({ hash, steps }) => {
  const stored = new URLSearchParams(hash.slice(1))
  const { scenario, step } = decode(hash)
  expect(scenario).toEqual(JSON.parse(Buffer.from(stored.get('group')!, 'base64').toString()))
  expect([String(step), scenario.steps.map(each => describeStep(each))]).toEqual([stored.get('step'), steps])
})

// A preset's URL holds only its key and a step, so a changed scenario needs a new key.
test.each([
  ['small-deploy', '21f212ff'],
  ['deploy', '552775a1'],
  ['deploy-surge', '53fc451d'],
  ['deploy-no-surge', '0f2dd10a'],
  ['one-crashes', '0565f811'],
  ['fleet', '34b07040'],
  ['there-and-back', 'ed729e7e'],
  ['worked-trace', 'a02cb8de'],
  ['idle', 'e78120da'],
  ['own-topics', 'b7981c14'],
  ['racks', '7f7a6710'],
])('#preset=%s opens the scenario that it was released with', (key, digest) => {
  const { start, steps } = decode(`#preset=${key}&step=1`).scenario
  expect(
    createHash('sha256')
      .update(JSON.stringify([start, steps]))
      .digest('hex')
      .slice(0, 8),
  ).toBe(digest)
})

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
