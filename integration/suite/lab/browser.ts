/**
 * Helpers for tests that drive the lab's pages in a real Chromium. Importing this file also registers an `afterEach`
 * hook, which fails a test if its page logged an error or warning, or requested a URL outside the page's own address.
 */

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, afterEach, expect, jest } from '@jest/globals'
import { type Browser, chromium, type Page } from 'playwright-core'
import { findingOf } from '../../../test/support/tools'

const root = join(__dirname, '../../..')
const executablePath = findingOf('Chromium').location ?? ''

/** The browser tab that the last call of `open` used. */
export let page: Page
let browser: Browser | undefined
let address = ''
const errors: string[] = []
/** The tests share one tab for the desktop and one for phones, because a new tab costs more than most tests. */
const tabs = new Map<boolean, Page>()

jest.setTimeout(300_000)
afterEach(() => expect(errors.splice(0)).toEqual([]))
afterAll(async () => browser?.close())

async function newTab(isMobile: boolean): Promise<Page> {
  browser ??= await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] })
  const permissions = ['clipboard-read', 'clipboard-write']
  const tab = await browser.newPage({ viewport: { width: 1440, height: 1000 }, isMobile, permissions })
  tab.on('console', message => ['error', 'warning'].includes(message.type()) && errors.push(message.text()))
  tab.on('pageerror', error => errors.push(String(error.stack)))
  tab.on('request', request => request.url().startsWith(address) || errors.push(request.url()))
  tabs.set(isMobile, tab)
  return tab
}

type Options = Parameters<Page['emulateMedia']>[0] & { isMobile?: boolean }

/** Goes to `url`. An empty URL, or a fragment such as `#preset=fleet`, stands for lab/dist/index.html on disk. */
export async function open(url: string, { isMobile = false, ...media }: Options = {}): Promise<void> {
  const { href } = new URL(url, pathToFileURL(join(root, 'lab/dist/index.html')))
  address = href.split('#')[0]!
  page = tabs.get(isMobile) ?? (await newTab(isMobile))
  await page.emulateMedia({ reducedMotion: 'reduce', colorScheme: 'light', ...media })
  // If only the fragment changed, the page would not be loaded again, and would keep the animations of the last test.
  await page.goto('about:blank')
  await page.goto(href)
}

export const screenshot = (name: string, clip?: Record<'x' | 'y' | 'width' | 'height', number>) =>
  page.screenshot({ path: join(root, `build/lab/${name}.png`), fullPage: true, ...(clip && { clip }) })

/** Finds a board (the card showing one assignment) by its label: a strategy's name, or `Members` on the live page. */
export const board = (name: string) => page.locator(`[aria-label="${name}"]`)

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
