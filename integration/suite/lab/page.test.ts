/** Tests the page that compares strategies in a real browser: mouse, keyboard, screen sizes and shared URLs. */

import { expect, test } from '@jest/globals'
import releasedUrls from '../../../lab/model/released-urls.json'
import { podId } from '../../../src/tools/scenario/scenario'
import { planFromJson } from '../../../src/tools/testing/plan-from-json'
import { board, figuresOn, open, ownersOn, page, screenshot } from './browser'
import { button, click, field, fill, note, press, steps } from './controls'

const menu = () => page.locator('select[aria-label=Scenario]')
const untilAt = (hasText: string | RegExp) => page.locator('.player h2', { hasText }).waitFor()

test('the page compares a whole deploy, and its steps show who waits, warms up and leaves', async () => {
  await open('#preset=deploy')
  await page.getByText('least possible: 72').waitFor()
  const totals = (name: string) => page.locator('tr', { hasText: name }).locator('b').allTextContents()
  expect(await totals('default round robin')).toEqual(['316', '360', '12'])
  expect(await totals('hand-over')).toEqual(['72', '72', '9'])
  await page.setViewportSize({ width: 1280, height: 650 })
  const legend = await page.getByText('just moved').boundingBox()
  expect(legend!.y + legend!.height).toBeLessThan(650)
  const handOver = await board('hand-over').locator('.figures').boundingBox()
  expect(handOver!.y + handOver!.height).toBeLessThan(650)
  await screenshot('first-view')
  await page.setViewportSize({ width: 1440, height: 1000 })
  await page.locator('.step').nth(2).click()
  await click('1 · warm up')
  const states = await board('hand-over').locator('.count').allTextContents()
  expect(states.slice(6).sort()).toEqual(['leaves · 9', 'leaves · 9', 'waits', 'waits', 'warms up', 'warms up'])
})

test('the scores compare all strategies with one figure, also if their own minima differ', async () => {
  await open('#preset=deploy')
  await click('+ 1')
  await page.getByText('21 too many').first().waitFor()
  expect(await page.locator('.scores thead').textContent()).toContain('least possible: 64')
  const scores = await page.locator('tr > td:first-of-type .score').allInnerTexts()
  expect(scores.pop()).toMatch(/^54\s*unfinished/)
  const unmarked = scores.map(text =>
    text
      .match(/\d+/g)!
      .map(Number)
      .reduce((rest, mark) => rest - mark),
  )
  expect(unmarked).toEqual(Array(5).fill(64))
  await screenshot('different-minima')
})

test('buttons and keys go to other steps, and update the URL', async () => {
  await open('#preset=there-and-back')
  await click('Step 2: c3 joins', 'Step back')
  await untilAt('Step 1 of 2 c3 leaves')
  expect(page.url()).toContain('#preset=there-and-back&step=1')
  expect(await page.locator('.visually-hidden').textContent()).toContain('2 consumers')
  await press('Home')
  await press('ArrowLeft')
  expect(await button('Step back').isDisabled()).toBe(true)
  await press('End')
  expect(await button('Step forward').isDisabled()).toBe(true)
})

test('playback can be paused, and ends at the last step', async () => {
  await open('#preset=deploy&step=5')
  await click('Play')
  await untilAt(/Step [1-4] of 5/)
  await click('Pause')
  await button('Play').waitFor()
  await menu().selectOption('there-and-back')
  await page.locator('h1').click()
  await press('Space')
  await button('Pause').waitFor()
  await untilAt('Step 2 of 2')
  await button('Play').waitFor()
})

test('an edit drops later steps, and Back restores them', async () => {
  await open('#preset=fleet&step=1')
  await click('pod-3', 'Crash')
  expect(await note()).toContain('1 of the steps had to be dropped')
  expect(await menu().inputValue()).toBe('')
  await page.goBack()
  await untilAt('Step 1 of 2 pod-6 and pod-5 join')
  await page.goForward()
  await untilAt('Step 2 of 2 pod-3 crashes')
})

test('every kind of edit becomes a step and is stored in the URL, without treating names as HTML', async () => {
  await open('#preset=one-crashes&step=0')
  await click('+ 1', 'api-4', 'Crash', '+ 1', 'Remove', 'api-1')
  for (const label of ['every topic', 'payments']) await field(label).uncheck()
  await click('Apply', 'A orders × 6')
  await fill({ Partitions: '8' })
  await click('Apply', '+ topic')
  await fill({ Name: '<b>ö</b>', Partitions: '3' })
  await click('Add', 'B payments × 6', 'Delete', '+ consumers …')
  await fill({ Name: 'spare-1', 'How many': '2' })
  await click('Add')
  await page.reload()
  expect(await steps()).toEqual([
    ...['joins', 'crashes', 'joins', 'leaves'].map(verb => `api-4 ${verb}`),
    'api-1 subscribes to orders',
    'topic orders has 8 partitions',
    'topic <b>ö</b> has 3 partitions',
    'topic payments is deleted',
    'spare-1 and spare-2 join',
  ])
  await button('B <b>ö</b> × 3').waitFor()
  expect(await figuresOn('sticky')).toContain('2–3')
})

test.each(releasedUrls)('draws a released URL with the steps $steps', async ({ hash, steps: titles }) => {
  await open(hash)
  expect(await steps()).toEqual(titles)
  await untilAt(`Step ${hash.at(-1)} of`)
  expect(Object.keys(await ownersOn('sticky')).length).toBeGreaterThan(0)
})

test('an invalid URL and impossible edits are rejected with a reason', async () => {
  await open('#group=abc')
  expect(await note()).toContain('The URL is invalid: it is truncated')
  await click('Dismiss')
  await press('End')
  await click('+ consumers …')
  expect(await page.locator('[role=alert]').count()).toBe(0)
  await fill({ Name: podId(0, 2) })
  await click('Add', '+ topic')
  expect(await note()).toContain('is already in the group')
  await fill({ Name: 'large', Partitions: '399' })
  await click('Add')
  expect(await note()).toContain('423 partitions exceed')
  expect(await steps()).toHaveLength(5)
})

test('a group of one’s own can be deployed, and given racks', async () => {
  await open('#preset=worked-trace')
  await click('start with my own …')
  await fill({ Topics: 'orders=6, audit=3', Consumers: '3' })
  await click('Start', 'deploy')
  expect(await steps()).toHaveLength(6)
  await page.getByText('least possible: 9').waitFor()
  await click('B audit × 3')
  await fill({ 'Broker racks': 'r1 r2' })
  await click('Apply', '+ consumers …')
  await fill({ Rack: 'r1' })
  await click('Add')
  await page.getByText('kafka-sticky is not modelled for racks').waitFor()
  expect(await figuresOn('sticky')).toHaveLength(4)
})

test('shows both rounds of a rebalance, and why each partition moved', async () => {
  await open('#preset=worked-trace')
  expect(await ownersOn('sticky', '.moved')).toEqual({ 't-0': 'Z', 't-1': 'Z', 't-2': 'Y', 't-6': 'Z' })
  expect(await figuresOn('cooperative-sticky')).toEqual(['4', '4', '3'])
  await click('1 · revoke')
  expect(await ownersOn('cooperative-sticky', '.coming')).toEqual({ 't-6': 'Z' })
  await board('sticky').getByText('Why').click()
  expect((await board('sticky').locator('pre').textContent())?.match(/^t-\d/gm)).toHaveLength(4)
  await board('sticky').getByTitle('t-6: X → Z, W crashed, Z joined: X owned 4, target 3').waitFor()
})

test('copies a link and the plan request of the round shown; without a clipboard it opens a tab', async () => {
  await open('#preset=worked-trace')
  const clipboard = () => page.evaluate(() => navigator.clipboard.readText())
  await click('Copy link', '1 · revoke')
  expect(await clipboard()).toMatch(/^file:.*index\.html#preset=worked-trace&step=1$/)
  await button('Copy request').last().click()
  expect(planFromJson(await clipboard()).withheld).toEqual({ Z: { t: [6] } })
  await press('Home')
  expect(await button('Copy request').first().isDisabled()).toBe(true)
  await page.evaluate(() => void Object.defineProperty(navigator, 'clipboard', { value: undefined }))
  const [tab] = await Promise.all([page.waitForEvent('popup'), click('Copy link')])
  expect(await tab.locator('pre').textContent()).toContain('#preset=worked-trace')
  await tab.close()
})

test.each([
  ['no-preference', { animatedBoards: 5, waiting: 18 }],
  ['reduce', { animatedBoards: 0, waiting: 0 }],
] as const)('with prefers-reduced-motion: %s, a step begins with %j', async (reducedMotion, expected) => {
  await open('#preset=fleet&step=0', { reducedMotion })
  // The click and the check run in one script inside the browser. With separate calls from a slow test process, the
  // animation could be over before the check.
  const seen = await button('Step forward').evaluate((forward: HTMLElement) => {
    forward.click()
    const moves = document.getAnimations().filter(animation => !(animation instanceof CSSTransition))
    const boards = new Set(moves.map(({ effect }) => (effect as KeyframeEffect).target!.closest('.board')))
    return { animatedBoards: boards.size, waiting: document.querySelectorAll('.coming').length }
  })
  expect(seen).toEqual(expected)
  await page.locator('.coming').first().waitFor({ state: 'detached' })
})

test('follows the dark colour scheme, and gives every control an accessible name', async () => {
  await open('#preset=fleet&step=1', { colorScheme: 'dark' })
  await click('1 · revoke', '+ consumers …')
  const background = await page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor)
  expect(Number(/\d+/.exec(background))).toBeLessThan(40)
  expect(await page.locator('body').ariaSnapshot()).not.toMatch(/- (button|textbox|checkbox|combobox|spinbutton)(?! ")/)
  await screenshot('dark')
})

test.each([360, 768, 1280])('fits a screen %i pixels wide, with one board at a time on a phone', async width => {
  await open('#preset=there-and-back', { screen: 'phone' })
  await page.setViewportSize({ width, height: 844 })
  if (width < 768) await click('range')
  expect(await page.locator('.board:visible').count()).toBe(width < 768 ? 1 : 5)
  const box = await board('range').boundingBox()
  expect(box!.y + box!.height).toBeLessThanOrEqual(844)
  await menu().selectOption('deploy')
  await untilAt(/Step 3 of 5/)
  await click('Step back', podId(0, 2))
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(width)
  await screenshot(`width-${width}`)
})
