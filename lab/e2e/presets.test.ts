/**
 * Opens every built-in scenario (model/presets.ts) in a real browser, and checks at each step that the page shows the assignments
 * that `simulate` computes. Screenshots are saved in build/lab. docs/lab.png is a copy of the screenshot preset-deploy.png.
 */

import { expect } from '@jest/globals'
import { strategies } from '../../src/tools/kafka-sticky'
import { simulate } from '../../src/tools/scenario/simulate'
import { presets } from '../model/presets'
import { browserTest, figuresOn, open, ownersOn, page, screenshot } from './browser'

browserTest.each(presets)('shows every step of preset $key', async preset => {
  await open(`#preset=${preset.key}&step=0`)
  const { groups, outcomes } = simulate(preset, strategies)
  for (const step of groups.keys()) {
    for (const strategy of strategies) {
      const { owners, moved, stopped } = outcomes.get(strategy)![step]!
      const expected = [...owners].flatMap(([topic, list]) => list.map((owner, p) => [`${topic}-${p}`, owner]))
      expect(await ownersOn(strategy)).toEqual(Object.fromEntries(expected))
      expect((await figuresOn(strategy)).slice(0, 2).map(Number)).toEqual([moved, stopped])
    }
    await page.keyboard.press('ArrowRight')
  }
  await screenshot(`preset-${preset.key}`)
})
