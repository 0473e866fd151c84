/** Tests that the page that compares strategies explains its moves and its figures, on a desktop and on a phone. */

import { describe, expect, test } from '@jest/globals'
import { encode } from '../../../lab/model/url'
import { parseTopics } from '../../../lab/model/wording'
import type { Weights } from '../../../src/planner/types'
import { board, chip, figuresOn, isInView, open, overflow, page, pick, screens, screenshot } from './browser'
import { click, field, press } from './controls'

/** The URL of a group with weights, whose three consumers own these partitions. */
function weighted(topics: string, weights: Weights, ...shares: string[]): string {
  const consumers = [0, 1, 2].map(i => ({ id: `c${i + 1}`, owned: shares[i]?.split(' ') }))
  const start = { topics: parseTopics(topics), consumers, options: { weights } }
  return encode({ scenario: { start, steps: [] }, step: 0 })
}

describe.each(screens)('on a %s', screen => {
  const tooltip = () => page.locator('[role=tooltip]')
  const show = (name: string) => (screen === 'phone' ? click(name) : undefined)
  const rowOf = (name: string) => page.locator('tr', { has: page.locator('th', { hasText: new RegExp(`^${name} `) }) })

  test('a click or a tap on a partition says why it moved, on every board', async () => {
    await open('#preset=one-crashes', { screen })
    for (const name of ['kafkajs', 'range', 'kafka-sticky', 'sticky', 'cooperative-sticky']) {
      await show(name)
      expect(await pick(chip(name, 'orders-5'))).toMatch(/^orders-5: api-3 → api-\d, api-3 has crashed$/)
      expect(await board(name).textContent()).not.toContain('nobody')
    }
    await screenshot(`reason-${screen}`)
    await show('kafkajs')
    expect(await pick(chip('kafkajs', 'orders-3'))).toContain(
      'api-1 → api-2, api-3 crashed: kafkajs deals all partitions',
    )
    await show('range')
    expect(await pick(chip('range', 'payments-2'))).toContain(
      'api-2 → api-1, api-3 crashed: range splits the topic anew',
    )
    expect(await pick(chip('range', 'payments-0'))).toBe('payments-0: stays with api-1')
    await page.locator('h1').click()
    await tooltip().waitFor({ state: 'detached' })
  })

  test('Tab stops once on a board, and arrow keys reach each partition without changing the step', async () => {
    await open('#preset=worked-trace', { screen })
    await board('cooperative-sticky').getByText('2 · assign').focus()
    await press('Tab')
    expect(await tooltip().textContent()).toBe('t-2: W → Y, W has crashed')
    await press('Home')
    const read = []
    for (let i = 0; i < 9; i++) {
      read.push(await tooltip().textContent())
      expect(await isInView(tooltip())).toBe(true)
      await press('ArrowRight')
    }
    expect(new Set(read).size).toBe(9)
    expect(read).toContain('t-6: X → Z, W crashed, Z joined: X owned 4, target 3')
    expect(await page.locator('.player h2').textContent()).toContain('Step 1 of 1')
    await press('Escape')
    await tooltip().waitFor({ state: 'detached' })
    await press('Tab')
    expect(await page.locator(':focus').textContent()).toBe('Why')
  })

  test('the focus follows a partition that moves', async () => {
    await open('#preset=worked-trace', { screen })
    await chip('cooperative-sticky', 't-6').focus()
    await page.evaluate(() => location.assign('#preset=worked-trace&step=0'))
    await tooltip().getByText('t-6: stays with X').waitFor()
  })

  test('a deploy names the pod that stops, and the last row’s reason is not hidden', async () => {
    await open('#preset=deploy', { screen })
    const text = await pick(board('hand-over').locator('.moved').last())
    expect(text).toMatch(/^orders-\d+: (\S+-v1) → \S+-v2, \1 is stopped by the deploy, and hands over$/)
    await screenshot(`reason-deploy-${screen}`)
  })

  const movesOf = (name: string) => rowOf(name).locator('.score').first().textContent()

  const explanations = () => page.locator('.scores p').allTextContents()
  const loadOf = (name: string) => rowOf(name).locator('.load').textContent()

  test('all marks have one yardstick, and the move that racks cost has that one cause', async () => {
    await open('#preset=racks', { screen })
    expect(await Promise.all(['kafkajs', 'range', 'sticky'].map(movesOf))).toEqual([
      '149 too many',
      '5',
      '61 for racks',
    ])
    expect(await page.locator('.scores thead').textContent()).toContain('fewest here: 5')
    expect(await explanations()).toEqual([expect.stringMatching(/^With sticky and coop.* whose rack has a replica/)])
    expect(await pick(chip('cooperative-sticky', 'orders-7'))).toContain('no replica in the rack of c4')
    await screenshot(`racks-${screen}`)
  })

  test('moves are said to balance the loads only against a strategy whose load in the table is higher', async () => {
    const weights = { orders: { 0: 20, 1: 8, default: 2 } }
    await open(weighted('orders=6', weights, 'orders-0', 'orders-1 orders-2', 'orders-3 orders-4 orders-5'), { screen })
    await click('+ 1')
    expect(await Promise.all(['kafka-sticky', 'sticky'].map(movesOf))).toEqual(['1', '2'])
    expect(await loadOf('sticky')).toBe(await loadOf('kafka-sticky'))
    expect(await explanations()).toEqual([
      expect.stringMatching(/than with kafka-sticky, to even out the lighter consumers.* no lower/),
    ])
    await screenshot(`equal-loads-${screen}`)

    await open(weighted('orders=6', weights), { screen })
    await click('+ 1')
    expect(await page.locator('.load b').allTextContents()).toEqual(['22', '28', '22', '20', '20'])
    expect(await explanations()).toEqual([expect.stringMatching(/range and kafka-sticky, to balance the loads/)])
  })

  test('where sticky and cooperative-sticky move different numbers of partitions, the page says why', async () => {
    await open(weighted('orders=8 audit=3', { orders: { 0: 10 } }), { screen })
    await click('+ 1')
    expect(await Promise.all(['sticky', 'cooperative-sticky'].map(movesOf))).toEqual(['4', '3'])
    expect(await board('cooperative-sticky').textContent()).not.toContain('same plan')
    expect(await explanations()).toContainEqual(
      expect.stringMatching(/^In step 1, sticky moves 4 partitions and cooperative-sticky 3\. .*weights.*second round/),
    )
    await screenshot(`two-rounds-${screen}`)
  })

  test('a strategy that leaves partitions unread gets no score for its load', async () => {
    await open(weighted('orders=8 audit=3', { orders: { 0: 10 } }), { screen })
    await click('c1')
    for (const label of ['every topic', 'orders']) await field(label).uncheck()
    await click('Apply')
    expect(await Promise.all(['kafkajs', 'sticky'].map(loadOf))).toEqual(['– some unread', '10 1.5 × mean'])
    expect((await figuresOn('kafkajs')).at(-1)).toBe('–')
    expect(await overflow()).toBe(0)
    await screenshot(`unread-${screen}`)

    await open('#preset=own-topics', { screen })
    expect(await rowOf('kafkajs').locator('td').last().textContent()).toBe('– some unread')
  })

  test('in the first example, no strategy moves less than the package, and hand-overs move each partition once', async () => {
    await open('', { screen })
    const moves = async (name: string) => Number(await rowOf(name).locator('b').first().textContent())
    for (const rival of ['kafkajs', 'range', 'kafka-sticky'])
      expect(await moves(rival)).toBeGreaterThanOrEqual(await moves('sticky'))
    expect(await page.locator('.best').textContent()).toMatch(/^hand-over \D*24\s*24for up to 1 s/)
    await screenshot(`first-example-${screen}`)
  })

  test('where the package moves more than another strategy, the page says why', async () => {
    await open('#preset=deploy', { screen })
    expect(await page.locator('.scores p').textContent()).toMatch(
      /^With sticky and cooperative-sticky, more partitions move than with kafka-sticky, .* equally good plans/,
    )
    await screenshot(`more-moves-${screen}`)
  })

  test('a figure below the least possible is explained, and not marked as the best', async () => {
    await open('#preset=idle', { screen })
    expect(await rowOf('range').locator('.score').first().textContent()).toMatch(/^6but uneven/)
    expect(await page.locator('.scores').textContent()).toMatch(/least possible: 8.*With range, fewer .* because/s)
    await screenshot(`uneven-${screen}`)

    await open('#preset=deploy', { screen })
    expect(await page.locator('.scores').textContent()).not.toContain('because')
    await click('deploy')
    expect(await rowOf('hand-over').locator('.score').first().textContent()).toMatch(/^90unfinished/)
    expect(await page.locator('.scores').textContent()).toMatch(/least possible: 126.*With hand-over, .* cut short/s)
    expect(await page.locator('.best').textContent()).not.toContain('hand-over')
  })
})
