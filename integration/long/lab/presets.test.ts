/**
 * Opens every built-in scenario (model/presets.ts) in a real browser, and checks at each step that the page shows the
 * assignments that `simulate` computes. Screenshots are saved in build/lab. docs/lab.png is a copy of readme.png.
 */

import { expect, test } from '@jest/globals'
import { presets } from '../../../lab/model/presets'
import { simulate } from '../../../lab/model/simulate'
import { figuresOn, open, ownersOn, page, screenshot } from '../../suite/lab/browser'

test.each(presets)('shows every step of preset $key', async preset => {
  await open(`#preset=${preset.key}&step=0`)
  const runs = simulate(preset).filter(({ refusal }) => !refusal)
  for (let step = 0; step <= preset.steps.length; step++) {
    for (const { setup, outcomes } of runs) {
      const { owners, moved, stopped } = outcomes[step]!
      expect(await ownersOn(setup.name)).toEqual(Object.fromEntries(owners))
      expect((await figuresOn(setup.name)).slice(0, 2).map(Number)).toEqual([moved, stopped])
    }
    await page.keyboard.press('ArrowRight')
  }
  await screenshot(`preset-${preset.key}`)
})

// The README's table has measured figures for 72 partitions. A picture of another group cannot contradict them.
test('takes the picture of docs/cli.md', async () => {
  await open('#preset=one-crashes')
  await page.setViewportSize({ width: 1280, height: 720 })
  const boards = await page.locator('.boards').boundingBox()
  await screenshot('readme', { x: 0, y: 0, width: 1280, height: boards!.y + boards!.height })
})
