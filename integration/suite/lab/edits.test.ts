/** Tests what the page shows for a group of one's own, and that it can be operated, on a desktop and on a phone. */

import { describe, expect, test } from '@jest/globals'
import type { Locator } from 'playwright-core'
import {
  board,
  chip,
  figuresOn,
  isInView,
  open,
  ownersOn,
  page,
  pick,
  pressAt,
  type Screen,
  screens,
  screenshot,
} from './browser'
import { button, click, fill, steps } from './controls'

async function start(screen: Screen, Topics: string, Consumers: number): Promise<void> {
  await open('', { screen })
  await click('start with my own …')
  await fill({ Topics, Consumers: String(Consumers) })
  await click('Start')
}

/** Scrolls the element to the screen's lower edge, as far as the page allows, and returns its centre. */
const atLowerEdge = (element: Locator) =>
  element.evaluate(each => {
    scrollBy(0, each.getBoundingClientRect().bottom - innerHeight + 2)
    const { x, y, width, height } = each.getBoundingClientRect()
    return [x + width / 2, y + height / 2] as const
  })

describe.each(screens)('on a %s', screen => {
  const show = (name: string) => (screen === 'phone' ? click(name) : undefined)
  const scoresOf = (name: string) =>
    page
      .locator('tr', { has: page.locator('th', { hasText: new RegExp(`^${name} `) }) })
      .locator('.score')
      .allTextContents()

  test('in both rounds, a reason names the event and the consumer in whose row it is', async () => {
    await start(screen, 'a=5 b=2 c=4', 3)
    await click('+ 1')
    for (const round of ['1 · revoke', '2 · assign']) {
      await click(round)
      const moving = await ownersOn('cooperative-sticky', '.moved, .coming')
      expect(Object.keys(moving)).toContain('a-4')
      for (const [name, owner] of Object.entries(moving))
        expect(await pick(chip('cooperative-sticky', name))).toMatch(
          new RegExp(`^${name}: \\S+ → ${owner}, c1 joined: `),
        )
    }
    await screenshot(`second-round-${screen}`)
  })

  test('a move that only evens out topics is not called the least, and is remarked on', async () => {
    await start(screen, 'a=4 b=4 c=6', 5)
    await click('+ 1')
    expect(await page.locator('.scores').textContent()).toContain('evenTopics: false saves them')
    expect([(await scoresOf('kafka-sticky'))[0], (await scoresOf('sticky'))[0]]).toEqual(['2', '31 for even topics'])
    expect(await board('sticky').locator('details').textContent()).toMatch(/evenly.*Then as few moves.*evens out/s)
    await screenshot(`even-topics-${screen}`)
  })

  test('the partitions of a new topic are neither moved nor stopped', async () => {
    await start(screen, 'a=4', 2)
    await click('+ topic')
    await fill({ Name: 'b' })
    await click('Add')
    expect([await figuresOn('cooperative-sticky'), await figuresOn('sticky')]).toEqual([
      ['0', '0', '5'],
      ['0', '4', '5'],
    ])
    expect(await ownersOn('cooperative-sticky', '.moved')).toEqual({})
    expect(await pick(chip('cooperative-sticky', 'b-0'))).toContain('which is no move')
  })

  test('the crash of the only consumer stops all partitions, for no stated time', async () => {
    await start(screen, 'a=4', 1)
    await page.locator('[data-key^=consumer-]').click()
    await click('Crash')
    for (const name of ['kafkajs', 'sticky', 'cooperative-sticky'])
      expect(await scoresOf(name)).toEqual(['0', '4until assigned'])
  })

  test('kafkajs deals out the topics in their order, and the page says what it leaves unread', async () => {
    await start(screen, 'orders=1 audit=1', 2)
    const owners = await ownersOn('kafkajs')
    expect(owners['orders-0']! < owners['audit-0']!).toBe(true)
    await open('#preset=own-topics', { screen })
    await show('kafkajs')
    expect((await scoresOf('kafkajs'))[0]).toContain('some unread')
    expect(await pick(chip('kafkajs', 't2-0'))).toMatch(/→ nobody, .* do not subscribe/)
    await screenshot(`unread-${screen}`)
  })

  test.each(['start with my own …', '+ topic', '+ consumers …', 'orders × 72', '180-v2'])(
    'the form of %s opens in view from the screen’s lower edge',
    async name => {
      await open('#preset=deploy', { screen })
      await pressAt(...(await atLowerEdge(button(name))))
      expect(await isInView(page.locator('form'))).toBe(true)
    },
  )

  test('"start with my own" shows its form, and then the new group from the top', async () => {
    await open('', { screen })
    await page.setViewportSize({ ...page.viewportSize()!, height: 650 })
    await pressAt(...(await atLowerEdge(button('start with my own …'))))
    expect(await isInView(page.locator('form'))).toBe(true)
    await click('Start')
    expect(await isInView(page.locator('h1'))).toBe(true)
    expect(await isInView(board('cooperative-sticky').locator('.row').first())).toBe(true)
  })

  test.each(['', '#preset=one-crashes', '#preset=there-and-back&step=0'])(
    'in "%s", pressing at the place of "+ 1" again and again adds consumers',
    async hash => {
      await open(hash, { screen })
      const place = await atLowerEdge(button('+ 1'))
      for (let i = 0; i < 6; i++) await pressAt(...place)
      expect((await steps()).slice(-6)).toEqual(Array(6).fill(expect.stringMatching(/^\S+ joins$/)))
    },
  )

  test('the end of an animated rebalance does not move "+ 1" either', async () => {
    await open('#preset=one-crashes', { screen, reducedMotion: 'no-preference' })
    const place = await atLowerEdge(button('+ 1'))
    for (let i = 0; i < 3; i++) {
      await pressAt(...place)
      await page.locator('.coming').first().waitFor({ state: 'detached' })
    }
    expect(await steps()).toHaveLength(4)
  })

  test('nothing covers a button at the screen’s lower edge', async () => {
    await open('#preset=fleet', { screen })
    const covered = await page.locator('button:visible').evaluateAll(all =>
      all.flatMap(each => {
        scrollBy(0, each.getBoundingClientRect().bottom - innerHeight + 20)
        const { x, y, width, height } = each.getBoundingClientRect()
        return each.contains(document.elementFromPoint(x + width / 2, y + height / 2)) ? [] : each.textContent
      }),
    )
    expect(covered).toEqual([])
  })

  test.each(['light', 'dark'] as const)('the letters of all chips have a contrast of 4.5 in %s', async colorScheme => {
    await start(screen, 'a=4 b=4 c=4 d=4 e=4 f=4 g=4 h=4', 4)
    await page.emulateMedia({ colorScheme })
    await page.locator('[data-key^=consumer-]').first().click()
    await click('Crash')
    const contrasts = await page.locator('.chip:visible span').evaluateAll(all => {
      const canvas = document.createElement('canvas').getContext('2d', { willReadFrequently: true })!
      const luminance = (color: string, opacity: string) => {
        Object.assign(canvas, { fillStyle: color, globalAlpha: Number(opacity) }).fillRect(0, 0, 1, 1)
        const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map(c => ((c / 255 + 0.055) / 1.055) ** 2.4)
        return 0.2126 * r! + 0.7152 * g! + 0.0722 * b! + 0.05
      }
      return all.map(letter => {
        const back = luminance(getComputedStyle(letter.parentElement!).backgroundColor, '1')
        const front = luminance(getComputedStyle(letter).color, getComputedStyle(letter).opacity)
        return Math.max(back / front, front / back)
      })
    })
    expect(contrasts.length).toBeGreaterThanOrEqual(32)
    expect(Math.min(...contrasts)).toBeGreaterThanOrEqual(4.5)
  })
})

test.each(['', '#preset=idle'])('on a phone, each chip and button of "%s" is 44 pixels wide and high', async hash => {
  await open(hash, { screen: 'phone' })
  await click('+ consumers …')
  const small = await page
    .locator('button:visible')
    .evaluateAll((all: HTMLElement[]) =>
      all.flatMap(each => (Math.min(each.offsetWidth, each.offsetHeight) < 44 ? each.textContent : [])),
    )
  expect(small).toEqual([])
})
