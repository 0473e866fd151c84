/**
 * Helpers for tests that drive the lab's pages in a real Chromium. Importing this file also registers an `afterEach`
 * hook, which fails a test if its page logged an error or warning, or requested a URL outside the page's own address.
 */

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, afterEach, expect, jest } from '@jest/globals'
import { type Browser, chromium, type Locator, type Page } from 'playwright-core'
import { findingOf } from '../../../test/support/tools'

const root = join(__dirname, '../../..')
const executablePath = findingOf('Chromium').location ?? ''

/** The browser tab that the last call of `open` used. */
export let page: Page
let browser: Browser | undefined
let address = ''
const errors: string[] = []
/** The tests share one tab for the desktop and one for phones, because a new tab costs more than most tests. */
const tabs = new Map<Screen, Page>()

const viewports = { desktop: { width: 1440, height: 1000 }, phone: { width: 360, height: 740 } }
export type Screen = keyof typeof viewports
export const screens = Object.keys(viewports) as Screen[]

jest.setTimeout(300_000)
afterEach(() => expect(errors.splice(0)).toEqual([]))
afterAll(async () => browser?.close())

async function newTab(screen: Screen): Promise<Page> {
  browser ??= await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] })
  const permissions = ['clipboard-read', 'clipboard-write']
  const isMobile = screen === 'phone'
  const tab = await browser.newPage({ isMobile, hasTouch: isMobile, permissions })
  tab.on('console', message => ['error', 'warning'].includes(message.type()) && errors.push(message.text()))
  tab.on('pageerror', error => errors.push(String(error.stack)))
  tab.on('request', request => request.url().startsWith(address) || errors.push(request.url()))
  tabs.set(screen, tab)
  return tab
}

type Options = Parameters<Page['emulateMedia']>[0] & { screen?: Screen }

/** Goes to `url`. An empty URL, or a fragment such as `#preset=fleet`, stands for lab/dist/index.html on disk. */
export async function open(url: string, { screen = 'desktop', ...media }: Options = {}): Promise<void> {
  const { href } = new URL(url, pathToFileURL(join(root, 'lab/dist/index.html')))
  address = href.split('#')[0]!
  page = tabs.get(screen) ?? (await newTab(screen))
  await page.setViewportSize(viewports[screen])
  await page.emulateMedia({ reducedMotion: 'reduce', colorScheme: 'light', ...media })
  // If only the fragment changed, the page would not be loaded again, and would keep the animations of the last test.
  await page.goto('about:blank')
  await page.goto(href)
}

export const screenshot = (name: string, clip?: Record<'x' | 'y' | 'width' | 'height', number>) =>
  page.screenshot({ path: join(root, `build/lab/${name}.png`), fullPage: true, ...(clip && { clip }) })

/** Finds a board (the card showing one assignment) by its label: a strategy's name, or `Members` on the live page. */
export const board = (name: string) => page.locator(`[aria-label="${name}"]`)

export const chip = (name: string, partition: string) => board(name).locator(`.chip[title^="${partition}:"]`)

/** Whether all of the element is on the screen. */
export const isInView = (element: Locator): Promise<boolean> =>
  element.evaluate(each => {
    const { top, bottom, left, right } = each.getBoundingClientRect()
    return top >= 0 && left >= 0 && bottom <= innerHeight + 1 && right <= innerWidth
  })

/** Taps the screen of a phone, or clicks. Unlike a locator's `click`, this neither scrolls nor follows an element. */
export const pressAt = (x: number, y: number) =>
  page === tabs.get('phone') ? page.touchscreen.tap(x, y) : page.mouse.click(x, y)

/** Taps a partition on a phone, or clicks it. Returns the explanation, which has to appear in view. */
export async function pick(partition: Locator): Promise<string | null> {
  await (page === tabs.get('phone') ? partition.tap() : partition.click())
  const tooltip = page.locator('[role=tooltip]')
  expect(await isInView(tooltip)).toBe(true)
  return tooltip.textContent()
}

/** By how many pixels the page is wider than the screen. */
export const overflow = async () =>
  Math.max(0, (await page.evaluate(() => document.documentElement.scrollWidth)) - page.viewportSize()!.width)

/**
 * Reads the assignment that a board shows, as a map from `topic-partition` to consumer id. `chips` is a CSS selector
 * for the partitions to read. The default leaves out partitions that are still on their way.
 */
export const ownersOn = (name: string, chips = '.chip:not(.coming)'): Promise<Record<string, string>> =>
  board(name)
    .locator(chips)
    .evaluateAll((all: HTMLElement[]) =>
      Object.fromEntries(
        all.map(chip => [chip.title.split(':')[0], chip.closest<HTMLElement>('.row')!.dataset.member]),
      ),
    )

/** Reads a board's counts: moved, stopped and per-consumer partitions and, with racks, cross-rack partitions. */
export const figuresOn = (name: string) => board(name).locator('dd').allTextContents()
